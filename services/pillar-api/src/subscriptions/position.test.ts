import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type InboxProgress, isStreamLikelyReplaced, planRestart } from './position.ts';

const REAL = { createdMs: 10_000, firstSeq: 1, lastSeq: 50 };

/** Returns the progress of an inbox that left the real stream at 20, and read 30 events in each of two stand-ins. */
function readStandIns(): InboxProgress {
  const left = { seq: 20, atMs: 20_000 };
  const progress: InboxProgress = { position: { EVENTS: left, EVENTS_EXTERNAL: left }, backlog: {} };
  for (const createdMs of [30_000, 40_000]) {
    const bounds = { createdMs, firstSeq: 1, lastSeq: 30 };
    const { seq, former } = planRestart(bounds, progress, 'EVENTS');
    assert.equal(seq, 0);
    progress.former = former;
    progress.position.EVENTS = { seq: 30, atMs: createdMs };
    assert.ok(!isStreamLikelyReplaced(bounds, progress, 'EVENTS'));
  }
  return progress;
}

test('an inbox continues where it left a stream that comes back', () => {
  const progress = readStandIns();
  assert.ok(isStreamLikelyReplaced(REAL, progress, 'EVENTS'));
  assert.ok(!isStreamLikelyReplaced(REAL, progress, 'EVENTS_EXTERNAL'));
  assert.deepEqual(planRestart(REAL, progress, 'EVENTS'), { seq: 20, former: [] });
});

test('an inbox reads an older copy of that stream from its start', () => {
  assert.equal(planRestart({ ...REAL, lastSeq: 10 }, readStandIns(), 'EVENTS').seq, 0);
});
