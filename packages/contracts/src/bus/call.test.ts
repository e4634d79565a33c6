import assert from 'node:assert/strict';
import { test } from 'node:test';
import { remainingMs, startCall } from './call.ts';

test('the remaining time counts down to zero', () => {
  const remaining = remainingMs(startCall(3_600_000));
  assert.ok(remaining > 0 && remaining <= 3_600_000);
  assert.equal(remainingMs(startCall(-5)), 0);
});
