import assert from 'node:assert/strict';
import { test } from 'node:test';
import { computeBacklogRatio, computeSkipTarget, findNextSkip } from './backlog.ts';
import { groupConsecutiveRuns } from './dead-letters.ts';

const state = (waiting: number, firstSeq: number, lastSeq: number, bytes: number) => ({
  ackedSeq: 0,
  deliveredSeq: 0,
  waiting,
  stream: { created: '', firstSeq, lastSeq, messages: lastSeq - firstSeq + 1, bytes, maxBytes: 1000 },
});
const limits = { maxEvents: 100, maxShare: 0.5 };

test('measures the backlog in events', () => {
  assert.equal(computeBacklogRatio(state(50, 1, 1000, 0), 0, limits), 0.5);
  assert.equal(computeBacklogRatio(state(0, 1, 1, 0), 0, limits), 0);
});

test('measures the backlog in bytes that only the webhook still needs', () => {
  assert.equal(computeBacklogRatio(state(10, 1, 10, 500), 0, limits), 1);
  assert.equal(computeBacklogRatio(state(10, 1, 10, 250), 0, limits), 0.5);
  // The file is just as far behind, so skipping would free nothing.
  assert.equal(computeBacklogRatio(state(10, 1, 10, 900), 10, limits), 0.1);
});

test('old messages held by one replica do not make the backlog look smaller', () => {
  const { stream, ...rest } = state(10, 1, 1_000_000, 500);
  assert.equal(computeBacklogRatio({ ...rest, stream: { ...stream, messages: 10 } }, 0, limits), 1);
});

test('skips to half the limit, or to half the waiting messages', () => {
  assert.equal(computeSkipTarget(state(150, 1, 1000, 0), limits), 950);
  assert.equal(computeSkipTarget(state(40, 1, 1000, 0), limits), 980);
});

test('gap records and messages held by another replica do not trigger more skips', () => {
  // Skipped messages stay unacknowledged, and each gap record adds a message to the stream.
  const targets: number[] = [];
  for (let second = 0; second < 100; second += 1) {
    const target = findNextSkip(targets.at(-1) ?? 0, state(150 + second, 1, 1000 + second, 0), limits);
    if (target !== undefined) targets.push(target);
  }
  assert.deepEqual(targets.slice(0, 3), [950, 960, 970]);
  assert.equal(targets.length, 10);
  // A recreated stream starts over with low numbers.
  assert.equal(findNextSkip(950, state(150, 1, 200, 0), limits), 150);
});

test('each gap record covers consecutive sequence numbers', () => {
  assert.deepEqual(groupConsecutiveRuns([]), []);
  const messages = [4, 5, 6, 9, 11, 12].map((seq) => ({ seq, count: seq === 5 ? 10 : 1 }));
  assert.deepEqual(groupConsecutiveRuns(messages), [
    { from: 4, to: 6, count: 12 },
    { from: 9, to: 9, count: 1 },
    { from: 11, to: 12, count: 2 },
  ]);
});
