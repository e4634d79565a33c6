import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createWaitTimeTracker } from './in-flight.ts';

test('the backlog reports the longest wait of the last few seconds, then forgets it', () => {
  let nowMs = 0;
  const backlog = createWaitTimeTracker(() => nowMs);
  assert.equal(backlog.oldestMs(), 0);
  backlog.recordAge(1500);
  backlog.recordAge(20);
  assert.equal(backlog.oldestMs(), 1500);
  nowMs = 5100;
  backlog.recordAge(10);
  assert.equal(backlog.oldestMs(), 1500);
  nowMs = 10_300;
  assert.equal(backlog.oldestMs(), 10);
  nowMs = 30_000;
  assert.equal(backlog.oldestMs(), 0);
});
