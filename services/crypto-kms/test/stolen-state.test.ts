import assert from 'node:assert/strict';
import { createPrivateKey, randomBytes, randomUUID } from 'node:crypto';
import { cp, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  BRIDGE_AUDIENCE,
  computeGrantRequestDigest,
  encodeTree,
  GRANT_AUDIENCE,
  IDENTITY_ISSUER,
  kmsDecryptForMerger,
  kmsIssueTaskToken,
  kmsRevealSecret,
  kmsSeal,
  MASTER_TOKEN_TYP,
  rootTarget,
  zEnc,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { type JWK, SignJWT } from 'jose';
import { assertRejectsWithCode, call, KEK_B64, type PreparedKms, prepareKms } from './support.ts';

const ROOT_KEY = randomBytes(32);
const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = rootTarget;
const context = { tgt_type, tgt_id, pillarenv, name: 'x' };
const PLAIN = 'correct horse';

/** The data that a copy of the state folder exposes without its encryption key. See docs/reference/compromise.md. */
describe('a stolen state folder without the root key and the KEK', () => {
  let kms: PreparedKms;
  let copy: string;
  let enc: Value;
  before(async () => {
    kms = await prepareKms();
    await kms.start({ KMS_ROOT_KEY_B64: ROOT_KEY.toString('base64') });
    const api = await kms.bus.connectAs('pillar-api');
    const { items } = await api.request(kmsSeal, { items: [{ context, value: PLAIN }] }, call());
    assert.ok(items[0]?.ok);
    enc = encodeTree(zEnc, items[0].result);
    // Exercise the keyring and the identity keys too.
    const request = { task: 't1', template: 'deploy' };
    await api.request(kmsIssueTaskToken, await kms.withAdminGrant(kmsIssueTaskToken, request), call());
    copy = path.join(kms.dir, 'stolen');
    await cp(kms.stateDir, copy, { recursive: true });
  });
  after(() => kms[Symbol.asyncDispose]());

  const read = async (...segments: string[]) =>
    JSON.parse(await readFile(path.join(copy, ...segments), 'utf8'));

  test('can sign master tokens that the KMS accepts', async () => {
    const { active, keys } = (await read('identity-key.json')) as {
      active: string;
      keys: (JWK & { kid: string })[];
    };
    const jwk = keys.find(({ kid }) => kid === active) ?? assert.fail('no key');
    const token = await new SignJWT({})
      .setProtectedHeader({ alg: 'EdDSA', kid: active, typ: MASTER_TOKEN_TYP })
      .setIssuer(IDENTITY_ISSUER)
      .setSubject('master:m1')
      .setAudience(BRIDGE_AUDIENCE)
      .setJti(randomUUID())
      .setIssuedAt()
      .setNotBefore('0s')
      .setExpirationTime('10m')
      .sign(createPrivateKey({ format: 'jwk', key: jwk as never }));
    const merger = await kms.bus.connectAs('pillar-merger');
    const message = { token, master: 'm1', minion_id: 'web', items: [{ context, enc }] };
    const { items } = await merger.request(kmsDecryptForMerger, message, call());
    assert.deepEqual(items[0]?.ok && items[0].result, PLAIN);
  });

  test("can reveal every secret by forging any user's grants, given pillar-api's nkey and the store", async () => {
    const [file = ''] = await readdir(path.join(copy, 'readers'));
    const reader = (await read('readers', file)) as { token_id: string; sub: string; grant_key_hex: string };
    const grant = await new SignJWT({
      act: 'reveal',
      res: computeGrantRequestDigest(kmsRevealSecret, { context, enc }),
    })
      .setProtectedHeader({ alg: 'HS256', kid: reader.token_id })
      .setAudience(GRANT_AUDIENCE)
      .setSubject(reader.sub)
      .setJti(randomUUID())
      .setIssuedAt()
      .setExpirationTime('30s')
      .sign(Buffer.from(reader.grant_key_hex, 'hex'));
    const thief = await kms.bus.connectAs('pillar-api');
    assert.equal((await thief.request(kmsRevealSecret, { grant, context, enc }, call())).value, PLAIN);
  });

  test("contains no KEK, keyring key or user's token in the clear", async () => {
    const files = (await readdir(copy, { recursive: true, withFileTypes: true })).filter((entry) =>
      entry.isFile(),
    );
    assert.ok(files.length >= 6, String(files.length));
    const secrets = [KEK_B64, Buffer.from(KEK_B64, 'base64').toString('hex'), ROOT_KEY.toString('base64')];
    secrets.push(ROOT_KEY.toString('hex'), kms.admin.token, kms.admin.token.split('_').slice(2).join('_'));
    for (const { parentPath, name } of files) {
      const text = await readFile(path.join(parentPath, name), 'latin1');
      for (const secret of secrets) assert.ok(!text.includes(secret), name);
    }
    // Unlike master tokens, workload identities are signed with a key that is stored encrypted.
    const version = (await read('keyring', 'identity', 'v000001.json')) as { sealed: { ct_b64: string } };
    assert.equal(Buffer.from(version.sealed.ct_b64, 'base64').length, 32 + 16);
  });

  test('decrypts nothing by itself, because the KMS needs the root key that encrypted it', async () => {
    const start = (overrides: Record<string, string | undefined>) =>
      kms.start({ KMS_STATE_DIR: copy, PILLARS_KEK_B64: undefined, ...overrides });
    await assert.rejects(start({ KMS_ROOT_KEY_B64: randomBytes(32).toString('base64') }), {
      code: 'misconfigured',
      message: /root key/u,
    });
    // With no root key at all, the KMS starts without keys. The grant is valid, but decrypts nothing.
    await using isolatedKms = await prepareKms();
    await isolatedKms.start({
      KMS_STATE_DIR: copy,
      PILLARS_KEK_B64: undefined,
      BOOTSTRAP_TOKEN_FILE: undefined,
    });
    const thief = await isolatedKms.bus.connectAs('pillar-api');
    const request = await kms.withAdminGrant(kmsRevealSecret, { context, enc });
    await assertRejectsWithCode(thief.request(kmsRevealSecret, request, call()), 'key_not_configured');
  });
});
