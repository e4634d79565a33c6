// Tests each recipe in infra/root-key against the real tool that protects the key.
import assert from 'node:assert/strict';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { SignJWT } from 'jose';
import { startOpenBao } from '../../../test/bench/parts/openbao.ts';
import {
  exportsOf,
  makeRecoveryKey,
  makeSoftHsm,
  RECIPES,
  shIn,
  skipWithoutPrograms,
  startSwtpm,
  tpmVariable,
} from '../../../test/support/protectors.ts';
import { type PreparedKms, prepareKms } from './support.ts';

const KEY = randomBytes(32).toString('base64');
const skipWithoutTpm =
  skipWithoutPrograms('swtpm', 'systemd-creds') || (process.getuid?.() !== 0 && 'systemd-creds needs root');

describe('a protected root key', { skip: skipWithoutPrograms('age') }, () => {
  let kms: PreparedKms;
  const sh = (script: string) => shIn(kms.dir, script);

  async function start(command: string): Promise<void> {
    await using _started = await kms.start({ KMS_ROOT_KEY_COMMAND: `cd ${kms.dir}; ${command}` });
  }

  // Create the keyring with the plain key, so that a later start proves that the command returns the same key.
  beforeEach(async () => {
    kms = await prepareKms();
    await (await kms.start({ KMS_ROOT_KEY_B64: KEY }))[Symbol.asyncDispose]();
    await sh(`echo ${KEY} | age -r ${await makeRecoveryKey(path.join(kms.dir, 'recovery'))} >root-key.age`);
  });
  afterEach(() => kms[Symbol.asyncDispose]());

  async function assertRecoversWithoutPlainCopy(): Promise<void> {
    await start('echo >>runs; age -d -i recovery root-key.age');
    assert.equal(await readFile(path.join(kms.dir, 'runs'), 'utf8'), '\n', 'the command runs once');
    assert.equal(await sh(`grep -rlF -D skip -e ${KEY} . || [ $? = 1 ]`), '');
    assert.ok(!kms.logLines.join().includes(KEY));
  }

  test('crypto-kms starts from a TPM, and from age once the TPM is lost', {
    skip: skipWithoutTpm,
  }, async () => {
    const through = (tpm: string) =>
      `export SYSTEMD_CREDENTIAL_SECRET=${kms.dir}/host-secret ${tpmVariable(path.join(kms.dir, tpm))};`;
    const decrypt = 'systemd-creds decrypt credential -';
    await using _tpm = await startSwtpm(path.join(kms.dir, 'tpm'));
    await sh(`${through('tpm')} printf %s ${KEY} | sh ${RECIPES}/tpm.sh credential`);
    await assert.rejects(sh(`${through('none')} echo other | sh ${RECIPES}/tpm.sh credential`), /TPM2/u);
    await start(`${through('tpm')} ${decrypt}`);
    await using _other = await startSwtpm(path.join(kms.dir, 'other'));
    await assert.rejects(start(`${through('other')} ${decrypt}`), /COMMAND failed.*TPM/u);
    await assertRecoversWithoutPlainCopy();
  });

  test('crypto-kms starts from an HSM, tries a wrong PIN only once, and starts from age once the HSM is lost', {
    skip: skipWithoutPrograms('softhsm2-util', 'pkcs11-tool'),
  }, async () => {
    const env = exportsOf({ ...(await makeSoftHsm(kms.dir)), KMS_STATE_DIR: kms.stateDir });
    const unwrap = `${env} sh ${RECIPES}/pkcs11.sh unwrap colonnade 01 <wrapped`;
    await sh(`${env} printf %s ${KEY} | sh ${RECIPES}/pkcs11.sh wrap public.pem >wrapped`);
    await sh('mv pin right; echo 000000 >pin');
    await assert.rejects(start(unwrap), /CKR_PIN_INCORRECT/u);
    await sh('mv right pin');
    await assert.rejects(start(unwrap), /has refused a PIN.*delete .*\.pkcs11-pin-refused/u);
    await sh('rm state/.pkcs11-pin-refused');
    await start(unwrap);
    await sh('rm -r tokens/*');
    await assert.rejects(start(unwrap), /No slot with token/u);
    await assertRecoversWithoutPlainCopy();
  });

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
      `BAO_ADDR=${bao.url} ${env} ${process.execPath} ${RECIPES}/transit.mjs ${verb} transit/pillars`;
    const [asOperator, asPod] = [
      'BAO_TOKEN_FILE=token',
      'BAO_ROLE=colonnade BAO_AUTH_PATH=pods BAO_JWT_FILE=jwt',
    ];

    await sh(`printf %s ${KEY} | ${transit(asOperator, 'wrap')} >wrapped`);
    await start(`${transit(asPod, 'unwrap')} <wrapped`);
    await assert.rejects(sh(`echo x | ${transit(asPod, 'wrap')}`), /answered 403/u);
    await bao[Symbol.asyncDispose]();
    await assert.rejects(start(`${transit(asOperator, 'unwrap')} <wrapped`), /did not answer/u);
    await assertRecoversWithoutPlainCopy();
  });
});
