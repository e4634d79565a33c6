import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { getPolicyFolders, swapFolders, writeNextPolicy } from '../generation/policy-folders.ts';
import { readBetweenSwaps } from './read-between-swaps.ts';

test('a read that overlaps a swap is repeated, even if the process stalled meanwhile', async (t) => {
  await using dir = await tempDir('settled');
  const folders = getPolicyFolders(dir.path, 'east', 'web-1');
  const generate = () => writeNextPolicy(folders, '{}').then(() => swapFolders(folders));
  await generate();
  let reads = 0;
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + reads * 5000);
  const result = await readBetweenSwaps(folders, async () => {
    if (reads === 0) await generate();
    return ++reads;
  });
  assert.equal(result, 2);
});
