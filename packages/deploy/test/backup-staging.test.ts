import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { tempDir } from '@colonnade/test-support/temp';
import { verifyBackupChecksums, writeManifest } from '../src/backup/manifest.ts';
import { withStagingFolder } from '../src/backup/staging.ts';

const METADATA = { version: '0', created_at: 'now', root_key: 'k', streams: [] };
const COMPLETE = ['.gitignore', 'a', 'b', 'backup.json'];

function fill(dir: string) {
  for (const name of ['a', 'b']) writeFileSync(path.join(dir, name), name);
  return writeManifest(dir, METADATA);
}

async function fail(dir: string): Promise<never> {
  writeFileSync(path.join(dir, 'a'), '');
  throw new Error('the disk is full');
}

test('a failure leaves the folder as it was, and the next run succeeds', async () => {
  await using temp = await tempDir('staging');
  const dir = path.join(temp.path, 'monday');
  await assert.rejects(withStagingFolder(dir, fail), /full/u);
  assert.equal(existsSync(dir), false);
  mkdirSync(dir);
  await assert.rejects(withStagingFolder(dir, fail), /full/u);
  assert.deepEqual(readdirSync(dir), []);
  await withStagingFolder(dir, fill);
  await assert.rejects(withStagingFolder(dir, fill), /is not empty/u);
  assert.deepEqual(readdirSync(dir), COMPLETE);
  await verifyBackupChecksums(dir);
});

test("a second run and another program's file are refused, and nothing of theirs is deleted", async () => {
  await using temp = await tempDir('staging');
  const run = withStagingFolder(temp.path, async (filesDir) => {
    const manifest = await fill(filesDir);
    await assert.rejects(withStagingFolder(temp.path, fill), /being written by another backup/u);
    await verifyBackupChecksums(filesDir);
    writeFileSync(path.join(temp.path, 'a'), 'mine');
    return manifest;
  });
  await assert.rejects(run, /got other files/u);
  assert.deepEqual(readdirSync(temp.path), ['a']);
});

test('a run that is killed while it moves its files does not block the next one', async () => {
  await using temp = await tempDir('staging');
  const program = `import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { writeManifest } from '${import.meta.resolve('../src/backup/manifest.ts')}';
import { withStagingFolder } from '${import.meta.resolve('../src/backup/staging.ts')}';
const { renameSync } = fs;
fs.renameSync = (from, to) => (to.endsWith('/b') ? process.kill(process.pid, 'SIGKILL') : renameSync(from, to));
syncBuiltinESMExports();
await withStagingFolder(process.argv[1], (dir) => {
  for (const name of ['a', 'b']) fs.writeFileSync(dir + '/' + name, 'old');
  return writeManifest(dir, ${JSON.stringify(METADATA)});
});`;
  const args = ['--input-type=module', '-e', program, temp.path];
  await assert.rejects(promisify(execFile)(process.execPath, args), { signal: 'SIGKILL' });
  assert.deepEqual(readdirSync(temp.path), ['.colonnade-unfinished', 'a']);
  await withStagingFolder(temp.path, fill);
  assert.deepEqual(readdirSync(temp.path), COMPLETE);
  await verifyBackupChecksums(temp.path);
});
