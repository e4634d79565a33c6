import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { tempDir } from '@colonnade/test-support/temp';

const NOT_A_FOLDER = /taken.*: (?:it|part of the path) is a file.*; choose another /u;

for (const [line, message] of [
  ['bus creds --dir taken', NOT_A_FOLDER],
  ['bus exchange --dir taken', NOT_A_FOLDER],
  ['bus exchange --dir taken/nats', NOT_A_FOLDER],
  ['token create ci --role viewer --save taken', NOT_A_FOLDER],
  ['bridge-key missing/key', /missing\/key cannot be created: no such file or folder; check the path/u],
] as const) {
  test(`"${line}" says what is wrong with the path, and what to do`, async () => {
    await using dir = await tempDir('file-errors');
    await writeFile(path.join(dir.path, 'taken'), '');
    const env = { HOME: dir.path, COLONNADE_URL: 'http://127.0.0.1:1', COLONNADE_TOKEN: 'unused' };
    const { code, stderr } = await runInProcess(line.split(' '), { env, cwd: dir.path, stdin: '' });
    assert.match(stderr, message);
    assert.equal(code, 2);
  });
}

test('a file error after a command has made changes does not exit with the code for "nothing was sent"', async () => {
  await using dir = await tempDir('file-errors');
  await mkdir(path.join(dir.path, 'nats', 'exchange-accounts.conf'), { recursive: true });
  const { code, stderr } = await runInProcess(['bus', 'exchange', '--dir', path.join(dir.path, 'nats')], {
    env: { HOME: dir.path },
    cwd: dir.path,
    stdin: '',
  });
  assert.match(stderr, /^colonnade: .*\.conf cannot be used: it is a folder; name a file\n$/u);
  assert.equal(code, 1);
});
