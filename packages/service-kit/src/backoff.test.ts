import assert from 'node:assert/strict';
import { test } from 'node:test';
import { computeBackoffMs } from './backoff.ts';

test('doubles the delay up to the limit, and keeps it constant if there is no limit', () => {
  const getDelayMs = (failures: number) => computeBackoffMs(failures, { firstMs: 100, maxMs: 1000 });
  assert.deepEqual([1, 2, 3, 4, 5, 5000].map(getDelayMs), [100, 200, 400, 800, 1000, 1000]);
  assert.equal(computeBackoffMs(9, { firstMs: 100 }), 100);
  assert.equal(computeBackoffMs(5000, { firstMs: 0, maxMs: 1000 }), 0);
});

test('the factor and the jitter can be set', () => {
  const backoff = { firstMs: 100, maxMs: 1000, factor: 3, jitter: [0.5, 1.5] } as const;
  assert.deepEqual(
    [0, 0.5, 1].map((random) => computeBackoffMs(2, backoff, random)),
    [150, 300, 450],
  );
});
