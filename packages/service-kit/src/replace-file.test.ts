import assert from 'node:assert/strict';
import { mkdir, open, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { replaceFile, replaceFileSync } from './replace-file.ts';

for (const replace of [replaceFile, replaceFileSync]) {
  test(`${replace.name} replaces a file, sets its mode and leaves no draft, even after a failure`, async () => {
    await using dir = await tempDir('replace');
    const file = path.join(dir.path, 'file');
    await writeFile(file, 'old', { mode: 0o644 });
    await replace(file, 'new', { mode: 0o600 });
    assert.deepEqual([await readFile(file, 'utf8'), (await stat(file)).mode & 0o777], ['new', 0o600]);
    await mkdir(path.join(dir.path, 'folder'));
    await assert.rejects(async () => replace(path.join(dir.path, 'folder'), 'new', { mode: 0o600 }));
    assert.deepEqual(await readdir(dir.path), ['file', 'folder']);
  });

  test(`${replace.name} overwrites an old draft without inheriting its mode`, async () => {
    await using dir = await tempDir('replace');
    const file = path.join(dir.path, 'file');
    const draft = path.join(dir.path, 'draft');
    await writeFile(draft, 'left behind', { mode: 0o644 });
    await replace(file, 'new', { mode: 0o600, draft });
    assert.deepEqual([await readFile(file, 'utf8'), (await stat(file)).mode & 0o777], ['new', 0o600]);
    assert.deepEqual(await readdir(dir.path), ['file']);
  });
}

test('keeps the old file if the content stream fails partway', async () => {
  await using dir = await tempDir('replace');
  const file = path.join(dir.path, 'file');
  await replaceFile(file, 'old', { mode: 0o600 });
  async function* failMidStream() {
    yield Buffer.from('half');
    throw new Error('broken');
  }
  await assert.rejects(replaceFile(file, failMidStream(), { mode: 0o600 }), /broken/u);
  assert.deepEqual([await readFile(file, 'utf8'), (await stat(file)).mode & 0o777], ['old', 0o600]);
  assert.deepEqual(await readdir(dir.path), ['file']);
});

test('syncs the draft before the rename and the folder after it, unless sync is off', async (t) => {
  await using dir = await tempDir('replace');
  const file = path.join(dir.path, 'file');
  const draft = path.join(dir.path, 'draft');
  await using handle = await open(dir.path);
  const namesAtSync: string[][] = [];
  t.mock.method(Object.getPrototypeOf(handle), 'sync', async () => namesAtSync.push(await readdir(dir.path)));
  await replaceFile(file, 'a', { mode: 0o600, draft });
  await replaceFile(file, 'b', { mode: 0o600, draft, sync: false });
  assert.deepEqual(namesAtSync, [['draft'], ['file']]);
});
