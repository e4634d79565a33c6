import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { checkCaFile, checkKeyPair } from './watch-files.ts';

const skip = skipWithoutPrograms('openssl');

test("an empty or truncated CA file is unusable, and so is a certificate with another one's key", {
  skip,
}, async () => {
  await using dir = await tempDir('watch-files');
  const authority = await createTestAuthority(dir.path, 'ours');
  const first = await authority.issue('one');
  const second = await authority.issue('other');
  checkCaFile(authority.certFile);
  checkKeyPair(first.certFile, first.keyFile);
  assert.throws(() => checkKeyPair(first.certFile, second.keyFile), { code: 'misconfigured' });
  const pem = await readFile(authority.certFile, 'utf8');
  for (const text of ['', pem + pem.slice(0, 200)]) {
    await writeFile(authority.certFile, text);
    assert.throws(() => checkCaFile(authority.certFile), { code: 'misconfigured' });
  }
});
