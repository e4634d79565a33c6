import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { readdir, readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  BOOTSTRAP_SUB,
  BRIDGE_AUDIENCE,
  deriveGrantKey,
  IDENTITY_ISSUER,
  kmsDecryptForMerger,
  kmsDeleteGrantKey,
  kmsIssueMasterToken,
  kmsJwks,
  kmsMac,
  kmsRegisterGrantKey,
  kmsRevokeIdentity,
  rootTarget,
} from '@colonnade/contracts';
import { createLocalJWKSet, decodeJwt, jwtVerify } from 'jose';
import {
  assertRejectsWithCode,
  call,
  makeApiToken,
  type PreparedKms,
  prepareKms,
  withGrant,
} from './support.ts';

let kms: PreparedKms;
let url: string;
let api: Bus;
let merger: Bus;

before(async () => {
  kms = await prepareKms();
  ({ url } = await kms.start());
  // Start a second replica on the same state, so the requests below may reach either one.
  await kms.start();
  api = await kms.bus.connectAs('pillar-api');
  merger = await kms.bus.connectAs('pillar-merger');
});
after(() => kms[Symbol.asyncDispose]());

const issue = async (master: string) =>
  api.request(
    kmsIssueMasterToken,
    await kms.withAdminGrant(kmsIssueMasterToken, { master, lifetime_s: 600 }),
    call(),
  );
const revoke = async (jti: string) =>
  api.request(kmsRevokeIdentity, await kms.withAdminGrant(kmsRevokeIdentity, { jti }), call());

/** Returns the result code of a merge with this token. An item that fails to decrypt still counts as `let in`. */
async function openWith(token: string, master = 'm1'): Promise<string> {
  const context = {
    tgt_type: rootTarget.tgtType,
    tgt_id: rootTarget.tgtId,
    pillarenv: rootTarget.pillarenv,
    name: 'x',
  };
  const request = { token, master, minion_id: 'web1', items: [{ context, enc: 'not sealed' }] };
  try {
    await merger.request(kmsDecryptForMerger, request, call());
    return 'let in';
  } catch (error) {
    return (error as { code: string }).code;
  }
}

async function putReader(rights: ('reveal' | 'admin')[], sub: string, expiresAtMs: number | null = null) {
  const reader = makeApiToken();
  const message = {
    token_id: reader.id,
    sub,
    rights,
    grant_key_hex: deriveGrantKey(reader.token).toString('hex'),
    expires_at_ms: expiresAtMs,
  };
  await api.request(kmsRegisterGrantKey, await kms.withAdminGrant(kmsRegisterGrantKey, message), call());
  return { ...reader, sub, message };
}

describe('master tokens', () => {
  test('carry what the bridge needs and verify with the published keys alone', async () => {
    const { token, jti, expires_at_ms } = await issue('m1');
    const overBus = await merger.request(kmsJwks, {}, call());
    const overHttp = await (await fetch(`${url}/.well-known/jwks.json`)).json();
    assert.deepEqual(JSON.parse(JSON.stringify({ keys: overBus.keys })), overHttp);
    assert.ok(!JSON.stringify(overHttp).includes('"d"'));
    const { payload, protectedHeader } = await jwtVerify(token, createLocalJWKSet(overHttp as never), {
      issuer: IDENTITY_ISSUER,
      audience: BRIDGE_AUDIENCE,
      algorithms: ['EdDSA'],
    });
    assert.equal(payload.sub, 'master:m1');
    assert.equal(payload.jti, jti);
    assert.equal((payload.exp ?? 0) * 1000, expires_at_ms);
    assert.equal((payload.exp ?? 0) - (payload.iat ?? 0), 600);
    assert.equal(protectedHeader.kid, overBus.keys[0]?.kid);
  });

  test("authorize their master's merges on every replica until they are revoked", async () => {
    const { token, jti } = await issue('m1');
    for (let i = 0; i < 10; i += 1) assert.equal(await openWith(token), 'let in');
    assert.equal(await openWith(token, 'm2'), 'unauthorized');
    await revoke(jti);
    for (let i = 0; i < 10; i += 1) assert.equal(await openWith(token), 'unauthorized');
    await revoke(jti);
    assert.equal(await openWith((await issue('m1')).token), 'let in');
    // A third replica that starts later also knows about the revocation.
    await using _third = await kms.start();
    for (let i = 0; i < 15; i += 1) assert.equal(await openWith(token), 'unauthorized');
  });

  test('can be issued or revoked only with an admin grant for that exact request', async () => {
    const issueMessage = { master: 'm1', lifetime_s: 600 };
    const request = async ({ grant }: { grant: string }) =>
      api.request(kmsIssueMasterToken, { grant, ...issueMessage }, call());
    const jti = randomUUID();
    const revokeRequest = await kms.withAdminGrant(kmsRevokeIdentity, { jti });
    await assertRejectsWithCode(
      request(await kms.withAdminGrant(kmsIssueMasterToken, { ...issueMessage, master: 'm2' })),
      'unauthorized',
    );
    await assertRejectsWithCode(request(revokeRequest), 'unauthorized');
    await assertRejectsWithCode(request({ grant: 'not a grant' }), 'unauthorized');
    const reader = await putReader(['reveal'], 'alice');
    await assertRejectsWithCode(
      request(await withGrant(reader, kmsIssueMasterToken, issueMessage)),
      'forbidden',
    );
    await assertRejectsWithCode(
      api.request(kmsRevokeIdentity, { ...revokeRequest, jti: randomUUID() }, call()),
      'unauthorized',
    );
    const failed = (await kms.readAuditRecords()).filter(
      (record) =>
        record.verb === 'master.issue' &&
        record.stage === 'ResponseComplete' &&
        record.responseStatus?.code !== 200,
    );
    assert.deepEqual(
      failed.slice(-4).map((record) => [record.user.username, record.responseStatus?.code]),
      [
        [BOOTSTRAP_SUB, 401],
        [BOOTSTRAP_SUB, 401],
        ['system:anonymous', 401],
        ['alice', 403],
      ],
    );
  });

  test('a change is audited before it is made', async () => {
    const { jti } = await issue('m7');
    await revoke(jti);
    const stages = (await kms.readAuditRecords())
      .filter((record) => record.objectRef?.name === jti)
      .map((record) => record.stage);
    assert.deepEqual(stages, ['RequestReceived', 'ResponseComplete']);
  });
});

describe('readers', () => {
  test('a registered reader can use its rights, and a deleted one cannot', async () => {
    const bob = await putReader(['admin'], 'bob');
    const request = { master: 'm3', lifetime_s: 60 };
    const use = async () =>
      api.request(kmsIssueMasterToken, await withGrant(bob, kmsIssueMasterToken, request), call());
    for (let i = 0; i < 4; i += 1) await use();
    const remove = async () =>
      api.request(
        kmsDeleteGrantKey,
        await kms.withAdminGrant(kmsDeleteGrantKey, { token_id: bob.id }),
        call(),
      );
    assert.equal((await remove()).deleted, true);
    assert.equal((await remove()).deleted, false);
    for (let i = 0; i < 4; i += 1) await assertRejectsWithCode(use(), 'unauthorized');
  });

  test('cannot be registered by a non-admin or taken over with another key', async () => {
    const carol = await putReader(['reveal'], 'carol');
    await api.request(
      kmsRegisterGrantKey,
      await kms.withAdminGrant(kmsRegisterGrantKey, carol.message),
      call(),
    );
    const stolen = { ...carol.message, grant_key_hex: randomBytes(32).toString('hex') };
    await assertRejectsWithCode(
      api.request(kmsRegisterGrantKey, await kms.withAdminGrant(kmsRegisterGrantKey, stolen), call()),
      'conflict',
    );
    const escalated = { ...carol.message, rights: ['admin' as const] };
    await assertRejectsWithCode(
      api.request(kmsRegisterGrantKey, await withGrant(carol, kmsRegisterGrantKey, escalated), call()),
      'forbidden',
    );
  });

  test('are not accessible to other users of the machine', async () => {
    const files = await readdir(kms.stateDir, { recursive: true, withFileTypes: true });
    assert.ok(files.length >= 6);
    for (const file of files) {
      const { mode } = await stat(path.join(file.parentPath, file.name));
      assert.equal(mode & 0o777, file.isDirectory() ? 0o700 : 0o600, file.name);
    }
  });
});

test('a deleted bootstrap token stays deleted after a restart, but a new one is registered', async () => {
  await using isolatedKms = await prepareKms();
  const second = makeApiToken();
  const file = path.join(isolatedKms.dir, 'second-token');
  await writeFile(file, second.token, { mode: 0o600 });
  const start = () => isolatedKms.start({ BOOTSTRAP_TOKEN_FILE: file });
  await using _first = await isolatedKms.start();
  const isolatedApi = await isolatedKms.bus.connectAs('pillar-api');
  const holder = { token: second.token, sub: BOOTSTRAP_SUB };
  const use = async () => {
    const request = await withGrant(holder, kmsIssueMasterToken, { master: 'm1', lifetime_s: 60 });
    return isolatedApi.request(kmsIssueMasterToken, request, call());
  };
  await assertRejectsWithCode(use(), 'unauthorized');
  await (await start())[Symbol.asyncDispose]();
  await use();
  const otherAdmin = {
    token_id: makeApiToken().id,
    sub: 'ann',
    rights: ['admin' as const],
    grant_key_hex: 'ab'.repeat(32),
    expires_at_ms: null,
  };
  await isolatedApi.request(
    kmsRegisterGrantKey,
    await withGrant(holder, kmsRegisterGrantKey, otherAdmin),
    call(),
  );
  const request = await withGrant(holder, kmsDeleteGrantKey, { token_id: second.id });
  assert.equal((await isolatedApi.request(kmsDeleteGrantKey, request, call())).deleted, true);
  await (await start())[Symbol.asyncDispose]();
  await assertRejectsWithCode(use(), 'unauthorized');
});

test('the bootstrap token is restored when no other admin is left', async () => {
  await using isolatedKms = await prepareKms();
  const first = await isolatedKms.start();
  const isolatedApi = await isolatedKms.bus.connectAs('pillar-api');
  await isolatedApi.request(
    kmsDeleteGrantKey,
    await isolatedKms.withAdminGrant(kmsDeleteGrantKey, { token_id: isolatedKms.admin.id }),
    call(),
  );
  const use = async () => {
    const request = { master: 'm1', lifetime_s: 60 };
    return isolatedApi.request(
      kmsIssueMasterToken,
      await isolatedKms.withAdminGrant(kmsIssueMasterToken, request),
      call(),
    );
  };
  await assertRejectsWithCode(use(), 'unauthorized');
  await first[Symbol.asyncDispose]();
  await isolatedKms.start();
  await use();
});

test('the fingerprint is the same on every replica and depends on the key', async () => {
  const requestMac = async (hex: string) => (await api.request(kmsMac, { sha256_hex: hex }, call())).mac_hex;
  const macs = new Set(await Promise.all(Array.from({ length: 10 }, () => requestMac('ab'.repeat(32)))));
  assert.equal(macs.size, 1);
  assert.ok(!macs.has(await requestMac('ac'.repeat(32))));
  const file = await readFile(path.join(kms.stateDir, 'mac-key.json'), 'utf8');
  assert.ok(!file.includes([...macs][0] as string));
});

test('a token includes its expiry and nothing secret', async () => {
  assert.deepEqual(Object.keys(decodeJwt((await issue('m1')).token)).sort(), [
    'aud',
    'exact_exp',
    'exp',
    'iat',
    'iss',
    'jti',
    'nbf',
    'sub',
  ]);
});
