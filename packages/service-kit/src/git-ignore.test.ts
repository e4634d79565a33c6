import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { keepFileOutOfGit } from './git-ignore.ts';

test("git ignores exactly the named files, and the user's own lines stay", async () => {
  await using dir = await tempDir('git-ignore');
  const resolvePath = (name: string) => path.join(dir.path, name);
  const hidden = ['token', '#a', '!b', 'c*', '[d]', 'e ', 'f\\g', 'h\ni'];
  for (const name of [...hidden, 'cat', 'd', 'e', 'own.log']) writeFileSync(resolvePath(name), '');
  writeFileSync(resolvePath('.gitignore'), '*.log');
  for (const name of [...hidden, ...hidden]) keepFileOutOfGit(resolvePath(name));
  const staged = execFileSync('sh', ['-ec', 'git init -q; git add -A; git ls-files'], { cwd: dir.path });
  assert.equal(String(staged), '.gitignore\ncat\nd\ne\n');
  assert.equal(readFileSync(resolvePath('.gitignore'), 'utf8').trim().split('\n').length, 1 + hidden.length);
});

test('a .gitignore that is a link is not followed', async () => {
  await using dir = await tempDir('git-ignore');
  const target = path.join(dir.path, 'target');
  writeFileSync(target, '');
  symlinkSync(target, path.join(dir.path, '.gitignore'));
  keepFileOutOfGit(path.join(dir.path, 'token'));
  assert.equal(readFileSync(target, 'utf8'), '');
});
