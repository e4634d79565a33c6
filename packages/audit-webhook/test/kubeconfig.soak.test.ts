import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, test } from 'node:test';
import { makeAuthority } from '../../../test/support/certificates.ts';
import { writeKubeconfig } from '../../../test/support/fake-webhook.ts';
import { buildGo, skipWithoutGo } from '../../../test/support/go.ts';
import { createRandom } from '../../../test/support/random.ts';
import { seed } from '../../../test/support/seed.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { createReloadingPoster } from '../src/reloading-poster.ts';

const FILES = 300;
/**
 * The errors for which we are stricter than Kubernetes, which ignores a key without a certificate and reads key pair
 * files only when it connects.
 */
const STRICTER = /its key must be set together|must be a PEM certificate and its matching key/u;

type Fields = Record<string, unknown>;

const skip = skipWithoutGo();
// Build outside the test, because on a slow machine the build takes longer than the test timeout.
const clientGo = skip ? '' : await buildGo(path.join(import.meta.dirname, 'client-go'));

describe(`a webhook's kubeconfig against client-go, seed ${seed}`, { skip }, () => {
  test(`${FILES} files: rejects everything that a kube-apiserver rejects, and little else`, async () => {
    await using dir = await tempDir('webhook-kubeconfig');
    const folder = dir.path;
    const { pick } = createRandom(seed);
    const values = await valuesIn(folder);
    const someOf = (fields: Readonly<Record<string, readonly unknown[]>>): Fields =>
      Object.fromEntries(
        Object.entries(fields).flatMap(([name, all]) =>
          pick([true, false, false]) ? [[name, pick(all)]] : [],
        ),
      );
    const files: string[] = [];
    for (let index = 0; index < FILES; index += 1) {
      const cluster = {
        server: pick(['https://127.0.0.1:1/', 'http://127.0.0.1:1/']),
        ...someOf(values.cluster),
      };
      files.push(await writeKubeconfig(folder, cluster, someOf(values.user)));
    }
    const { stdout, status } = spawnSync(clientGo, { input: files.join('\n'), maxBuffer: 2 ** 26 });
    assert.equal(status, 0);
    const theirs = stdout.toString().trim().split('\n');
    assert.equal(theirs.length, FILES);
    for (const [index, file] of files.entries()) {
      const ours = judge(file);
      const facts = `${ours} | ${theirs[index]}\n${await readFile(file, 'utf8')}`;
      if (theirs[index] === 'ok' && STRICTER.test(ours)) continue;
      assert.equal(ours === 'ok', theirs[index] === 'ok', facts);
    }
    const accepted = theirs.filter((answer) => answer === 'ok').length;
    assert.ok(accepted > FILES / 10 && accepted < (FILES * 9) / 10, `${accepted} accepted`);
  });
});

/** Returns valid and invalid values for each field. */
async function valuesIn(folder: string) {
  const authority = await makeAuthority(folder, 'ca');
  const [one, other] = [await authority.issue('one'), await authority.issue('other')];
  const [empty, token] = [path.join(folder, 'empty'), path.join(folder, 'token')];
  await writeFile(empty, '');
  await writeFile(token, 'abc\n');
  const encode = (bytes: Buffer | string) => Buffer.from(bytes).toString('base64');
  const data = async (file: string) => {
    const once = encode(await readFile(file));
    return [once, once, encode(once), `${once.slice(0, 76)}\n${once.slice(76)}`, `${once}%`, ''];
  };
  const { certFile, keyFile } = one;
  return {
    cluster: {
      'certificate-authority': [authority.certFile, 'absent', keyFile, ''],
      'certificate-authority-data': await data(authority.certFile),
      'insecure-skip-tls-verify': [true, false],
    },
    user: {
      'client-certificate': [certFile, certFile, 'absent', keyFile],
      'client-certificate-data': await data(certFile),
      'client-key': [keyFile, keyFile, 'absent', other.keyFile],
      'client-key-data': await data(keyFile),
      token: ['abc', ''],
      tokenFile: [token, empty, 'absent'],
      username: ['u', ''],
      password: ['p', ''],
    },
  };
}

function judge(file: string): string {
  try {
    createReloadingPoster(file, () => {})[Symbol.dispose]();
    return 'ok';
  } catch (thrown) {
    return (thrown as Error).message;
  }
}
