import assert from 'node:assert/strict';
import { chmod, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { writeRsaKey } from '@colonnade/test-support/rsa-key';
import { tempDir } from '@colonnade/test-support/temp';
import { loadRsaKey } from './rsa-keys.ts';

test('rejects a short key, a key that others can read, and a file with no key', async () => {
  await using dir = await tempDir('rsa');
  const readableFile = await writeRsaKey(dir.path, 'open');
  const textFile = `${dir.path}/text`;
  await chmod(readableFile, 0o644);
  await writeFile(textFile, 'no key', { mode: 0o600 });
  for (const file of [
    await writeRsaKey(dir.path, 'short', 1024),
    readableFile,
    textFile,
    `${dir.path}/missing`,
  ])
    await assert.rejects(loadRsaKey(file), { code: 'misconfigured', message: /KMS_IDENTITY_RSA_KEY_FILES/u });
});
