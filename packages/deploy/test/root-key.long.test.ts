// Tests a protected root key in the `secrets` folder and in each runtime's files. test/deploy uses real hosts.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { createTestCa } from '@colonnade/test-support/pki';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey, ROOT_KEY_RECIPES_DIR, runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { readManifest, writeManifest } from '../src/backup/manifest.ts';
import { requireRootKey, saveEncryptedRootKeys } from '../src/backup/root-keys.ts';
import { compareSecrets, listInstalledCredentials } from '../src/compare-secrets.ts';
import { buildRootKeySettings, getTpmFileName, TPM_FAILURE_FILE } from '../src/config/root-key.ts';
import { buildServiceFiles } from '../src/config/services.ts';
import { checkLeftoverPlainRootKeys } from '../src/doctor.ts';
import { getHostRuntime } from '../src/hosts/install.ts';
import {
  deletePlainKeys,
  type Installation,
  openInstallation,
  restoreBackup,
  writeDeploymentFiles,
} from '../src/index.ts';
import { evaluateTpmBinding } from '../src/root-key/check-protector.ts';
import { adviseOnUnwrapFailure, buildUnwrapTrialScript } from '../src/root-key/hosts.ts';
import { getRootKeyId, loadRootKey } from '../src/root-key/keys.ts';
import { assertRootKeysMatchConfig, protectRootKeys } from '../src/root-key/protect.ts';
import { callApi } from '../src/servers/http.ts';
import { computeDigest } from '../src/text.ts';
import { assertBootstrapTokenStaysRetired, checkBootstrapTokenRetirement } from '../src/token-retirement.ts';

const SYSTEMD = { hosts: ['a'] };
const COMPOSE = { hosts: ['a'], image: 'i' };
const KUBERNETES = { kubernetes: 'n', image: 'i', url: 'https://a.example' };
/** A cipher with binary output. */
const CIPHER = 'openssl enc -aes-256-cbc -pbkdf2 -iter 1 -k secret';

async function prepare(t: TestContext) {
  const temp = await tempDir('root-key');
  t.after(() => temp[Symbol.asyncDispose]());
  const getPath = (name: string) => path.join(temp.path, name);
  const recovery = [await createRecoveryKey(getPath('recovery'))];
  const commands = { recovery, wrap: CIPHER, unwrap: `${CIPHER} -d` };
  const open = (config: object, recoveryKey?: string) => {
    writeFileSync(getPath('colonnade.yaml'), stringify(config));
    return openInstallation(getPath('colonnade.yaml'), {
      version: '1',
      signal: t.signal,
      print() {},
      createSecrets: true,
      recoveryKey: recoveryKey && getPath(recoveryKey),
    });
  };
  const openProtected = (recoveryKey?: string, changes: object = {}) =>
    open({ ...SYSTEMD, root_key: { ...commands, ...changes } }, recoveryKey);
  const sh = (script: string) => runShellIn(temp.path, script);
  return { getPath, recovery, commands, open, openProtected, sh };
}

function protect(site: Installation): void {
  assertRootKeysMatchConfig(site);
  protectRootKeys(site);
}

function listKmsCredentials(site: Installation) {
  const files = buildServiceFiles(site, 'crypto-kms', 'a');
  return listInstalledCredentials(site, [{ part: 'crypto-kms', host: 'a', files, started: '' }]);
}

describe('root_key', { skip: skipWithoutPrograms('age') }, () => {
  for (const [runtime, config] of Object.entries({ SYSTEMD, KUBERNETES })) {
    test(`${runtime}: no file holds the formerly plain key, and age alone can recover it`, async (t) => {
      const { getPath, commands, open, sh } = await prepare(t);
      const plain = open(config);
      writeDeploymentFiles(plain, getPath('out'));
      const key = plain.secrets.rootKey();
      const findCopies = () => sh(`grep -rlF -e ${key} -e ${btoa(key)} . || [ $? = 1 ]`);
      const protectedConfig = { ...config, root_key: commands };
      assert.throws(
        () => writeDeploymentFiles(open(protectedConfig), getPath('out')),
        /add --recovery-key FILE/u,
      );
      writeDeploymentFiles(open(protectedConfig, 'recovery'), getPath('out'));
      assert.equal(await findCopies(), './secrets/root-key');
      assert.match(
        String(checkLeftoverPlainRootKeys(open(protectedConfig))[0]?.detail),
        /root-key is still there/u,
      );
      deletePlainKeys(open(protectedConfig));
      assert.deepEqual(checkLeftoverPlainRootKeys(open(protectedConfig)), []);
      writeDeploymentFiles(open(protectedConfig), getPath('out'));
      assert.equal(await findCopies(), '');
      assert.equal(await sh('age -d -i recovery secrets/root-key.age'), key);
      assert.equal(await sh(`${commands.unwrap} <secrets/root-key.wrapped`), key);
      assert.equal(getRootKeyId(open(protectedConfig)), computeDigest(key));
      assert.throws(
        () => writeDeploymentFiles(open(config), getPath('out')),
        /is protected, but colonnade\.yaml has no/u,
      );
      assert.throws(plain.secrets.rootKey, /is protected/u);
      if (runtime === 'KUBERNETES') assertOwnAccount(readFileSync(getPath('out/crypto-kms.yaml'), 'utf8'));
    });
  }

  function assertOwnAccount(text: string): void {
    const manifests = parseAllDocuments(text).map((document) => document.toJS());
    const findManifest = (kind: string) => manifests.find((manifest) => manifest.kind === kind);
    const pod = findManifest('StatefulSet').spec.template.spec;
    assert.equal(pod.serviceAccountName, findManifest('ServiceAccount').metadata.name);
    assert.equal(pod.automountServiceAccountToken, false);
    assert.equal(pod.volumes.at(-1).projected.sources[0].serviceAccountToken.audience, 'colonnade-root-key');
  }

  test('a trial in Compose differs from the service only in its files and lifecycle', async (t) => {
    const { commands, open } = await prepare(t);
    const runtime = getHostRuntime(open({ ...COMPOSE, root_key: commands }), 'a');
    const parseService = (files: object) => parse(Object.values(files)[0]).services['crypto-kms'];
    const real = parseService(runtime.files({ part: 'crypto-kms' }, '/'));
    assert.deepEqual(parseService(runtime.trial('crypto-kms', '/').files), {
      ...real,
      restart: 'no',
      depends_on: [],
      volumes: ['/run/colonnade-trial/config:/etc/colonnade/crypto-kms:ro', ...real.volumes.slice(1)],
    });
  });

  test("a retired bootstrap token leaves the hosts' files, and apply only brings it back on request", async (t) => {
    const { getPath, commands, open, sh } = await prepare(t);
    const people = { issuer: 'https://id.example', client_id: 'a', roles: [{ group: 'a', role: 'admin' }] };
    const retire = { retire_bootstrap_token: true };
    const openWithSignIn = (sign_in: object) => open({ ...COMPOSE, root_key: commands, sign_in }, 'recovery');
    assert.throws(() => openWithSignIn(retire), /needs "people" and "root_key"/u);
    assert.throws(
      () => open({ ...COMPOSE, sign_in: { people, ...retire } }),
      /needs "people" and "root_key"/u,
    );
    const before = openWithSignIn({ people });
    const after = openWithSignIn({ people, ...retire });
    await checkBootstrapTokenRetirement(after, []);
    writeDeploymentFiles(before, getPath('out'));
    writeDeploymentFiles(after, getPath('out'));
    assert.equal(await sh(`grep -rlF ${before.secrets.adminToken()} out || [ $? = 1 ]`), '');

    const buildInstalled = (site: Installation, part: 'crypto-kms' | 'pillar-api') =>
      ({ part, host: 'a', files: buildServiceFiles(site, part, 'a'), started: '' }) as const;
    const kms = buildInstalled(after, 'crypto-kms');
    const api = buildInstalled(before, 'pillar-api');
    // An interrupted run needs no sign-in.
    await checkBootstrapTokenRetirement(after, [], [kms, api]);
    await assert.rejects(
      checkBootstrapTokenRetirement(after, ['admin-token'], [kms]),
      /colonnade deploy login/u,
    );
    await assert.rejects(
      checkBootstrapTokenRetirement(before, [], [kms, api]),
      /the bootstrap token is retired/u,
    );
    await checkBootstrapTokenRetirement(before, ['admin-token'], [kms]);
    assert.throws(() => assertBootstrapTokenStaysRetired(before, [kms, api]), /After the restore/u);
    assertBootstrapTokenStaysRetired(before, [api]);
    assertBootstrapTokenStaysRetired(before);
    for (const text of ['', '{"url":', 'null']) {
      const damaged = { ...kms, files: { ...kms.files, 'sign-in': text } };
      await checkBootstrapTokenRetirement(after, [], [damaged, kms]);
      assert.ok(listInstalledCredentials(after, [damaged]).every(({ name }) => name !== 'doctor-key'));
    }
    const credentials = listInstalledCredentials(after, [kms, api]);
    after.secrets.remove('admin-token');
    assert.throws(() => assertBootstrapTokenStaysRetired(before), /After the restore/u);
    assertBootstrapTokenStaysRetired(after);
    after.secrets.put('doctor-key', 'another');
    const { lost, changed } = compareSecrets(after, credentials);
    assert.deepEqual([lost, changed], [[], ['doctor-key']]);
  });

  test('deploy uses a sign-in only if it is for an address of this installation', async (t) => {
    const { commands, open } = await prepare(t);
    const people = { issuer: 'https://id.example', client_id: 'a', roles: [{ group: 'a', role: 'admin' }] };
    const sign_in = { people, retire_bootstrap_token: true };
    const site = open({ ...COMPOSE, url: 'https://pillars.example', root_key: commands, sign_in });
    const received: unknown[] = [];
    const api = createServer(({ headers }, response) => {
      received.push(headers.authorization);
      response.end('{}');
    });
    await once(api.listen(0, '127.0.0.1'), 'listening');
    t.after(() => api.close());
    const callWithSignInAt = (url: string) =>
      callApi(
        { ...site, operatorToken: () => ({ url, token: url }) },
        `http://127.0.0.1:${(api.address() as AddressInfo).port}/whoami`,
      );
    const siteUrls = [site.url, `https://a:${site.ports.proxy}`];
    for (const url of siteUrls) await callWithSignInAt(url);
    for (const url of ['https://other.example', 'https://pillars.example:1', 'http://pillars.example'])
      await assert.rejects(callWithSignInAt(url), /you are not signed in at https:\/\/pillars/u);
    assert.deepEqual(
      received,
      siteUrls.map((url) => `Bearer ${url}`),
    );
  });

  test('rejects an invalid root_key block', async (t) => {
    const { recovery, open, openProtected } = await prepare(t);
    assert.throws(() => openProtected(undefined, { recovery: [] }), /recovery: needs a key/u);
    assert.throws(
      () => openProtected(undefined, { recovery: ['AGE-SECRET-KEY-1X'] }),
      /must be a public key/u,
    );
    assert.throws(() => openProtected(undefined, { unwrap: undefined }), /either "tpm: true", or both/u);
    assert.throws(() => openProtected(undefined, { tpm: true }), /either "tpm: true", or both/u);
    assert.throws(() => open({ ...COMPOSE, root_key: { recovery, tpm: true } }), /"tpm" needs systemd/u);
    assert.throws(() => protect(open(SYSTEMD, 'recovery')), /--recovery-key needs "root_key"/u);
    assert.throws(() => openProtected(undefined, { pcrs: [7] }), /"pcrs" needs "tpm: true"/u);
    assert.throws(() => openProtected(undefined, { devices: ['hsm0'] }), /must be a path in \/dev/u);
  });

  test("only crypto-kms and its trial can reach an HSM's devices", async (t) => {
    const { commands, open, openProtected } = await prepare(t);
    const devices = ['/dev/hsm0', 'char-usb_device'];
    const runtime = getHostRuntime(openProtected(undefined, { devices }), 'a');
    for (const files of [
      runtime.files({ part: 'crypto-kms' }, '/'),
      runtime.trial('crypto-kms', '/').files,
    ]) {
      assert.deepEqual(String(Object.values(files)[0]).match(/^(?:Private)?Device.*/gmu), [
        'DevicePolicy=closed',
        'DeviceAllow=/dev/hsm0 rw',
        'DeviceAllow=char-usb_device rw',
      ]);
    }
    assert.match(Object.values(runtime.files({ part: 'nats' }, '/')).join(), /^PrivateDevices=yes$/mu);
    assert.throws(() => open({ ...COMPOSE, root_key: { ...commands, devices } }), /"devices" needs systemd/u);
  });

  test('changing the PCRs requires the recovery key, but upgrading from 0.3.0 does not', async (t) => {
    const { recovery, open } = await prepare(t);
    const withTpm = (changes: object) => ({ ...SYSTEMD, root_key: { recovery, tpm: true, ...changes } });
    const site = open(withTpm({}), 'recovery');
    protect(site);
    // Write the digest the way 0.3.0 did.
    site.secrets.put(
      'root-key.proved',
      computeDigest(JSON.stringify([null, site.secrets.get('root-key.age'), null])),
    );
    protect(open(withTpm({})));
    assert.throws(() => protect(open(withTpm({ pcrs: [7] }))), /root_key\.pcrs, .* has changed/u);
  });

  test('doctor warns about a key that is bound to a PCR that colonnade.yaml does not list', () => {
    const buildBoundCredential = (pcr: number) => {
      const header = Buffer.alloc(56);
      header.writeUInt32LE(12, 24);
      header.writeUInt32LE(1 << pcr, 48);
      return header.toString('base64');
    };
    const { warning, detail } = evaluateTpmBinding([buildBoundCredential(22), buildBoundCredential(7)]);
    assert.equal(warning, true);
    assert.match(detail, /bound to PCR 7, .*--recovery-key/u);
    assert.equal(evaluateTpmBinding([buildBoundCredential(22)]).warning, undefined);
    assert.equal(evaluateTpmBinding([buildBoundCredential(7)], ['7']).warning, undefined);
  });

  test("a fault of the TPM fails crypto-kms's regular check, but not its start", async (t) => {
    const { getPath, recovery, open, sh } = await prepare(t);
    const site = open({ ...SYSTEMD, root_key: { recovery, tpm: true } }, 'recovery');
    protect(site);
    const command = String(buildRootKeySettings(site).KMS_ROOT_KEY_COMMAND).replace(
      TPM_FAILURE_FILE,
      'fault',
    );
    const start = () => sh(`CREDENTIALS_DIRECTORY=.; ${command}`);
    const check = () => sh(`CREDENTIALS_DIRECTORY=.; RETRY_EXIT_CODE=75; ${command}`);
    writeFileSync(getPath(getTpmFileName(site, 'root-key')), 'key');
    assert.equal(await check(), 'key');
    writeFileSync(getPath('fault'), 'no TPM');
    await assert.rejects(check(), { code: 75, stdout: '', stderr: 'no TPM' });
    assert.equal(await start(), 'key');
  });

  test('tpm.conf finds the credential without %d, which systemd 250 lacks', async (t) => {
    const { sh } = await prepare(t);
    const dropIn = readFileSync(path.join(ROOT_KEY_RECIPES_DIR, 'tpm.conf'), 'utf8');
    const command = /KMS_ROOT_KEY_COMMAND=(.*)"/u.exec(dropIn)?.[1];
    assert.equal(await sh(`echo key >root-key; CREDENTIALS_DIRECTORY=.; ${command}`), 'key');
  });

  test('a restore writes a plain key only once the operator has removed root_key and agreed', async (t) => {
    const { getPath, open, openProtected, sh } = await prepare(t);
    const site = openProtected('recovery');
    protect(site);
    saveEncryptedRootKeys(site, getPath('backup'));
    await writeManifest(getPath('backup'), {
      version: '1',
      created_at: '',
      root_key: getRootKeyId(site),
      streams: [],
    });
    await sh('rm -r secrets');
    const broken = openProtected('recovery', { wrap: 'false' });
    await requireRootKey(broken, getPath('backup'), await readManifest(getPath('backup')));
    assert.throws(
      () => protectRootKeys(broken),
      /If the protector is gone, remove "root_key" and its "settings"/u,
    );
    const questions: string[] = [];
    const restore = (answer: () => Promise<void>, settings = {}) =>
      restoreBackup(
        open({ ...SYSTEMD, settings, release: getPath('missing') }, 'recovery'),
        getPath('backup'),
        {
          replace: false,
          verify: false,
          confirm: (question) => answer().finally(() => questions.push(question)),
        },
      );
    await assert.rejects(
      restore(() => Promise.reject(new Error('declined'))),
      /declined/u,
    );
    assert.match(String(questions[0]), /store the root key unprotected.*new bootstrap token/u);
    await assert.rejects(
      restore(async () => {}, { 'crypto-kms': { BAO_TOKEN_FILE: '/etc/colonnade/crypto-kms/bao-token' } }),
      /bao-token.*remove its "settings"/u,
    );
    await sh('[ ! -e secrets ]');
    // The missing release stops the restore before it contacts a host.
    await assert.rejects(
      restore(async () => {}),
      /missing/u,
    );
    assert.equal(await sh('cat secrets/root-key'), await sh('age -d -i recovery backup/root-key.age'));
  });

  test('a wrong recovery key or a failing wrap writes nothing', async (t) => {
    const { getPath, open, openProtected } = await prepare(t);
    open(SYSTEMD).secrets.rootKey();
    await createRecoveryKey(getPath('other'));
    assert.throws(
      () => protect(openProtected('other')),
      /other does not match any key in root_key\.recovery/u,
    );
    const wraps = {
      cat: /printed the root key itself/u,
      base64: /printed the root key itself/u,
      'cat >/dev/null': /printed nothing/u,
      'cat >&2; exit 4': /root_key\.wrap failed with exit code 4: \[key\]$/u,
    };
    for (const [wrap, message] of Object.entries(wraps))
      assert.throws(() => protect(openProtected('recovery', { wrap })), message);
    assert.deepEqual(readdirSync(getPath('secrets')), ['.gitignore', 'root-key']);
    protect(openProtected('recovery'));
    assert.throws(() => protect(openProtected('recovery', { wrap: 'false' })), /If the protector is gone/u);
  });

  test("a trial prints the key's digest and warning, or else its errors", async (t) => {
    const { openProtected, sh } = await prepare(t);
    const site = openProtected('recovery');
    protect(site);
    const tryWith = (command: string) =>
      sh(`KMS_ROOT_KEY_COMMAND='${command}'\n${buildUnwrapTrialScript(site)}`);
    assert.equal(await tryWith('echo key; echo noise >&2'), computeDigest('key'));
    assert.equal(
      await tryWith('echo key; echo root key warning: soon >&2'),
      `${computeDigest('key')}\nwarning: soon`,
    );
    await assert.rejects(tryWith('echo denied >&2; exit 3'), {
      stdout: '',
      stderr: 'denied\n(exit code 3)\n',
    });
    assert.match(adviseOnUnwrapFailure(openProtected()), /^Fix that.*only if the protector has a new key/u);
    assert.doesNotMatch(adviseOnUnwrapFailure(site), /is gone|--recovery-key/u);
  });

  test('transit.mjs says how to trust a private CA', async (t) => {
    const { getPath, sh } = await prepare(t);
    const ca = createTestCa(getPath(''), 'Private CA');
    const { certFile, keyFile } = ca.issue('bao');
    await using server = createTlsServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const env = `BAO_ADDR=https://127.0.0.1:${(server.address() as AddressInfo).port} BAO_TOKEN_FILE=token`;
    await assert.rejects(
      sh(
        `echo x >token; echo key | ${env} '${process.execPath}' '${ROOT_KEY_RECIPES_DIR}'/transit.mjs wrap transit/colonnade`,
      ),
      { stderr: /is not trusted: set NODE_EXTRA_CA_CERTS/u },
    );
  });

  test('after an interruption at any file, the next run protects the same key', async (t) => {
    const { openProtected, sh } = await prepare(t);
    for (let written = 1; written < 4; written++) {
      await sh('rm -rf secrets');
      const site = openProtected('recovery');
      const { put } = site.secrets;
      let writesLeft = written;
      site.secrets.put = (name, text) => (writesLeft-- > 0 ? put(name, text) : assert.fail('interrupted'));
      assert.throws(() => protect(site), /interrupted/u);
      const key = await sh('age -d -i recovery secrets/root-key.age');
      assert.throws(() => protect(openProtected()), /is missing/u);
      protect(openProtected('recovery'));
      assert.equal(loadRootKey(openProtected(), 'root-key'), key);
    }
  });

  test('a plain file with a different key does not replace the protected key', async (t) => {
    const { openProtected, sh } = await prepare(t);
    protect(openProtected('recovery'));
    await sh('openssl rand -base64 32 >secrets/root-key');
    assert.throws(() => deletePlainKeys(openProtected()), /two different keys/u);
    assert.throws(() => protect(openProtected('recovery')), /two different keys/u);
    await sh('rm secrets/root-key.id');
    assert.throws(() => protect(openProtected('recovery')), /two different keys/u);
  });

  test('keeps the plain key if a protected file is damaged or wrap has changed', async (t) => {
    const { open, openProtected, sh } = await prepare(t);
    open(SYSTEMD).secrets.rootKey();
    for (const damage of [
      ': >secrets/root-key.age',
      'echo junk >secrets/root-key.age',
      'echo >>secrets/root-key.wrapped',
    ]) {
      protect(openProtected('recovery'));
      await sh(damage);
      assert.throws(() => deletePlainKeys(openProtected()), /add --recovery-key FILE/u);
    }
    protect(openProtected('recovery'));
    assert.throws(
      () => protect(openProtected(undefined, { wrap: `${CIPHER}2` })),
      /root_key\.wrap, .* has changed/u,
    );
    deletePlainKeys(openProtected());
  });

  test('a plain file that was not renamed is not mistaken for a new key', async (t) => {
    const { open, openProtected, sh } = await prepare(t);
    open(SYSTEMD).secrets.rootKey();
    protect(openProtected('recovery'));
    await sh('cd secrets; for file in root-key.*; do mv $file old-$file; done');
    assert.throws(() => protect(openProtected('recovery')), /are the same key/u);
  });

  test('changing the recovery keys requires one of them, and locks out the removed key', async (t) => {
    const { getPath, openProtected, sh } = await prepare(t);
    protect(openProtected('recovery'));
    const changes = { recovery: [await createRecoveryKey(getPath('next'))] };
    assert.throws(() => protect(openProtected(undefined, changes)), /recovery has changed/u);
    await sh('cat recovery next >both');
    protect(openProtected('both', changes));
    await sh('age -d -i next secrets/root-key.age; ! age -d -i recovery secrets/root-key.age');
  });

  test('protecting a key replaces no credential on the hosts, but renaming its files does', async (t) => {
    const { open, openProtected, sh } = await prepare(t);
    const plainCredentials = listKmsCredentials(open(SYSTEMD));
    const compare = (site: Installation, credentials: typeof plainCredentials) => {
      const { lost, changed } = compareSecrets(site, credentials);
      return [lost, changed];
    };
    protect(openProtected('recovery'));
    deletePlainKeys(openProtected());
    const protectedCredentials = listKmsCredentials(openProtected());
    assert.deepEqual(compare(openProtected(), plainCredentials), [[], []]);
    await sh('cd secrets; for file in root-key.*; do mv $file old-$file; done');
    assert.deepEqual(compare(openProtected(), protectedCredentials), [['root-key'], []]);
    assert.deepEqual(compare(openProtected('recovery'), protectedCredentials), [[], ['root-key']]);
    protect(openProtected('recovery'));
    const site = openProtected();
    assert.notEqual(loadRootKey(site, 'root-key'), loadRootKey(site, 'old-root-key'));
    assert.match(
      String(buildServiceFiles(site, 'crypto-kms', 'a').start),
      /^export KMS_OLD_ROOT_KEY_COMMAND=/mu,
    );
  });

  test('decrypts a backup through unwrap, or with only a recovery key', async (t) => {
    const { getPath, openProtected, sh } = await prepare(t);
    const site = openProtected('recovery');
    protect(site);
    saveEncryptedRootKeys(site, getPath('backup'));
    const metadata = { version: '1', created_at: '', root_key: getRootKeyId(site), streams: [] };
    const manifest = await writeManifest(getPath('backup'), metadata);
    const requireKey = (installation: Installation) =>
      requireRootKey(installation, getPath('backup'), manifest);
    await requireKey(openProtected());
    await assert.rejects(
      requireKey(openProtected(undefined, { unwrap: 'false' })),
      /add --recovery-key FILE/u,
    );
    await sh('rm -r secrets');
    await assert.rejects(requireKey(openProtected()), /is missing.*--recovery-key/u);
    await requireKey(openProtected('recovery'));
    await sh('echo >>backup/root-key.age');
    await assert.rejects(requireKey(openProtected('recovery')), { code: 'unprocessable' });
  });
});
