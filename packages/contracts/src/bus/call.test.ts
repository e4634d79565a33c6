import assert from 'node:assert/strict';
import { test } from 'node:test';
import { remainingMs, startCall } from './call.ts';

test('the remaining time counts down to zero', () => {
  const left = remainingMs(startCall(3_600_000));
  assert.ok(left > 0 && left <= 3_600_000);
  assert.equal(remainingMs(startCall(-5)), 0);
});
