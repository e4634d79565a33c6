// Tests each recipe in infra/root-key against the real tool that protects the key.
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { startHealthApi } from '@colonnade/test-support/health';
import { type OpenBao, startOpenBao } from '@colonnade/test-support/openbao';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import {
  changeSecureBootState,
  createRecoveryKey,
  createSoftHsm,
  flushTpm,
  formatShellExports,
  formatTpmVariable,
  ROOT_KEY_RECIPES_DIR,
  runShellIn,
  startSwtpm,
} from '@colonnade/test-support/protectors';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { SignJWT } from 'jose';
import { type PreparedKms, prepareKms } from './support.ts';

const LONG_WAIT = { limitMs: 120_000, everyMs: 200 };
const KEY = randomBytes(32).toString('base64');
const skipWithoutTpm =
  skipWithoutPrograms('swtpm', 'systemd-creds') || (process.getuid?.() !== 0 && 'systemd-creds needs root');

describe('a protected root key', { skip: skipWithoutPrograms('age') }, () => {
  let kms: PreparedKms;
  const sh = (script: string) => runShellIn(kms.dir, script);

  async function start(command: string): Promise<void> {
    await using _started = await kms.start({ KMS_ROOT_KEY_COMMAND: `cd ${kms.dir}; ${command}` });
  }

  const startChecking = (command: string) =>
    kms.start({ KMS_ROOT_KEY_COMMAND: `cd ${kms.dir}; ${command}`, KMS_ROOT_KEY_CHECK_S: '1' });

  // Create the keyring with the plain key, so that a later start proves that the command returns the same key.
  beforeEach(async () => {
    kms = await prepareKms();
    await (await kms.start({ KMS_ROOT_KEY_B64: KEY }))[Symbol.asyncDispose]();
    await sh(`echo ${KEY} | age -r ${await createRecoveryKey(path.join(kms.dir, 'recovery'))} >root-key.age`);
  });
  afterEach(() => kms[Symbol.asyncDispose]());

  async function assertRecoversWithoutPlainCopy(): Promise<void> {
    await start('echo >>runs; age -d -i recovery root-key.age');
    assert.equal(await readFile(path.join(kms.dir, 'runs'), 'utf8'), '\n', 'the command runs once');
    assert.equal(await sh(`grep -rlF -D skip -e ${KEY} . || [ $? = 1 ]`), '');
    assert.ok(!kms.logLines.join().includes(KEY));
  }

  test('crypto-kms starts from a TPM, even after a Secure Boot update, and from age once the TPM is lost', {
    skip: skipWithoutTpm,
  }, async () => {
    const buildTpmExports = (tpm: string) =>
      `export SYSTEMD_CREDENTIAL_SECRET=${kms.dir}/host-secret ${formatTpmVariable(path.join(kms.dir, tpm))};`;
    const decrypt = 'systemd-creds decrypt credential -';
    await using _tpm = await startSwtpm(path.join(kms.dir, 'tpm'));
    await sh(`${buildTpmExports('tpm')} printf %s ${KEY} | sh '${ROOT_KEY_RECIPES_DIR}'/tpm.sh credential`);
    await assert.rejects(
      sh(`${buildTpmExports('none')} echo other | sh '${ROOT_KEY_RECIPES_DIR}'/tpm.sh credential`),
      /TPM2/u,
    );
    await flushTpm(path.join(kms.dir, 'tpm'));
    await sh(`${buildTpmExports('tpm')} printf %s ${KEY} | sh '${ROOT_KEY_RECIPES_DIR}'/tpm.sh bound 7`);
    await flushTpm(path.join(kms.dir, 'tpm'));
    await changeSecureBootState(path.join(kms.dir, 'tpm'));
    await start(`${buildTpmExports('tpm')} ${decrypt}`);
    await assert.rejects(sh(`${buildTpmExports('tpm')} systemd-creds decrypt bound -`), /polic/iu);
    await using _other = await startSwtpm(path.join(kms.dir, 'other'));
    await assert.rejects(start(`${buildTpmExports('other')} ${decrypt}`), /COMMAND failed.*TPM/u);
    await assertRecoversWithoutPlainCopy();
  });

  test('crypto-kms starts from an HSM, tries a wrong PIN only once, and starts from age once the HSM is lost', {
    skip: skipWithoutPrograms('softhsm2-util', 'pkcs11-tool'),
  }, async () => {
    const env = formatShellExports({ ...(await createSoftHsm(kms.dir)), KMS_STATE_DIR: kms.stateDir });
    const unwrap = `${env} sh '${ROOT_KEY_RECIPES_DIR}'/pkcs11.sh unwrap colonnade 01 <wrapped`;
    await sh(`${env} printf %s ${KEY} | sh '${ROOT_KEY_RECIPES_DIR}'/pkcs11.sh wrap public.pem >wrapped`);
    await sh('mv pin right; echo 000000 >pin');
    await assert.rejects(start(unwrap), /CKR_PIN_INCORRECT.*delete .*\.pkcs11-pin-refused/u);
    await sh('mv right pin');
    await assert.rejects(start(unwrap), /has refused a PIN.*delete .*\.pkcs11-pin-refused/u);
    await sh('rm state/.pkcs11-pin-refused');
    await start(unwrap);
    // OpenSC 0.26 prints a line like this one on standard output.
    await sh(`mkdir bin; printf '#!/bin/sh\\necho OAEP parameters\\nexec %s "$@"\\n' "$(command -v pkcs11-tool)" >bin/pkcs11-tool
chmod +x bin/pkcs11-tool`);
    await start(`PATH=$PWD/bin:$PATH; ${unwrap}`);
    // A key that was wrapped as raw bytes can contain a zero byte or end with a line break.
    const binary = `${env} printf 'a\\000b\\n' | sh '${ROOT_KEY_RECIPES_DIR}'/pkcs11.sh wrap public.pem |
sh '${ROOT_KEY_RECIPES_DIR}'/pkcs11.sh unwrap colonnade 01 | base64`;
    assert.equal(await sh(binary), btoa('a\0b\n'));
    const check = `export RETRY_EXIT_CODE=75; ${unwrap}`;
    await sh(`printf '#!/bin/sh\\necho C_Login failed: rv = CKR_GENERAL_ERROR\\nexit 1\\n' >bin/pkcs11-tool`);
    await assert.rejects(
      sh(`PATH=$PWD/bin:$PATH; ${check}`),
      { code: 1 },
      'a failed login may be a wrong PIN',
    );
    await sh('mv pin right; echo 000000 >pin');
    await assert.rejects(sh(check), { code: 1 }, 'a wrong PIN is not safe to repeat');
    await sh('mv right pin; rm state/.pkcs11-pin-refused; rm -r tokens/*');
    await assert.rejects(sh(check), { code: 75 });
    await assert.rejects(start(unwrap), /No slot with token/u);
    await assertRecoversWithoutPlainCopy();
  });

  /** Runs the manual's commands against an OpenBao without transit, and then revokes the hosts' token. */
  async function followOpenBaoRecipe({ binary, url, token }: OpenBao): Promise<void> {
    const page = await readFile(path.join(ROOT_KEY_RECIPES_DIR, '../../docs/security/root-key.md'), 'utf8');
    const [, recipe, wrap, unwrap] =
      /### OpenBao.*?```text\n(.*?)```.*? wrap: (.*?)\n +unwrap: (.*?)\n/su.exec(page) ?? [];
    const shell = `${formatShellExports({ HOME: kms.dir, BAO_ADDR: url, RECIPES: ROOT_KEY_RECIPES_DIR })} umask 022
unset BAO_TOKEN VAULT_TOKEN; bao() { '${binary}' "$@"; }; node() { '${process.execPath}' "$@"; }`;
    const hostToken = 'files/crypto-kms/bao-token';
    await sh(`${shell}; bao login ${token}; bao secrets disable transit
${recipe}printf %s ${KEY} | ${wrap} >by-manual`);
    const onHost = `${shell}; export BAO_TOKEN_FILE=${hostToken}; ${unwrap} <by-manual`;
    assert.equal(await sh(`stat -c %a ${hostToken}; ${onHost} 2>&1`), `600\n${KEY}`);
    await assert.rejects(sh(`${shell}; bao token revoke "$(cat ${hostToken})"; ${onHost}`), {
      stderr: /answered 403.*may be revoked or expired.*replace it in files\/crypto-kms and apply/u,
    });
  }

  test("crypto-kms starts from OpenBao with a token or a pod's token, and from age once OpenBao is lost", async () => {
    await using bao = await startOpenBao();
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    await bao.call('sys/policies/acl/unwrap', {
      policy: 'path "transit/decrypt/pillars" { capabilities = ["update"] }',
    });
    await bao.call('sys/auth/pods', { type: 'jwt' });
    await bao.call('auth/pods/config', {
      jwt_validation_pubkeys: [publicKey.export({ type: 'spki', format: 'pem' })],
    });
    const claims = { sub: 'system:serviceaccount:colonnade:crypto-kms', aud: 'colonnade-root-key' };
    await bao.call('auth/pods/role/colonnade', {
      role_type: 'jwt',
      user_claim: 'sub',
      bound_subject: claims.sub,
      bound_audiences: [claims.aud],
      token_policies: ['unwrap'],
    });
    const jwt = new SignJWT(claims)
      .setProtectedHeader({ alg: 'ES256' })
      .setIssuedAt()
      .setExpirationTime('1h');
    await writeFile(path.join(kms.dir, 'jwt'), await jwt.sign(privateKey));
    await writeFile(path.join(kms.dir, 'token'), `${bao.token}\n`);
    const transit = (env: string, verb: string) =>
      `BAO_ADDR=${bao.url} ${env} '${process.execPath}' '${ROOT_KEY_RECIPES_DIR}'/transit.mjs ${verb} transit/pillars`;
    const asOperator = 'BAO_TOKEN_FILE=token';
    const asPod = 'BAO_ROLE=colonnade BAO_AUTH_PATH=pods BAO_JWT_FILE=jwt';

    await sh(`printf %s ${KEY} | ${transit(asOperator, 'wrap')} >wrapped`);
    await start(`${transit(asPod, 'unwrap')} <wrapped`);
    await assert.rejects(sh(`echo x | ${transit(asPod, 'wrap')}`), /answered 403/u);
    const headers = { 'x-vault-token': bao.token };
    const tokens = await fetch(`${bao.url}/v1/auth/token/accessors?list=true`, { headers });
    const { data } = (await tokens.json()) as { data: { keys: string[] } };
    assert.equal(data.keys.length, 1, "only the operator's token is left");
    // After a rotation of the transit key, only a newly wrapped root key outlives the old version.
    await bao.call('transit/keys/pillars/rotate', {});
    await sh(`mv wrapped earlier; printf %s ${KEY} | ${transit(asOperator, 'wrap')} >wrapped`);
    await bao.call('transit/keys/pillars/config', { min_decryption_version: 2 });
    await assert.rejects(sh(`${transit(asOperator, 'unwrap')} <earlier`), /answered 400/u);
    assert.equal(await sh(`${transit(asOperator, 'unwrap')} <wrapped`), KEY);
    await followOpenBaoRecipe(bao);
    await bao[Symbol.asyncDispose]();
    await assert.rejects(start(`${transit(asOperator, 'unwrap')} <wrapped`), /did not answer/u);
    await assertRecoversWithoutPlainCopy();
  });

  soakTest(
    'crypto-kms renews its OpenBao token, and health names a token that is about to expire or revoked',
    async () => {
      await using bao = await startOpenBao();
      await using health = await startHealthApi(kms.bus);
      await bao.call('sys/policies/acl/unwrap', {
        policy: 'path "transit/decrypt/pillars" { capabilities = ["update"] }',
      });
      async function issueToken(tokenOptions: object): Promise<string> {
        const { auth } = await bao.call('auth/token/create-orphan', {
          policies: ['unwrap'],
          ...tokenOptions,
        });
        const token = (auth as { client_token: string }).client_token;
        await sh(`echo ${token} >token.new; mv token.new token`);
        return token;
      }
      async function fetchExpiry(token: string): Promise<number> {
        const { data } = await bao.call('auth/token/lookup', { token });
        return Date.parse((data as { expire_time: string }).expire_time);
      }
      const waitUntilHealthy = () =>
        waitFor(
          'a passed check',
          async () => !(await health.fetchProblemText()).includes('root key'),
          LONG_WAIT,
        );
      await writeFile(path.join(kms.dir, 'wrapped'), String(await bao.encrypt([btoa(KEY)])));
      const periodic = await issueToken({ period: '1h' });
      await using _running = await startChecking(
        `BAO_ADDR=${bao.url} BAO_TOKEN_FILE=token '${process.execPath}' '${ROOT_KEY_RECIPES_DIR}'/transit.mjs unwrap transit/pillars <wrapped`,
      );
      const initialExpiry = await fetchExpiry(periodic);
      await waitFor('a renewal', async () => (await fetchExpiry(periodic)) > initialExpiry, LONG_WAIT);

      await bao.call('auth/token/revoke', { token: periodic });
      await health.waitForFinding(
        'root_key',
        /can no longer decrypt its root key.*transit\/decrypt\/pillars answered 403/u,
      );
      await issueToken({ ttl: '30m', explicit_max_ttl: '2h' });
      await health.waitForFinding(
        'root_key',
        /may lose access to its root key.*token expires at .* periodic token/u,
      );
      await issueToken({ period: '1h' });
      await waitUntilHealthy();
      await bao[Symbol.asyncDispose]();
      await health.waitForFinding('root_key', /can no longer decrypt its root key.*did not answer/u);
      assert.ok(!kms.logLines.join().includes(KEY));
    },
  );
});
