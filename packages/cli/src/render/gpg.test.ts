import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { tempDir } from '@colonnade/test-support/temp';
import { createGpgEncryptor } from './gpg.ts';

const skip = skipWithoutPrograms('gpg', 'gpg-agent');

test('an unusable recipient is reported with its cause, and a full fingerprint needs no trust', {
  skip,
}, async (t) => {
  await using dir = await tempDir('gpg');
  const env = { PATH: process.env.PATH, GNUPGHOME: dir.path };
  const gpg = (args: string[], input = '') =>
    execFileSync('gpg', ['--batch', '--passphrase', '', ...args], { env, input, stdio: 'pipe' }).toString();
  using _ = { [Symbol.dispose]: () => void execFileSync('gpgconf', ['--kill', 'gpg-agent'], { env }) };
  gpg(['--faked-system-time', '20200101T000000', '--quick-generate-key', 'old', 'future-default', '-', '1d']);
  gpg(['--quick-generate-key', 'signer', 'ed25519', 'sign']);
  gpg(['--quick-generate-key', 'imported', 'future-default']);
  const fingerprint = /^fpr:+(\w+)/mu.exec(gpg(['--with-colons', '--list-keys', 'imported']))?.[1] ?? '';
  gpg(['--import-ownertrust'], `${fingerprint}:2:\n`);

  for (const [recipient, message] of [
    ['imported', /does not trust.*fingerprint/u],
    ['nobody', /no public key for nobody/u],
    ['old', /has expired/u],
    ['signer', /cannot encrypt/u],
  ] as const)
    await t.test(recipient, () => assert.rejects(createGpgEncryptor(recipient, env), message));
  await assert.rejects(createGpgEncryptor(fingerprint, { PATH: dir.path }), /not on the PATH/u);
  const encrypt = await createGpgEncryptor(fingerprint.replaceAll(/.{4}/gu, '$& '), env);
  assert.equal(gpg(['--decrypt'], await encrypt('pässword\n')), 'pässword\n');
});
