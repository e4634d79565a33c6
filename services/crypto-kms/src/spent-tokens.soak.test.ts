import assert from 'node:assert/strict';
import { utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { openFolderUsedGrantTracker } from './spent-tokens.ts';

test('refuses grants while 50,000 are on record, and accepts them again once one has expired', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  let elapsedMs = 0;
  t.mock.method(performance, 'now', () => elapsedMs);
  await using dir = await tempDir('used-grants');
  const tracker = openFolderUsedGrantTracker(dir.path);
  const toFile = (index: number) => path.join(dir.path, 'used-grants', String(index));
  for (let index = 1; index < 50_000; index += 1) writeFileSync(toFile(index), '');
  assert.equal(await tracker.use('ann', 'last'), true);
  await assert.rejects(tracker.use('ann', 'extra'), { code: 'overloaded' });
  utimesSync(toFile(1), 0, 0);
  elapsedMs += 60_000;
  assert.equal(await tracker.use('ann', 'extra'), true);
});
