// Tests sign-in on real services, with an issuer whose responses each test controls. test/console uses real issuers.
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, describe, test } from 'node:test';
import { createBusRoute } from '@colonnade/bus';
import {
  AUDIT_STREAM,
  BOOTSTRAP_SUB,
  kmsDeleteGrantKey,
  kmsRegisterGrantKey,
  kmsSignIn,
  kmsTradeTokenForSignIn,
  LIMITS,
  startCall,
} from '@colonnade/contracts';
import { type ApiClientResponse, createApiClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import {
  assertProblem,
  readAuditRecords,
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { JWTPayload } from 'jose';
import { createGrantSigner } from '../src/auth/authenticate.ts';
import { sweepSignIns } from '../src/identity/sign-ins.ts';

const PUBLIC_URL = 'https://pillars.example';
const VERIFIER = randomBytes(32).toString('base64url');
const NONCE = hash('sha256', VERIFIER, 'base64url');
const GITLAB = { project_id: '42', ref: 'main', ref_protected: 'true' };
const GITHUB = { repository_id: '7', ref: 'refs/heads/main' };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const dir = resources.use(await tempDir('sign-in')).path;
const issuer = resources.use(await startOidcIssuer('colonnade'));
const platform = resources.use(await startOidcIssuer(PUBLIC_URL));
const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
const AUDIT_POLICY_FILE = path.join(dir, 'policy.yaml');
const people = {
  issuer: issuer.url,
  client_id: 'colonnade',
  name_claim: 'email',
  roles: [
    { group: 'admins', role: 'admin' },
    { group: 'staff', role: 'viewer' },
    { group: 'app', role: 'secret-reader', name_prefixes: ['app_'] },
  ],
};
const ci = [
  { name: 'gitlab', issuer: platform.url, claims: GITLAB, roles: [{ role: 'secret-reader' }] },
  { name: 'github', issuer: platform.url, claims: GITHUB, roles: [] },
];
await writeFile(SIGN_IN_FILE, JSON.stringify({ url: PUBLIC_URL, max_token_days: 90, people, ci }));
await writeFile(
  AUDIT_POLICY_FILE,
  'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: RequestResponse}]\n',
);
const env = { SIGN_IN_FILE, AUDIT_POLICY_FILE };
const world = resources.use(
  await startApiWorld({ env: { ...env, DENIALS_PER_MINUTE: '1000' }, kmsEnv: env }),
);
const apiBus = await world.bus.connectAs('pillar-api');

type Token = { id: string; token: string; sub: string; created_at: string; expires_at: string };
const createClient = (token: string) => createApiClient(world.api.url, token);
const post = (url: string, body: object, token = '') => sendPlain(createClient(token), 'POST', url, body);
const expectCreated = (response: ApiClientResponse) => {
  assert.equal(response.status, 201, JSON.stringify(toPlainBody(response)));
  return toPlainBody(response) as Token;
};
const signIdToken = (name: string, groups: string[], claims: JWTPayload = {}) =>
  issuer.sign({
    sub: `id-of-${name}`,
    email: name,
    email_verified: true,
    groups,
    nonce: NONCE,
    jti: randomUUID(),
    ...claims,
  });
const redeem = (idToken: string, redirect = `${PUBLIC_URL}/console/`) =>
  post('/sign-in', { callback_url: `${redirect}?code=${idToken}`, verifier: VERIFIER });
const signInPerson = async (name: string, group: string) =>
  expectCreated(await redeem(await signIdToken(name, [group])));
const signInJob = async (rule: string, claims: JWTPayload) =>
  post('/sign-in', { ci: rule, token: await platform.sign({ sub: 'pipeline', ...claims }) });
const fetchStatus = async (token: string) => (await createClient(token).send('GET', '/whoami')).status;
const getLifetimeS = ({ created_at, expires_at }: Token) =>
  (Date.parse(expires_at) - Date.parse(created_at)) / 1000;
const createSecret = async (name: string) =>
  toPlainBody(
    await post('/pillars', { tgt_type: 'root', name, value: 'hidden', is_secret: true }, world.adminToken),
  ).pid;
const APP_SECRET = await createSecret('app_key');
const DB_SECRET = await createSecret('db_key');
const reveal = (token: string, pid = DB_SECRET) => createClient(token).send('POST', `/pillars/${pid}/reveal`);
const createKeyFields = () => ({ token_id: randomBytes(16).toString('hex'), grant_key_hex: '0'.repeat(64) });
const createSigner = ({ token, id, sub }: Pick<Token, 'token' | 'id' | 'sub'>) =>
  createGrantSigner({ token, tokenId: id, sub });

describe('a person', () => {
  test('can reveal what their roles allow, and every audit record identifies them', async () => {
    const ann = await signInPerson('ann@example.com', 'app');
    assert.deepEqual([ann.sub, getLifetimeS(ann)], ['ann@example.com', 8 * 3600]);
    const identity = { kind: 'person', issuer: issuer.url, subject: 'id-of-ann@example.com' };
    assert.deepEqual(toPlainBody(await createClient(ann.token).send('GET', '/whoami')).identity, identity);
    const revealed = await reveal(ann.token, APP_SECRET);
    assert.equal(toPlainBody(revealed).value, 'hidden');
    assertProblem(await reveal(ann.token), 403, 'forbidden');
    const record = (await readAuditRecords(world.bus)).findLast(
      ({ auditID }) => auditID === revealed.headers.get('audit-id'),
    );
    assert.equal(record?.annotations?.['colonnade/identity-subject'], identity.subject);
    const log = (await readStream(world.bus, AUDIT_STREAM)).map(({ data }) => String(data)).join();
    assert.match(log, /callback_url/u);
    for (const hidden of [ann.token, VERIFIER, 'eyJ']) assert.ok(!log.includes(hidden), hidden);
  });

  test('is refused with a wrong nonce, audience, signature, age or name, or without a role', async () => {
    const cases: [JWTPayload, RegExp][] = [
      [{ nonce: 'another' }, /nonce/u],
      [{ aud: 'another' }, /aud/u],
      [{ aud: ['colonnade', 'another'], azp: 'another' }, /azp/u],
      [{ iat: Math.floor(Date.now() / 1000) - 700 }, /older than 10 minutes/u],
      [{ email_verified: false }, /not verified/u],
      [{ email: 'token/ann' }, /reserved/u],
      [{ email: 'ci/gitlab' }, /reserved/u],
    ];
    for (const [claims, pattern] of cases) {
      const response = await redeem(await signIdToken('eve', ['admins'], claims));
      assertProblem(response, 401, 'unauthorized');
      assert.match(String(toPlainBody(response).detail), pattern);
    }
    const [header, payload] = (await signIdToken('eve', ['admins'])).split('.');
    const [, , signature] = (await signIdToken('eve', ['staff'])).split('.');
    assert.match(
      String(toPlainBody(await redeem(`${header}.${payload}.${signature}`)).detail),
      /signature is invalid/u,
    );
  });

  test('without a role sees the groups that were sent, and the log has them with the subject', async () => {
    const groups = Array.from({ length: 30 }, (_, i) => `/guests-${i}`);
    const response = await redeem(await signIdToken('eve', groups));
    assertProblem(response, 403, 'forbidden');
    assert.match(String(toPlainBody(response).detail), /sent \["\/guests-0",.*\] and 10 more$/u);
    const readLog = () => readFile(path.join(world.dir, 'pillar-api-1.log'), 'utf8');
    await waitFor('the log line', async () => /guests-0.*\n/u.test(await readLog()));
    const line = JSON.parse(
      (await readLog()).split('\n').find((candidate) => candidate.includes('guests-0')) ?? '',
    );
    assert.deepEqual(
      [line.requestId, line.subject, line.groups, line.groupCount],
      [response.headers.get('audit-id'), 'id-of-eve', groups.slice(0, 20), 30],
    );
    assert.match(line.why, /has a role/u);
    assert.doesNotMatch(await readLog(), /eyJ/u);
  });

  test('can have a token with several audiences, if it was issued to this client', async () => {
    const aud = ['colonnade', 'project'];
    expectCreated(await redeem(await signIdToken('fay', ['staff'], { aud, azp: 'colonnade' })));
    const proof = await signIdToken('fay', ['staff'], { aud, azp: 'project' });
    const pendingReply = apiBus.request(
      kmsSignIn,
      { proof, rule: null, ...createKeyFields() },
      startCall(5000),
    );
    await assert.rejects(pendingReply, /other audiences/u);
  });

  test('gets missing claims from UserInfo, but only their own', async () => {
    const gilInfo = { sub: 'id-of-gil', email: 'gil', email_verified: true, groups: ['admins'] };
    const signInWithUserInfo = async (userInfo: object, claims: JWTPayload) => {
      issuer.userInfo = userInfo;
      return await redeem(await signIdToken('gil', ['staff'], claims));
    };
    assert.equal(issuer.requestCounts.get('/userinfo'), undefined, 'complete ID tokens needed no request');
    const admin = expectCreated(await signInWithUserInfo(gilInfo, { groups: undefined }));
    assert.equal(toPlainBody(await reveal(admin.token)).value, 'hidden');
    const viewer = toPlainBody(
      await signInWithUserInfo(gilInfo, { email: 'boss', email_verified: undefined }),
    );
    assert.deepEqual([viewer.sub, viewer.roles], ['gil', ['viewer']]);

    const refusedCases: [object, JWTPayload, number, RegExp][] = [
      [
        { ...gilInfo, sub: 'id-of-boss' },
        { groups: undefined },
        401,
        /"sub" from the UserInfo endpoint differs/u,
      ],
      [gilInfo, { groups: undefined, email_verified: false }, 401, /not verified/u],
      [{ ...gilInfo, email_verified: undefined }, { email: undefined }, 401, /not verified/u],
      [{ sub: gilInfo.sub }, { groups: undefined }, 403, /sent no claim "groups"/u],
      [{ sub: gilInfo.sub }, { email: undefined }, 401, /sent no claim "email": check "scopes"/u],
      [{}, { groups: undefined }, 503, /UserInfo endpoint failed/u],
    ];
    for (const [userInfo, claims, status, pattern] of refusedCases) {
      const response = await signInWithUserInfo(userInfo, claims);
      assert.match(String(toPlainBody(response).detail), pattern);
      assert.equal(response.status, status);
    }
    issuer.userInfo = { ...gilInfo, sub: 'id-of-boss' };
    const proof = await signIdToken('gil', [], { groups: undefined });
    const message = { proof, rule: null, ...createKeyFields(), access_token: 'of-boss' };
    await assert.rejects(apiBus.request(kmsSignIn, message, startCall(5000)), /differs/u);
  });

  test("sees the issuer's explanation on one line, and so does the log", async () => {
    const query = new URLSearchParams({
      error: 'invalid_client',
      error_description: 'No such\r\nscope\u001b',
    });
    const response = await post('/sign-in', {
      callback_url: `${PUBLIC_URL}/console/?${query}`,
      verifier: VERIFIER,
    });
    assertProblem(response, 401, 'unauthorized');
    assert.match(String(toPlainBody(response).detail), /check "scopes".*The issuer says: No such scope\?$/u);
    const log = path.join(world.dir, 'pillar-api-1.log');
    await waitFor('the log line', async () => (await readFile(log, 'utf8')).includes('No such scope?'));
  });

  test('is redirected only to the console or the CLI, and has no device flow unless it is configured', async () => {
    const idToken = await signIdToken('eve', ['staff']);
    for (const redirect of [
      'https://other.example/console/',
      `${PUBLIC_URL}/docs`,
      'http://127.0.0.1:1@a.example/callback',
    ]) {
      assertProblem(await redeem(idToken, redirect), 422, 'unprocessable', 'callback_url');
      const query = new URLSearchParams({ redirect_uri: redirect, state: 's', code_challenge: NONCE });
      assertProblem(
        await createClient('').send('GET', `/sign-in?${query}`),
        422,
        'unprocessable',
        'redirect_uri',
      );
    }
    assertProblem(await post('/sign-in/device', { code_challenge: NONCE }), 409, 'conflict');
    assert.deepEqual(toPlainBody(await createClient('').send('GET', '/sign-in')).methods, ['browser', 'ci']);
  });

  test('can sign out without any permission, and the ID token never works again', async () => {
    const idToken = await signIdToken('bob', ['staff']);
    const bob = expectCreated(await redeem(idToken));
    assert.match(String(toPlainBody(await redeem(idToken)).detail), /used already/u);
    const other = await signInPerson('bob', 'staff');
    const foreignSignOut = await createSigner(bob)(kmsDeleteGrantKey, { token_id: other.id });
    await assert.rejects(apiBus.request(kmsDeleteGrantKey, foreignSignOut, startCall(5000)), {
      code: 'forbidden',
    });
    assert.equal((await createClient(bob.token).send('DELETE', '/sign-in')).status, 204);
    assert.deepEqual([await fetchStatus(bob.token), await fetchStatus(other.token)], [401, 200]);
    await using store = await openSqliteStore({ path: world.storePath });
    await sweepSignIns(store, { trustedNowMs: Date.now });
    assert.equal(await store.getToken(bob.id), undefined);
    assert.match(String(toPlainBody(await redeem(idToken)).detail), /used already/u);
  });

  test('loses all sign-ins when revoked, including in crypto-kms', async () => {
    const first = await signInPerson('cy', 'admins');
    const second = await signInPerson('cy', 'admins');
    const other = await signInPerson('di', 'staff');
    expectCreated(await post('/revocations', { sub: 'cy' }, first.token));
    assert.deepEqual(
      await Promise.all([first, second, other].map(({ token }) => fetchStatus(token))),
      [401, 401, 200],
    );
    const lateRequest = await createSigner(second)(kmsDeleteGrantKey, { token_id: other.id });
    await assert.rejects(apiBus.request(kmsDeleteGrantKey, lateRequest, startCall(5000)), {
      code: 'unauthorized',
    });
  });

  test('loses only the sign-in that an admin deletes, including in crypto-kms', async () => {
    const deleted = await signInPerson('hal', 'admins');
    const kept = await signInPerson('hal', 'admins');
    await world.admin.call('DELETE', `/tokens/${deleted.id}`);
    assert.deepEqual([await fetchStatus(deleted.token), await fetchStatus(kept.token)], [401, 200]);
    const lateRequest = await createSigner(deleted)(kmsDeleteGrantKey, { token_id: kept.id });
    await assert.rejects(apiBus.request(kmsDeleteGrantKey, lateRequest, startCall(5000)), {
      code: 'unauthorized',
    });
  });

  test('cannot delete the last admin API token, and is recorded as the creator of every token derived from theirs', async () => {
    const admin = await signInPerson('ed', 'admins');
    assertProblem(
      await createClient(admin.token).send('DELETE', `/tokens/${world.adminToken.split('_')[1]}`),
      409,
      'conflict',
    );
    const child = expectCreated(await post('/tokens', { sub: 'token/child', roles: ['admin'] }, admin.token));
    const grandchild = expectCreated(
      await post('/tokens', { sub: 'token/next', roles: ['viewer'] }, child.token),
    );
    const { identity, made_by } = toPlainBody(await createClient(grandchild.token).send('GET', '/whoami'));
    assert.deepEqual(
      [identity, made_by],
      [undefined, { kind: 'person', issuer: issuer.url, subject: 'id-of-ed' }],
    );
    assert.equal((await createClient(admin.token).send('DELETE', `/tokens/${child.id}`)).status, 204);
  });
});

describe('a job', () => {
  test('signs in under its rule and can reuse the token, but not from another branch or project', async () => {
    const token = await platform.sign({ sub: 'pipeline', ...GITLAB, ref_protected: true });
    expectCreated(await post('/sign-in', { ci: 'gitlab', token }));
    const secondSignIn = expectCreated(await post('/sign-in', { ci: 'gitlab', token }));
    assert.deepEqual(
      [secondSignIn.sub, getLifetimeS(secondSignIn), toPlainBody(await reveal(secondSignIn.token)).value],
      ['ci/gitlab', 900, 'hidden'],
    );
    for (const change of [
      { ref: 'feature' },
      { project_id: '43' },
      { project_id: ['42'] },
      { aud: 'colonnade' },
      { exp: 1 },
    ])
      assertProblem(await signInJob('gitlab', { ...GITLAB, ...change }), 401, 'unauthorized');
    for (const change of [{ ref: 'refs/pull/1/merge' }, { repository_id: '8' }])
      assertProblem(await signInJob('github', { ...GITHUB, ...change }), 401, 'unauthorized');
    assertProblem(await signInJob('unknown', GITLAB), 409, 'conflict');
  });

  test('without a role can only call whoami and sign out', async () => {
    const client = createClient(expectCreated(await signInJob('github', GITHUB)).token);
    const { identity, permissions } = toPlainBody(await client.send('GET', '/whoami'));
    assert.deepEqual(
      [identity, permissions],
      [{ kind: 'ci', issuer: platform.url, subject: 'pipeline' }, ['self:read']],
    );
    assertProblem(await client.send('GET', '/collections'), 403, 'forbidden');
    assert.equal((await client.send('DELETE', '/sign-in')).status, 204);
  });
});

test('both services enforce the prefix and maximum lifetime of new API tokens', async () => {
  const create = (body: object) =>
    post('/tokens', { sub: 'token/bot', roles: ['secret-reader'], ...body }, world.adminToken);
  assert.equal(getLifetimeS(expectCreated(await create({}))), 90 * 86_400);
  assertProblem(await create({ expires_in_s: 90 * 86_400 + 1 }), 422, 'unprocessable', 'expires_in_s');
  assertProblem(await create({ sub: 'ann@example.com' }), 422, 'unprocessable', 'sub');
  const signGrant = createSigner({
    token: world.adminToken,
    id: world.adminToken.split('_')[1] ?? '',
    sub: BOOTSTRAP_SUB,
  });
  const reader = {
    ...createKeyFields(),
    sub: 'token/bot',
    rights: ['reveal' as const],
    expires_at_ms: Date.now() + 60_000,
  };
  for (const change of [
    { sub: 'ann' },
    { expires_at_ms: null },
    { expires_at_ms: Date.now() + 91 * 86_400_000 },
  ]) {
    const request = await signGrant(kmsRegisterGrantKey, { ...reader, ...change });
    await assert.rejects(apiBus.request(kmsRegisterGrantKey, request, startCall(5000)), {
      code: 'unprocessable',
    });
  }
});

test('pillar-api cannot register a sign-in with only its nkey', async () => {
  const list = () => readdir(path.join(world.dir, 'kms', 'sign-ins'));
  const before = await list();
  const proofs = [
    { proof: 'a.b.c', rule: null },
    {
      proof: await platform.sign(
        { sub: 'eve', groups: ['admins'], aud: 'colonnade' },
        { issuer: issuer.url },
      ),
      rule: null,
    },
    // A valid ID token, under an id that would let it work twice.
    { proof: await signIdToken('eve', ['admins']), rule: null },
    { proof: await platform.sign({ sub: 'pipeline', ...GITHUB }), rule: 'gitlab' },
  ];
  for (const proof of proofs)
    await assert.rejects(apiBus.request(kmsSignIn, { ...proof, ...createKeyFields() }, startCall(5000)), {
      code: 'unauthorized',
    });
  assert.deepEqual(await list(), before);
});

describe("the console's cookie", () => {
  const page = { 'colonnade-console': world.api.url, origin: world.api.url };
  const send = (method: string, url: string, headers: Record<string, string>) =>
    fetch(world.api.url + url, { method, headers });
  const trade = (token: string, originHeaders = page) =>
    send('POST', '/console/cookie', { ...originHeaders, authorization: `Bearer ${token}` });
  const fetchCookie = async (token: string) =>
    (await trade(token)).headers.get('set-cookie')?.split(';')[0] ?? '';
  const revealWith = async (headers: Record<string, string>) =>
    (await send('POST', `/pillars/${DB_SECRET}/reveal`, headers)).status;

  test('holds a short sign-in that is not in the store and ends with its token in both services', async () => {
    const pasted = await world.createToken(['secret-reader'], 'token/pasted');
    const cookie = await fetchCookie(pasted.token);
    const token = cookie.split('=')[1] ?? '';
    const traded = { token, id: token.split('_')[1] ?? '', sub: 'token/pasted' };
    assert.notEqual(traded.id, pasted.id);
    assert.equal(await revealWith({ ...page, cookie }), 200);
    assert.ok(!JSON.stringify(toPlainBody(await world.admin.send('GET', '/tokens'))).includes(traded.id));
    for (const file of [world.storePath, `${world.storePath}-wal`])
      assert.ok(!(await readFile(file)).includes(token));
    const prolong = async () =>
      apiBus.request(
        kmsTradeTokenForSignIn,
        await createSigner(traded)(kmsTradeTokenForSignIn, createKeyFields()),
        startCall(5000),
      );
    await assert.rejects(prolong(), { code: 'forbidden' });
    await world.admin.call('DELETE', `/tokens/${pasted.id}`);
    assert.equal(await revealWith({ ...page, cookie }), 401);
    await assert.rejects(prolong(), { code: 'unauthorized' });
  });

  test('is accepted only with our header and a matching origin, and never if it holds an API token', async () => {
    const cookie = await fetchCookie(world.adminToken);
    const otherOrigin = 'https://other.example';
    const refusedHeaders = [
      { origin: page.origin, cookie },
      { 'colonnade-console': page.origin, cookie },
      { ...page, origin: otherOrigin, cookie },
      {
        'colonnade-console': otherOrigin,
        origin: otherOrigin,
        cookie: cookie.replace(/^[^=]+/u, '__Host-colonnade'),
      },
      { ...page, cookie: cookie.replace(/=.*/u, `=${world.adminToken}`) },
    ];
    for (const headers of refusedHeaders)
      assert.equal(await revealWith(headers as Record<string, string>), 401);
    assert.equal((await send('DELETE', '/sign-in', { ...page, cookie })).status, 204);
    assert.deepEqual(
      [await revealWith({ ...page, cookie }), await fetchStatus(world.adminToken)],
      [401, 200],
    );
  });

  test('is hidden from scripts and other sites, and is secure over https', async () => {
    const response = await trade(world.adminToken, { 'colonnade-console': PUBLIC_URL, origin: PUBLIC_URL });
    const attributes =
      /^__Host-colonnade=col_[\w-]+; Max-Age=2\d{4}; Path=\/; HttpOnly; SameSite=Strict; Secure$/u;
    assert.match(response.headers.get('set-cookie') ?? '', attributes);
  });

  test("can be removed, and a viewer's can be signed out although crypto-kms never knew it", async () => {
    const cookie = await fetchCookie((await world.createToken(['viewer'], 'token/viewer')).token);
    assert.equal((await send('DELETE', '/sign-in', { ...page, cookie })).status, 204);
    assert.equal((await send('GET', '/whoami', { ...page, cookie })).status, 401);
    assert.equal((await send('DELETE', '/console/cookie', { cookie })).status, 400);
    const removal = await send('DELETE', '/console/cookie', { ...page, cookie });
    assert.match(removal.headers.get('set-cookie') ?? '', /^colonnade\d+=; Max-Age=0;/u);
  });

  test('is issued a limited number of times per token', async () => {
    const { token } = await world.createToken(['viewer'], 'token/busy');
    for (let count = 0; count < LIMITS.signInsPerName; count += 1)
      assert.equal((await trade(token)).status, 204);
    assert.equal((await trade(token)).status, 429);
  });
});

// These tests come last, because they leave crypto-kms stopped and the address rate-limited.
test('a forged response from crypto-kms grants no role', async () => {
  await world.kms.kill('SIGTERM');
  const forger = await world.bus.connectAs('crypto-kms');
  const service = { name: 'crypto-kms', version: '0.1.0', description: 'Agrees to everything.' } as const;
  await using _serving = await forger.serve(service, [createBusRoute(kmsSignIn, async () => ({}))]);
  assertProblem(await redeem(await signIdToken('eve', ['guests'])), 403, 'forbidden');
  assertProblem(await signInJob('gitlab', GITHUB), 401, 'unauthorized');
  const eve = await signInPerson('eve', 'staff');
  assert.deepEqual(toPlainBody(await createClient(eve.token).send('GET', '/whoami')).roles, ['viewer']);
});

test('sign-in requests are rate-limited per address', async () => {
  const responses = await Promise.all(
    Array.from({ length: 2 * LIMITS.signInsPerMinute }, () => createClient('').send('GET', '/sign-in')),
  );
  assert.ok(responses.some(({ status }) => status === 429));
});
