import assert from 'node:assert/strict';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { test } from 'node:test';
import { getLogFileNames } from '@colonnade/audit-log';
import { tempDir } from '@colonnade/test-support/temp';
import { pruneRotated } from './prune.ts';

test('removes a log only after the directory entry of its compressed copy is on disk', async (t) => {
  await using dir = await tempDir('prune');
  const log = path.join(dir.path, 'audit-2026-01-02T03-04-05.006.log');
  await fs.writeFile(log, 'a record');
  const steps: string[] = [];
  const { rename, open, rm } = fs;
  t.mock.method(fs, 'rename', async (from: string, to: string) => {
    steps.push(`rename ${path.basename(to)}`);
    await rename(from, to);
  });
  t.mock.method(fs, 'rm', async (file: string, options: object) => {
    steps.push(`remove ${path.basename(file)}`);
    await rm(file, options);
  });
  t.mock.method(fs, 'open', async (file: string, ...rest: unknown[]) => {
    const handle = await (open as (...args: unknown[]) => ReturnType<typeof open>)(file, ...rest);
    if (file !== dir.path) return handle;
    const sync = handle.sync.bind(handle);
    handle.sync = async () => {
      steps.push('sync the folder');
      await sync();
    };
    return handle;
  });
  syncBuiltinESMExports();
  try {
    const names = getLogFileNames(path.join(dir.path, 'audit.log'));
    const retention = { maxBackups: 0, maxAgeDays: 0, compress: true };
    await pruneRotated(names, retention, {
      nowMs: Date.now(),
      signal: new AbortController().signal,
      recordRemoval: async () => {},
    });
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
  const name = path.basename(log);
  const renameIndex = steps.indexOf(`rename ${name}.gz`);
  assert.deepEqual(steps.slice(renameIndex, renameIndex + 3), [
    `rename ${name}.gz`,
    'sync the folder',
    `remove ${name}`,
  ]);
});
