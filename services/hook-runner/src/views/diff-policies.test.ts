import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { tempDir } from '@colonnade/test-support/temp';
import { getPolicyFolders, swapFolders, writeNextPolicy } from '../generation/policy-folders.ts';
import { diffPolicies } from './diff-policies.ts';

test('a diff compares consecutive generations while their folders are being swapped', async () => {
  await using dir = await tempDir('diff');
  const folders = getPolicyFolders(dir.path, 'east', 'web-1');
  const diffAfter = async (ticks: number) => {
    for (let tick = 0; tick < ticks; tick++) await setImmediate();
    return await diffPolicies(dir.path, 'east', 'web-1');
  };
  await assert.rejects(diffAfter(0), { code: 'not_found' });
  await writeNextPolicy(folders, '{"v":"0"}');
  await swapFolders(folders);
  for (let generation = 1; generation <= 20; generation++) {
    await writeNextPolicy(folders, `{"v":"${generation}"}`);
    const reads = Array.from({ length: 10 }, (_, ticks) => diffAfter(ticks));
    const [, ...diffs] = await Promise.all([swapFolders(folders), ...reads]);
    for (const { changes } of diffs) {
      assert.equal(changes.length, 1);
      const { before, after } = changes[0] ?? {};
      // A swap begins by deleting the previous policies.
      if (before !== undefined) assert.equal(Number(after), Number(before) + 1);
    }
  }
});
