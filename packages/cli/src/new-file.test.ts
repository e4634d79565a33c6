import assert from 'node:assert/strict';
import { chmod, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { writeNewFile } from './new-file.ts';

const NOBODY = 65_534;

async function* streamChunks(...parts: (string | Error)[]): AsyncGenerator<Uint8Array> {
  for (const part of parts) {
    if (part instanceof Error) throw part;
    yield Buffer.from(part);
  }
}

test('writes a complete private file, and leaves nothing behind if the content fails', async () => {
  await using dir = await tempDir('new-file');
  const file = path.join(dir.path, 'file');
  await assert.rejects(writeNewFile(file, streamChunks('a', new Error('broken'))), /broken/u);
  assert.deepEqual(await readdir(dir.path), []);
  await writeNewFile(file, streamChunks('a', 'b'));
  assert.deepEqual([await readFile(file, 'utf8'), (await stat(file)).mode & 0o777], ['ab', 0o600]);
  assert.deepEqual(await readdir(dir.path), ['file']);
});

for (const name of ['file', 'file.part']) {
  test(`an existing ${name} is refused and kept`, async () => {
    await using dir = await tempDir('new-file');
    await writeFile(path.join(dir.path, name), 'theirs');
    await assert.rejects(
      writeNewFile(path.join(dir.path, 'file'), streamChunks('a')),
      new RegExp(`/${name} cannot be created: it already exists.*; choose another name, or delete it$`, 'u'),
    );
    assert.deepEqual(await readdir(dir.path), [name]);
    assert.equal(await readFile(path.join(dir.path, name), 'utf8'), 'theirs');
  });
}

test('writes to a folder that is writable but not readable', async () => {
  await using dir = await tempDir('new-file');
  const originalCwd = process.cwd();
  const isRoot = process.geteuid?.() === 0;
  await chmod(dir.path, 0o333);
  // Write as another user, because root can read every folder. Use a relative path, because that user may not be able
  // to traverse the full one.
  process.chdir(dir.path);
  if (isRoot) process.seteuid?.(NOBODY);
  try {
    await writeNewFile('file', streamChunks('a'));
  } finally {
    if (isRoot) process.seteuid?.(0);
    process.chdir(originalCwd);
    await chmod(dir.path, 0o700);
  }
  assert.equal(await readFile(path.join(dir.path, 'file'), 'utf8'), 'a');
});
