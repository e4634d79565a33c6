import assert from 'node:assert/strict';
import { mkdir, readdir, symlink, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { getRejectedInventoryFolder } from './inventories.ts';
import { pruneHistory } from './prune-history.ts';
import type { RunStore } from './store/run-store.ts';

const noopStore = { pruneBefore() {} };
const store = { ...noopStore, generations: noopStore, retries: noopStore } as unknown as RunStore;

test('removes old inventories, and ignores a missing folder or file', async () => {
  await using dir = await tempDir('prune');
  const config = { stateDir: dir.path, historyDays: 30 };
  await pruneHistory(config, store, { trustedNowMs: Date.now });
  const folder = getRejectedInventoryFolder(config);
  await mkdir(folder, { recursive: true });
  await symlink('nowhere', path.join(folder, 'gone.json'));
  for (const name of ['new.json', 'old.json']) await writeFile(path.join(folder, name), '{}');
  await utimes(path.join(folder, 'old.json'), 0, 0);
  await pruneHistory(config, store, { trustedNowMs: Date.now });
  assert.deepEqual((await readdir(folder)).sort(), ['gone.json', 'new.json']);
});

test('fails if the inventory folder cannot be read', async () => {
  await using dir = await tempDir('prune');
  const config = { stateDir: dir.path, historyDays: 30 };
  const folder = getRejectedInventoryFolder(config);
  await mkdir(path.dirname(folder));
  // Use a symlink loop, because file permissions would not stop root.
  await symlink(folder, folder);
  await assert.rejects(pruneHistory(config, store, { trustedNowMs: Date.now }), { code: 'ELOOP' });
});
