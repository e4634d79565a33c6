import assert from 'node:assert/strict';
import { createHmac, createSecretKey, randomBytes, randomUUID, sign as signBytes } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import {
  BRIDGE_AUDIENCE,
  type ColonnadeError,
  deriveGrantKey,
  GRANT_ACTIONS,
  GRANT_AUDIENCE,
  IDENTITY_ISSUER,
  MASTER_TOKEN_TYP,
  type Workload,
} from '@colonnade/contracts';
import { createFolderState, openKeyring, toRootKey } from '@colonnade/keyring';
import { arbitraryJson, assertMutantsRefused, getFuzzOptions } from '@colonnade/test-support/fuzz';
import { fc } from '@colonnade/test-support/property';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { openTokenRegistry } from '../src/api-tokens.ts';
import { createGrantVerifier, type GrantVerifier } from '../src/grants.ts';
import { createMasterTokenService, type IdentityKeys, loadIdentityKeys } from '../src/master-tokens.ts';
import {
  openFolderUsedGrantTracker,
  openRevocationStore,
  type RevocationStore,
} from '../src/spent-tokens.ts';
import { createSigningKeyProvider } from '../src/workloads/signing-keys.ts';
import { createWorkloadTokenService, openPendingEnrollmentStore } from '../src/workloads/tokens.ts';
import { makeApiToken } from './support.ts';

const nowS = () => 1_800_000_000;
let dir: TempDir;
let identity: IdentityKeys;
let revocations: RevocationStore;
before(async () => {
  dir = await tempDir('fuzz');
  identity = await loadIdentityKeys(createFolderState(dir.path));
  revocations = await openRevocationStore(createFolderState(dir.path), nowS);
});
after(() => dir[Symbol.asyncDispose]());

const base64 = (text: string) => Buffer.from(text).toString('base64url');
const signByHand = (header: object, payload: string, sign: (data: Buffer) => Uint8Array) => {
  const head = `${base64(JSON.stringify(header))}.${base64(payload)}`;
  return `${head}.${Buffer.from(sign(Buffer.from(head))).toString('base64url')}`;
};

/** Generates claim sets with one claim changed or duplicated, as both JSON text and parsed values. */
function changedClaims(claims: Readonly<Record<string, unknown>>) {
  const name = fc.constantFrom(...Object.keys(claims), 'extra', '__proto__', 'constructor');
  const near = fc.constantFrom<unknown>(
    ...Object.values(claims).flatMap((value) => [
      value,
      [value],
      String(value),
      `${String(value)} `,
      { value },
    ]),
  );
  return fc.tuple(name, fc.oneof(arbitraryJson(), near), fc.boolean()).map(([field, value, isTwice]) => {
    const member = `${JSON.stringify(field)}:${JSON.stringify(value)}`;
    const { [field]: _, ...rest } = claims;
    const text = `${JSON.stringify(isTwice ? claims : rest).slice(0, -1)},${member}}`;
    return { text, says: JSON.parse(text) as Record<string, unknown> };
  });
}

describe('master tokens', () => {
  test('refuses mutated tokens', async () => {
    const tokens = createMasterTokenService(identity, revocations, nowS, () => assert.fail());
    const genuine = await Promise.all(
      ['m1', 'm1', 'm2'].map(async (master) => (await tokens.issue(master, 60)).token),
    );
    for (const token of genuine.slice(0, 2)) await tokens.verify(token, 'm1');
    await assertMutantsRefused(genuine, (token) => tokens.verify(token, 'm1'));
    await assert.rejects(tokens.verify(genuine[2] as string, 'm1'), { code: 'unauthorized' });
  });

  test('accepts a signed token with arbitrary claims only for the master it names', async () => {
    const times = { iat: nowS(), nbf: nowS(), exp: nowS() + 60 };
    const claims = {
      iss: IDENTITY_ISSUER,
      sub: 'master:m1',
      aud: BRIDGE_AUDIENCE,
      jti: randomUUID(),
      ...times,
    };
    const header = { alg: 'EdDSA', typ: MASTER_TOKEN_TYP, kid: identity.active.kid };
    const sign = (data: Buffer) => signBytes(null, data, identity.active.privateKey);
    await fc.assert(
      fc.property(changedClaims(claims), async ({ text, says }) => {
        const tokens = createMasterTokenService(identity, revocations, nowS, () => assert.fail());
        const token = signByHand(header, text, sign);
        const outcome = await tokens.verify(token, 'm1').catch((error: ColonnadeError) => error);
        if (outcome instanceof Error)
          return assert.equal(outcome.code, 'unauthorized', `${text}: ${outcome.message}`);
        assert.deepEqual(
          [says.iss, says.sub, [says.aud].flat().includes(BRIDGE_AUDIENCE)],
          [claims.iss, claims.sub, true],
        );
        assert.equal(outcome.jti, says.jti);
      }),
      getFuzzOptions(1500),
    );
  });
});

describe('grants for every action', () => {
  const RESOURCE = 'root:root:base:db';
  const api = makeApiToken();
  const key = deriveGrantKey(api.token);
  let grants: GrantVerifier;
  before(async () => {
    const tokenRegistry = await openTokenRegistry(createFolderState(dir.path));
    await tokenRegistry.put({
      token_id: api.id,
      sub: 'alice',
      rights: ['reveal', 'admin', 'task'],
      grant_key_hex: key.toString('hex'),
      expires_at_ms: null,
      origin: 'api',
    });
    grants = createGrantVerifier(tokenRegistry, openFolderUsedGrantTracker(dir.path), nowS);
  });
  const buildClaims = (act: string) => {
    const purpose = { aud: GRANT_AUDIENCE, sub: 'alice', act, res: RESOURCE, jti: randomUUID() };
    return { ...purpose, iat: nowS(), exp: nowS() + 30 };
  };
  const sign = (payload: string) =>
    signByHand({ alg: 'HS256', kid: api.id }, payload, (data) =>
      createHmac('sha256', key).update(data).digest(),
    );
  const use = async (grant: string, act: (typeof GRANT_ACTIONS)[number]) => {
    const { refusal } = await grants.use(grant, act, RESOURCE, []);
    if (refusal !== undefined) throw refusal;
  };

  for (const act of GRANT_ACTIONS)
    test(`mutated grants for ${act} are refused, and neither they nor other actions use up the original`, async () => {
      const validGrant = sign(JSON.stringify(buildClaims(act)));
      const others = GRANT_ACTIONS.filter((otherAct) => otherAct !== act);
      const genuine = [
        validGrant,
        ...others.slice(0, 2).map((otherAct) => sign(JSON.stringify(buildClaims(otherAct)))),
      ];
      await assertMutantsRefused(genuine, (grant) => use(grant, act), 400);
      for (const other of others) await assert.rejects(use(validGrant, other), { code: 'unauthorized' });
      await use(validGrant, act);
      await assert.rejects(use(validGrant, act), { code: 'unauthorized' });
    });

  test('accepts a signed grant with arbitrary claims only for what it names', async () => {
    const { act, sub, aud } = buildClaims('reveal');
    await fc.assert(
      fc.property(changedClaims(buildClaims('reveal')), fc.uuid(), async ({ text, says }, jti) => {
        // Give each grant a unique ID, unless the ID is the claim that was changed.
        const isUuid = typeof says.jti === 'string' && says.jti.length === jti.length;
        const payload = isUuid ? text.replaceAll(String(says.jti), jti) : text;
        const { refusal } = await grants.use(sign(payload), 'reveal', RESOURCE, []);
        if (refusal !== undefined)
          return assert.equal(refusal.code, 'unauthorized', `${text}: ${refusal.message}`);
        assert.deepEqual([says.act, says.sub, says.aud, says.res], [act, sub, aud, RESOURCE]);
      }),
      getFuzzOptions(1500),
    );
  });
});

describe('workload identities', () => {
  test('refuses mutated tokens of every kind and both algorithms', async () => {
    const root = toRootKey(createSecretKey(randomBytes(32)));
    const keyring = await openKeyring({
      state: createFolderState(dir.path),
      name: 'identity',
      root,
      prepublishMs: 0,
    });
    const issuer = 'https://colonnade.example';
    const now = () => Math.floor(Date.now() / 1000);
    const tokens = createWorkloadTokenService({
      keys: createSigningKeyProvider(keyring),
      issuer,
      revocations,
      nowS: now,
    });
    const workloads: Workload[] = [
      { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' },
      { kind: 'minion', master: 'm1', minion: 'web-1' },
      { kind: 'master', master: 'm1' },
      { kind: 'service', service: 'shop' },
    ];
    const genuine: string[] = [];
    for (const workload of workloads)
      for (const algorithm of ['EdDSA', 'ES256'] as const)
        genuine.push((await tokens.issue(workload, { algorithm, sid: randomUUID() })).token);
    for (const token of genuine) await tokens.verify(token);
    const foreign = (await tokens.issue(workloads[2] as Workload, { audience: 'kubernetes' })).token;
    await assertMutantsRefused([...genuine, foreign], async (token) => {
      const { sub } = await tokens.verify(token);
      assert.fail(`it was taken for ${sub}`);
    });
    await assert.rejects(tokens.verify(foreign), { code: 'unauthorized' });
  });
});

describe('one-time tokens', () => {
  test('refuses mutated tokens without using up the original, which works once', async () => {
    const enrollments = await openPendingEnrollmentStore(createFolderState(dir.path), Date.now);
    const workloads: Workload[] = [
      { kind: 'master', master: 'm1' },
      { kind: 'service', service: 'shop' },
    ];
    const genuine: string[] = [];
    for (const workload of workloads)
      genuine.push((await enrollments.create(workload, randomUUID(), 600)).token);
    await assertMutantsRefused(genuine, (token) => enrollments.use(token));
    for (const [i, token] of genuine.entries()) {
      assert.deepEqual((await enrollments.use(token)).workload, workloads[i]);
      await assert.rejects(enrollments.use(token), { code: 'unauthorized' });
    }
  });
});
