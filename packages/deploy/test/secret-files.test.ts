// Operators can supply their own files in the `secrets` folder.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { findCopiedKeyFile } from '../src/folder-copy/unpack.ts';
import { openSecrets } from '../src/secrets.ts';

test('a password may be UTF-16 but not Latin-1, while a raw root key and PEM are left alone', async () => {
  await using dir = await tempDir('secret-files');
  const secrets = openSecrets(dir.path, false);
  const read = (name: string, bytes: Buffer) => {
    writeFileSync(secrets.path(name), bytes);
    return secrets.get(name);
  };
  for (const encoding of ['utf8', 'utf16le'] as const)
    assert.equal(read('oidc-client-secret', Buffer.from('\ufeffcafé\r\n', encoding)), 'café');
  const latin1 = Buffer.from('café\nPEM', 'latin1');
  assert.throws(() => read('mongodb-pillar-api', latin1), /mongodb-pillar-api .* save it as UTF-8/u);
  assert.match(read('console.crt', latin1), /PEM$/u);
  const key = Buffer.alloc(32, 0xff);
  assert.equal(read('root-key', key), key.toString('base64'));
});

test('a copy of the folder gives the same root key if it was saved as UTF-16', () => {
  const key = Buffer.alloc(32, 7).toString('base64');
  const file = {
    name: 'secrets/root-key',
    bytes: Buffer.from(`\ufeff${key}\r\n`, 'utf16le'),
    isExecutable: false,
  };
  assert.equal(findCopiedKeyFile([file], 'root-key'), key);
});
