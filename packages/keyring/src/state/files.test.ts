import assert from 'node:assert/strict';
import {
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { z } from 'zod';
import { createStateFile, openStateDir, readStateFile, removeStateFile, replaceStateFile } from './files.ts';

const zNote = z.strictObject({ note: z.string() });

let root: string;
before(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'colonnade-state-'));
});
after(() => rm(root, { recursive: true }));

async function createFreshDir(name: string): Promise<string> {
  const dir = path.join(root, name);
  openStateDir(dir);
  return dir;
}

test('creates folders as 0700 and files as 0600, and leaves no temporary files', async () => {
  const dir = await createFreshDir('modes');
  const file = path.join(dir, 'a');
  assert.equal(await createStateFile(file, zNote, { note: 'one' }), true);
  assert.equal((await stat(dir)).mode & 0o777, 0o700);
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  await replaceStateFile(file, zNote, { note: 'two' });
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  assert.deepEqual(await readStateFile(file, zNote), { note: 'two' });
  assert.deepEqual(await readdir(dir), ['a']);
  assert.equal(await removeStateFile(file), true);
  assert.equal(await removeStateFile(file), false);
  assert.equal(await readStateFile(file, zNote), undefined);
});

test('only one of several concurrent writers creates a file', async () => {
  const dir = await createFreshDir('once');
  const file = path.join(dir, 'a');
  const results = await Promise.all(
    Array.from({ length: 20 }, (_, i) => createStateFile(file, zNote, { note: String(i) })),
  );
  assert.equal(results.filter(Boolean).length, 1);
  assert.equal((await readStateFile(file, zNote))?.note, String(results.indexOf(true)));
  assert.deepEqual(await readdir(dir), ['a']);
});

test('a reader never sees a partial file', async () => {
  const dir = await createFreshDir('whole');
  const file = path.join(dir, 'a');
  const notes = ['a'.repeat(100_000), 'b'.repeat(50)];
  await createStateFile(file, zNote, { note: notes[0] as string });
  const seen = new Set<string>();
  let writing = true;
  const reader = (async () => {
    while (writing) seen.add((await readStateFile(file, zNote))?.note ?? 'none');
  })();
  for (let i = 0; i < 50; i += 1) await replaceStateFile(file, zNote, { note: notes[i % 2] as string });
  writing = false;
  await reader;
  assert.ok([...seen].every((note) => notes.includes(note)));
});

test('rejects a corrupt file, one that others can read, a link or a folder, and leaves it in place', async () => {
  const dir = await createFreshDir('broken');
  const file = path.join(dir, 'a');
  await writeFile(file, '{"note":1}', { mode: 0o600 });
  await assert.rejects(readStateFile(file, zNote), /not a valid state file: note/u);
  await writeFile(file, '{"note":"hush', { mode: 0o600 });
  await assert.rejects(readStateFile(file, zNote), (error: Error) => !error.message.includes('hush'));
  assert.equal(await readFile(file, 'utf8'), '{"note":"hush');
  await chmod(file, 0o604);
  await assert.rejects(readStateFile(file, zNote), /chmod 600/u);
  await symlink(file, path.join(dir, 'link'));
  await assert.rejects(readStateFile(path.join(dir, 'link'), zNote), { code: 'unavailable' });
  await mkdir(path.join(dir, 'folder'), { mode: 0o700 });
  await assert.rejects(readStateFile(path.join(dir, 'folder'), zNote), { code: 'unavailable' });
  assert.throws(() => openStateDir(file), { code: 'misconfigured' });
});

test('removes old temporary files at startup, but keeps recent ones that may belong to another replica', async () => {
  const dir = await createFreshDir('temps');
  for (const name of ['.tmp-old', '.tmp-young', 'kept'])
    await writeFile(path.join(dir, name), 'x', { mode: 0o600 });
  await utimes(path.join(dir, '.tmp-old'), 1, 1);
  openStateDir(dir);
  assert.deepEqual((await readdir(dir)).sort(), ['.tmp-young', 'kept']);
});
