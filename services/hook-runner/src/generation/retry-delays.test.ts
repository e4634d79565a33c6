import assert from 'node:assert/strict';
import { test } from 'node:test';
import { computeGenerationBackoff, computeRetryDelayMs } from './retry-delays.ts';

const FAILURES = [1, 2, 3, 4, 5, 6, 7, 8, 9];

test('the delay doubles with each failure, up to ten minutes', () => {
  const seconds = FAILURES.map((failures) => computeGenerationBackoff(failures, 5000, 0).atMostMs / 1000);
  assert.deepEqual(seconds, [5, 10, 20, 40, 80, 160, 320, 600, 600]);
  assert.equal(computeGenerationBackoff(1, 60_000, 1).atMostMs, 72_000);
});

test('a change triggers a generation immediately after one failure, and with a growing delay of up to a minute after more', () => {
  const seconds = FAILURES.map((failures) => computeGenerationBackoff(failures, 5000, 1).atLeastMs / 1000);
  assert.deepEqual(seconds, [0, 5, 10, 20, 40, 60, 60, 60, 60]);
});

test('the retry delay for a failed minion doubles up to ten minutes, with up to 20% jitter', () => {
  const seconds = [1, 2, 3, 4, 5, 6, 7, 8, 9, 100].map((tries) => computeRetryDelayMs(tries, 0) / 1000);
  assert.deepEqual(seconds, [5, 10, 20, 40, 80, 160, 320, 600, 600, 600]);
  assert.equal(computeRetryDelayMs(1, 1), 6000);
});
