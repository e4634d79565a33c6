import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findStart } from './start.ts';

/** Starts from an earlier time in streams that end at 9, where `foundSeq` is the first event since then. */
async function findShopStart(firstSeq: number, foundSeq: number | undefined) {
  const bounds = { firstSeq, lastSeq: 9, messages: 0, createdMs: 1, maxAgeMs: 0, bytes: 0, maxBytes: 0 };
  const page = foundSeq ? [{ seq: foundSeq, subject: '', storedAtMs: 0, payload: new Uint8Array() }] : [];
  const bus = { readStreamBounds: async () => bounds, readStream: async () => page };
  const { start, warnings } = await findStart(bus, { events: ['shop:*'] }, '2020-01-01T00:00:00Z');
  assert.equal(start.EVENTS.seq, 9, 'a stream that no pattern names is skipped');
  return [start.EVENTS_EXTERNAL.seq, warnings.length];
}

test('an earlier start warns only if events since then may have been removed', async () => {
  assert.deepEqual(await findShopStart(1, 1), [0, 0]);
  assert.deepEqual(await findShopStart(4, 5), [4, 0]);
  assert.deepEqual(await findShopStart(4, undefined), [9, 0]);
  assert.deepEqual(await findShopStart(4, 4), [3, 1]);
  assert.deepEqual(await findShopStart(10, undefined), [9, 1]);
});
