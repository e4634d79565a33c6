import assert from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { trackInMemoryFileCopies } from './file-copies.ts';

function writeAndTrack(file: string, content: string) {
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content, { mode: 0o600 });
  const [trackedFile] = trackInMemoryFileCopies(() => [
    { path: file, isPrivate: true, isIrreplaceable: true },
  ])();
  assert.ok(trackedFile);
  assert.equal(trackedFile.findProblem(), undefined);
  return trackedFile;
}

test('accepts a renewed file, names each kind of damage, and writes the last good content back', async () => {
  await using dir = await tempDir('copies');
  const {
    path: file,
    findProblem,
    writeBack,
  } = writeAndTrack(path.join(dir.path, 'key'), 'old -----END KEY');
  const problems = ['renewed -----END KEY', 'cut off', ''].map((content) => {
    writeFileSync(file, content);
    return findProblem();
  });
  assert.deepEqual(problems, [undefined, 'is damaged', 'is empty']);
  chmodSync(file, 0o644);
  assert.match(findProblem() ?? '', /chmod 600/u);
  rmSync(file);
  assert.equal(findProblem(), 'is missing');
  await writeBack();
  assert.deepEqual([findProblem(), readFileSync(file, 'utf8')], [undefined, 'renewed -----END KEY']);
});

test('a key whose folder is not writable is saved elsewhere until it is back', async () => {
  await using dir = await tempDir('copies');
  const folder = path.join(dir.path, 'keys');
  const { path: file, findProblem, writeBack } = writeAndTrack(path.join(folder, 'key'), 'the key');
  rmSync(folder, { recursive: true });
  writeFileSync(folder, '');
  const [, spare = ''] = /cp -p (\S+)/u.exec(await writeBack().then(String, String)) ?? [];
  assert.equal(readFileSync(spare, 'utf8'), 'the key');
  rmSync(folder);
  writeAndTrack(file, 'the key');
  assert.deepEqual([findProblem(), existsSync(spare)], [undefined, false]);
});
