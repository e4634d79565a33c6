import assert from 'node:assert/strict';
import { test } from 'node:test';
import { remainingMs, startCall } from './call.ts';

test('time left counts down to zero', () => {
  assert.ok(remainingMs(startCall(1000)) > 900);
  assert.equal(remainingMs(startCall(-5)), 0);
});
