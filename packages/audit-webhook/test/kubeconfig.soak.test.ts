import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { createRandom } from '@colonnade/test-support/random';
import { seed } from '@colonnade/test-support/seed';
import { tempDir } from '@colonnade/test-support/temp';
import { createReloadingWebhookClient } from '../src/reloading-client.ts';

const FILE_COUNT = 300;
/**
 * The errors for which we are stricter than Kubernetes, which ignores a key without a certificate and reads key pair
 * files only when it connects.
 */
const STRICTER_ERRORS = /its key must be set together|must be a PEM certificate and its matching key/u;

type Fields = Record<string, unknown>;

const skip = skipWithoutGo();
// Build outside the test, because on a slow machine the build takes longer than the test timeout.
const clientGo = skip ? '' : await buildGo(path.join(import.meta.dirname, 'client-go'));

describe(`a webhook's kubeconfig against client-go, seed ${seed}`, { skip }, () => {
  test(`${FILE_COUNT} files: rejects everything that a kube-apiserver rejects, and little else`, async () => {
    await using dir = await tempDir('webhook-kubeconfig');
    const folder = dir.path;
    const { pick } = createRandom(seed);
    const values = await createFieldValues(folder);
    const pickRandomFields = (fields: Readonly<Record<string, readonly unknown[]>>): Fields =>
      Object.fromEntries(
        Object.entries(fields).flatMap(([name, choices]) =>
          pick([true, false, false]) ? [[name, pick(choices)]] : [],
        ),
      );
    const files: string[] = [];
    for (let index = 0; index < FILE_COUNT; index += 1) {
      const cluster = {
        server: pick(['https://127.0.0.1:1/', 'http://127.0.0.1:1/']),
        ...pickRandomFields(values.cluster),
      };
      files.push(await writeKubeconfig(folder, cluster, pickRandomFields(values.user)));
    }
    const { stdout, status } = spawnSync(clientGo, { input: files.join('\n'), maxBuffer: 2 ** 26 });
    assert.equal(status, 0);
    const clientGoResults = stdout.toString().trim().split('\n');
    assert.equal(clientGoResults.length, FILE_COUNT);
    for (const [index, file] of files.entries()) {
      const ourResult = checkKubeconfig(file);
      const failureMessage = `${ourResult} | ${clientGoResults[index]}\n${await readFile(file, 'utf8')}`;
      if (clientGoResults[index] === 'ok' && STRICTER_ERRORS.test(ourResult)) continue;
      assert.equal(ourResult === 'ok', clientGoResults[index] === 'ok', failureMessage);
    }
    const accepted = clientGoResults.filter((result) => result === 'ok').length;
    assert.ok(accepted > FILE_COUNT / 10 && accepted < (FILE_COUNT * 9) / 10, `${accepted} accepted`);
  });
});

/** Returns valid and invalid values for each field. */
async function createFieldValues(folder: string) {
  const authority = await createTestAuthority(folder, 'ca');
  const certificate = await authority.issue('one');
  const otherCertificate = await authority.issue('other');
  const empty = path.join(folder, 'empty');
  const token = path.join(folder, 'token');
  await writeFile(empty, '');
  await writeFile(token, 'abc\n');
  const encode = (bytes: Buffer | string) => Buffer.from(bytes).toString('base64');
  const readDataVariants = async (file: string) => {
    const encoded = encode(await readFile(file));
    return [
      encoded,
      encoded,
      encode(encoded),
      `${encoded.slice(0, 76)}\n${encoded.slice(76)}`,
      `${encoded}%`,
      '',
    ];
  };
  const { certFile, keyFile } = certificate;
  return {
    cluster: {
      'certificate-authority': [authority.certFile, 'absent', keyFile, ''],
      'certificate-authority-data': await readDataVariants(authority.certFile),
      'insecure-skip-tls-verify': [true, false],
    },
    user: {
      'client-certificate': [certFile, certFile, 'absent', keyFile],
      'client-certificate-data': await readDataVariants(certFile),
      'client-key': [keyFile, keyFile, 'absent', otherCertificate.keyFile],
      'client-key-data': await readDataVariants(keyFile),
      token: ['abc', ''],
      tokenFile: [token, empty, 'absent'],
      username: ['u', ''],
      password: ['p', ''],
    },
  };
}

function checkKubeconfig(file: string): string {
  try {
    createReloadingWebhookClient(file, () => {})[Symbol.dispose]();
    return 'ok';
  } catch (error) {
    return (error as Error).message;
  }
}
