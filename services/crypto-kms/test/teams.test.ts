// crypto-kms judges team roles by its own settings, whatever pillar-api has checked.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import {
  type DecryptContext,
  deriveGrantKey,
  encodeTree,
  type GrantedEndpoint,
  generateServiceEnrollmentId,
  kmsCreateEnrollment,
  kmsDecryptForWorkload,
  kmsDeleteGrantKey,
  kmsEnroll,
  kmsIssueMasterToken,
  kmsIssueTaskToken,
  kmsJwks,
  kmsRegisterGrantKey,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRevokeIdentity,
  kmsSeal,
  kmsVerifySuppliedCiphertext,
  type RequestWithoutGrant,
  type TeamRole,
  taskEnv,
  toColonnadeError,
  zEnc,
} from '@colonnade/contracts';
import { SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import type { z } from 'zod';
import { call, KEK_B64, makeApiToken, prepareKms, withGrant } from './support.ts';

const kms = await prepareKms();
after(() => kms[Symbol.asyncDispose]());
const SIGN_IN_FILE = path.join(kms.dir, 'sign-in.json');
await writeFile(SIGN_IN_FILE, JSON.stringify({ url: 'https://pillars.example', teams: SAMPLE_TEAMS }));
await kms.start({ SIGN_IN_FILE, KMS_ROOT_KEY_B64: KEK_B64 });
const api = await kms.bus.connectAs('pillar-api');

type Holder = { token: string; sub: string };
const admin = { token: kms.admin.token, sub: 'bootstrap-admin' };

/** Returns `ok`, or the code of the refusal. */
async function attempt<Req extends z.ZodType>(
  holder: Holder,
  endpoint: GrantedEndpoint<Req>,
  message: RequestWithoutGrant<Req>,
): Promise<string> {
  return await api.request(endpoint, await withGrant(holder, endpoint, message), call()).then(
    () => 'ok',
    (error) => toColonnadeError(error).code,
  );
}

async function register(
  team: string,
  roles: TeamRole['role'][],
  others: Partial<RequestWithoutGrant<typeof kmsRegisterGrantKey.request>> = {},
) {
  const { id, token } = makeApiToken();
  const key = { token_id: id, grant_key_hex: deriveGrantKey(token).toString('hex'), expires_at_ms: null };
  const team_roles = roles.map((role) => ({ role, team }));
  const message = { ...key, sub: team, rights: [], team_roles, ...others };
  assert.equal(await attempt(admin, kmsRegisterGrantKey, message), 'ok');
  return { id, token, sub: team };
}

const inMinion = (id: string, master = 'm1'): DecryptContext => ({
  tgt_type: 'minion',
  tgt_id: id,
  pillarenv: `minion_id:${id};master:${master}`,
  name: 'app:pw',
});
const BASE: DecryptContext = { tgt_type: 'root', tgt_id: 'root', pillarenv: 'base', name: 'pw' };

async function seal(context: DecryptContext) {
  const { items } = await api.request(kmsSeal, { items: [{ context, value: 'secret' }] }, call());
  assert.ok(items[0]?.ok, JSON.stringify(items));
  return encodeTree(zEnc, items[0].result);
}
const reveal = async (holder: Holder, context: DecryptContext, sealedIn = context) =>
  await attempt(holder, kmsRevealSecret, { context, enc: await seal(sealedIn) });
const enroll = (holder: Holder, service: string, sid: string = generateServiceEnrollmentId()) =>
  attempt(holder, kmsCreateEnrollment, { workload: { kind: 'service', service }, sid, lifetime_s: 60 });
const revoke = (holder: Holder, jti: string) => attempt(holder, kmsRevokeIdentity, { jti });

test("a team's secret-reader reveals its own minions' secrets, and no inherited or foreign ones", async () => {
  const web = await register('web', ['secret-reader']);
  assert.equal(await reveal(web, inMinion('web-1')), 'ok');
  for (const context of [inMinion('db-1'), inMinion('web-1', 'm2'), BASE])
    assert.equal(await reveal(web, context), 'forbidden', context.pillarenv);
  assert.equal(await reveal(web, { ...inMinion('db-1'), tgt_id: 'web-1' }, inMinion('db-1')), 'forbidden');
  const move = { from: inMinion('db-1'), to: inMinion('web-1'), enc: await seal(inMinion('db-1')) };
  assert.equal(await attempt(web, kmsResealMovedSecrets, { items: [move] }), 'forbidden');
});

test('an editor, or a role in a team that crypto-kms does not know, reveals nothing', async () => {
  assert.equal(await reveal(await register('web', ['editor']), inMinion('web-1')), 'forbidden');
  assert.equal(
    await reveal(await register('constructor', ['secret-reader']), inMinion('web-1')),
    'forbidden',
  );
});

test("no team role helps to get a task's identity", async () => {
  const issue = async (roles: TeamRole['role'][], others: Parameters<typeof register>[2]) =>
    await attempt(await register('web', roles, others), kmsIssueTaskToken, {
      task: 'task1',
      template: 'deploy',
    });
  assert.deepEqual(
    [
      await issue(['editor', 'secret-reader'], {}),
      await issue(['editor'], { rights: ['reveal'] }),
      await issue(['secret-reader'], { rights: ['task'] }),
      await issue(['editor'], { rights: ['task', 'reveal'] }),
    ],
    ['forbidden', 'forbidden', 'forbidden', 'ok'],
  );
  const secret = { tgt_type: 'task', tgt_id: 'task1', pillarenv: taskEnv('task1'), name: 'pw' } as const;
  assert.equal(await reveal(await register('web', ['secret-reader']), secret), 'ok');
});

test('a token with other rights has both, and `readers/` has only those', async () => {
  const reveal_scopes = [{ tgt_types: ['root' as const] }];
  const mixed = await register('web', ['secret-reader'], { rights: ['reveal'], reveal_scopes });
  const editor = await register('web', ['secret-reader'], { rights: ['task'] });
  const teamOnly = await register('web', ['secret-reader']);
  assert.deepEqual(
    [
      await reveal(mixed, BASE),
      await reveal(mixed, inMinion('web-1')),
      await reveal(mixed, inMinion('db-1')),
    ],
    ['ok', 'ok', 'forbidden'],
  );
  assert.equal(await reveal(editor, BASE), 'forbidden');
  const getPath = (id: string) => path.join(kms.stateDir, 'readers', `${id}.json`);
  assert.doesNotMatch(await readFile(getPath(editor.id), 'utf8'), /team_roles|reveal/u);
  await assert.rejects(readFile(getPath(teamOnly.id)), { code: 'ENOENT' });
  // An interrupted deletion leaves the team roles behind.
  await rm(getPath(mixed.id));
  assert.equal(await reveal(mixed, inMinion('web-1')), 'unauthorized');
});

test('a deleted team token leaves nothing behind, and a live one keeps its ID', async () => {
  const web = await register('web', ['secret-reader']);
  const other = { token_id: web.id, sub: 'x', grant_key_hex: '0'.repeat(64), expires_at_ms: null };
  assert.equal(await attempt(admin, kmsRegisterGrantKey, { ...other, rights: ['task'] }), 'conflict');
  assert.equal(await attempt(admin, kmsDeleteGrantKey, { token_id: web.id }), 'ok');
  assert.equal(await reveal(web, inMinion('web-1')), 'unauthorized');
  assert.ok(!(await readdir(path.join(kms.stateDir, 'team-roles'))).includes(`${web.id}.json`));
});

test("a team's editor enrolls and revokes only its own services", async () => {
  const web = await register('web', ['editor']);
  const ownSid = generateServiceEnrollmentId();
  const foreignSid = generateServiceEnrollmentId();
  assert.deepEqual(
    [await enroll(web, 'web-shop', ownSid), await enroll(web, 'db-cron')],
    ['ok', 'forbidden'],
  );
  assert.equal(await enroll(await register('web', ['secret-reader']), 'web-shop'), 'forbidden');
  assert.equal(await enroll(admin, 'db-cron', foreignSid), 'ok');
  // An enrollment outlives its one-time token.
  for (const sid of [ownSid, foreignSid]) await rm(path.join(kms.stateDir, 'enrolments', `${sid}.json`));
  assert.equal(await enroll(web, 'web-shop', foreignSid), 'conflict');
  assert.deepEqual(
    [await revoke(web, foreignSid), await revoke(web, randomUUID())],
    ['forbidden', 'forbidden'],
  );
  assert.deepEqual([await revoke(web, ownSid), await revoke(web, ownSid)], ['ok', 'ok']);
});

test("a team's editor cannot trust an issuer, or act for a master", async () => {
  const web = await register('web', ['editor']);
  const request = { sid: generateServiceEnrollmentId(), lifetime_s: 60 };
  const trust = { issuer: 'https://127.0.0.1', audience: 'colonnade', subject: 'shop' };
  const results = [
    await attempt(web, kmsCreateEnrollment, {
      ...request,
      workload: { kind: 'service', service: 'web-a' },
      trust,
    }),
    await attempt(web, kmsCreateEnrollment, { ...request, workload: { kind: 'master', master: 'web-a' } }),
    await attempt(web, kmsIssueMasterToken, { master: 'm1', lifetime_s: 3600 }),
  ];
  assert.deepEqual(results, ['forbidden', 'forbidden', 'forbidden']);
});

test("a team's editor cannot claim the ID of a master's token, and so cannot revoke it", async () => {
  const web = await register('web', ['editor']);
  const request = await withGrant(admin, kmsIssueMasterToken, { master: 'm1', lifetime_s: 3600 });
  const { jti } = await api.request(kmsIssueMasterToken, request, call());
  assert.deepEqual([await enroll(web, 'web-shop', jti), await revoke(web, jti)], ['forbidden', 'forbidden']);
});

test('an enrollment without an entry is judged by the service that its token names', async () => {
  const web = await register('web', ['editor']);
  const results = [];
  for (const [service, sid] of [
    ['web-old', randomUUID()],
    ['db-old', randomUUID()],
    ['db-lost', generateServiceEnrollmentId()],
  ] as const) {
    assert.equal(await enroll(admin, service, sid), 'ok');
    await rm(path.join(kms.stateDir, 'enrolled-services', `${sid}.json`));
    results.push(await enroll(web, 'web-shop', sid), await revoke(web, sid));
  }
  assert.deepEqual(results, ['forbidden', 'ok', 'forbidden', 'forbidden', 'conflict', 'forbidden']);
});

const inCollection = (id: string): DecryptContext => ({
  tgt_type: 'collection',
  tgt_id: id,
  pillarenv: `collection:${id};user:ann`,
  name: 'pw',
});
const give = (holder: Holder, service: string, ...collections: string[]) =>
  attempt(holder, kmsVerifySuppliedCiphertext, { service, collections });

async function createIdentity(creator: Holder, service: string) {
  const sid = generateServiceEnrollmentId();
  const message = { workload: { kind: 'service', service }, sid, lifetime_s: 60 } as const;
  const request = await withGrant(creator, kmsCreateEnrollment, message);
  const enrollment = await api.request(kmsCreateEnrollment, request, call());
  const { token } = await api.request(kmsEnroll, { token: enrollment.token }, call());
  const decrypt = async (context: DecryptContext) =>
    await api
      .request(kmsDecryptForWorkload, { token, items: [{ context, enc: await seal(context) }] }, call())
      .then(
        ({ items: [item] }) => (item?.ok ? item.result : item?.error.code),
        (error) => toColonnadeError(error).code,
      );
  return { sid, decrypt };
}

test("a service's token decrypts only its own scope and the collections that it was given", async () => {
  const { decrypt } = await createIdentity(admin, 'shop');
  assert.equal(await decrypt(inCollection('web-shop')), 'kms_refused');
  assert.equal(await give(await register('web', ['editor']), 'shop', 'db'), 'forbidden');
  const limited = await register('web', ['editor'], {
    rights: ['reveal'],
    reveal_scopes: [{ name_prefixes: ['pw'] }],
  });
  assert.equal(await give(limited, 'shop', 'db'), 'forbidden');
  assert.deepEqual([await give(admin, 'shop', 'web-shop'), await give(admin, 'other', 'db')], ['ok', 'ok']);
  for (const context of [inCollection('web-shop'), inMinion('shop', '_services')])
    assert.equal(await decrypt(context), 'secret', context.pillarenv);
  for (const context of [inCollection('db'), BASE, inMinion('other', '_services'), inMinion('shop')])
    assert.equal(await decrypt(context), 'kms_refused', context.pillarenv);
});

test("a service's key decrypts nothing unless its creator could reveal secrets", async () => {
  assert.equal(await give(admin, 'web-cart', 'web'), 'ok');
  const editors = await createIdentity(await register('web', ['editor']), 'web-cart');
  const readers = await createIdentity(await register('web', ['editor', 'secret-reader']), 'web-cart');
  assert.equal(await editors.decrypt(inCollection('web')), 'forbidden');
  assert.equal(await readers.decrypt(inCollection('web')), 'secret');
  const listReading = async () =>
    (await api.request(kmsJwks, { sids: [editors.sid, readers.sid, '../x'] }, call())).reading_keys?.map(
      ({ sid, creator }) => [sid, creator],
    );
  assert.deepEqual(await listReading(), [[readers.sid, 'web']]);
  assert.equal(await revoke(admin, readers.sid), 'ok');
  assert.deepEqual(await listReading(), []);
  assert.equal(await readers.decrypt(inCollection('web')), 'unauthorized');
});

test("a trusted platform's hosts read with the rights of the admin who trusted it", async () => {
  const sid = randomUUID();
  const trust = { issuer: 'https://127.0.0.1', audience: 'colonnade', subject: 'shop' };
  const workload = { kind: 'service', service: 'shop' } as const;
  assert.equal(await attempt(admin, kmsCreateEnrollment, { workload, sid, lifetime_s: 60, trust }), 'ok');
  assert.partialDeepStrictEqual(await api.request(kmsJwks, { sids: [sid] }, call()), {
    reading_keys: [{ sid, service: 'shop', creator: admin.sub, rights: { everywhere: true } }],
  });
});
