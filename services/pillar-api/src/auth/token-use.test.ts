import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTokenUseRecorder } from './token-use.ts';

test('records the use of a token at most once a minute, even across processes, and ignores store failures', async () => {
  const recordedUses: [string, number][] = [];
  let isStoreDown = false;
  const recordUse = createTokenUseRecorder({
    recordTokenUse: async (id, atMs) => {
      recordedUses.push([id, atMs]);
      if (isStoreDown) throw new Error('away');
    },
  });
  const buildToken = (id: string, lastUsedAtMs?: number) => ({ id, lastUsedAtMs });
  const startMs = 1_000_000;
  recordUse(buildToken('a'), startMs);
  recordUse(buildToken('a'), startMs + 59_999);
  recordUse(buildToken('b', startMs - 10), startMs);
  recordUse(buildToken('c', startMs - 60_000), startMs);
  isStoreDown = true;
  recordUse(buildToken('a', startMs), startMs + 60_000);
  recordUse(buildToken('a', startMs), startMs + 60_001);
  await Promise.resolve();
  assert.deepEqual(recordedUses, [
    ['a', startMs],
    ['c', startMs],
    ['a', startMs + 60_000],
  ]);
});
