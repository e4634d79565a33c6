import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cacheStretches, type RoutineStretch } from './routine-stretches.ts';

function buildStretch(from: number, to: number, headBefore = `head ${from}`): RoutineStretch {
  const last = { kind: 'e', seq: to, storedAtNs: 1n, end: to, head: `head ${to}` } as const;
  return { from, to, headBefore, last, oldest: '' };
}

/** Records each list of stretches in turn, and returns the ranges that are remembered. */
function recordAndListRanges(...batches: RoutineStretch[][]): string[] | undefined {
  const cache = new Map<string, readonly RoutineStretch[]>();
  for (const stretches of batches) cacheStretches(cache, 'file', stretches);
  return cache.get('file')?.map(({ from, to }) => `${from}-${to}`);
}

test('joins stretches only if the chain is continuous, because the earlier one may have been rewritten', () => {
  assert.deepEqual(recordAndListRanges([buildStretch(0, 5000)], [buildStretch(5000, 10_000)]), ['0-10000']);
  assert.deepEqual(recordAndListRanges([buildStretch(0, 5000)], [buildStretch(5000, 10_000, 'other')]), [
    '0-5000',
    '5000-10000',
  ]);
});

test('a stretch that two searches find is remembered once', () => {
  assert.deepEqual(
    recordAndListRanges([buildStretch(0, 5000)], [buildStretch(0, 5000)], [buildStretch(100, 9000)]),
    ['0-5000'],
  );
});

test('a short stretch is remembered only while it can still grow', () => {
  const stretches = [
    buildStretch(5000, 5100),
    buildStretch(5200, 5300),
    buildStretch(5400, 9900),
    buildStretch(10_000, 10_100),
  ];
  assert.deepEqual(recordAndListRanges([buildStretch(0, 5000)], stretches), [
    '0-5100',
    '5400-9900',
    '10000-10100',
  ]);
  assert.deepEqual(
    recordAndListRanges([buildStretch(0, 100)], [buildStretch(200, 300)], [buildStretch(300, 400)]),
    ['200-400'],
  );
});
