import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { OPERATIONS, WORKLOAD_LIFETIME_S } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { writeRsaKey } from '@colonnade/test-support/rsa-key';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import {
  createLocalJWKSet,
  decodeJwt,
  decodeProtectedHeader,
  generateKeyPair,
  type JSONWebKeySet,
  jwtVerify,
  SignJWT,
} from 'jose';
import { inProcess } from './in-process.ts';

const SECRET = 'correct horse battery staple';
const SCHEMA = { type: 'object' };
const MINIONS = [{ master: 'm1', minion_id: 'web-1' }];

type Identity = { token: string; jti: string; expires_at: string };
type IdentityPillar = { name: string; value: unknown; tgt_type: string; is_secret: boolean };

describe('workload identities', () => {
  let world: ApiWorld;
  /** Ann can create tasks with identities. Eve may not reveal secrets. */
  let ann: ApiClient;
  let eve: ApiClient;
  let bob: ApiClient;
  before(async () => {
    await using dir = await tempDir('rsa');
    const rsaFiles = [await writeRsaKey(dir.path, 'new'), await writeRsaKey(dir.path, 'old')];
    world = await startApiWorld({
      start: inProcess,
      kmsEnv: { KMS_IDENTITY_AUDIENCES: 'kubernetes', KMS_IDENTITY_RSA_KEY_FILES: rsaFiles.join() },
      // These tests cause many denials.
      env: { DENIALS_PER_MINUTE: '1000' },
    });
    ann = await world.createClient(['editor', 'secret-reader'], 'ann');
    eve = await world.createClient(['editor'], 'eve');
    bob = await world.createClient(['editor', 'secret-reader'], 'bob');
    for (const id of ['m1', 'm2']) await sendPlain(world.admin, 'POST', '/masters', { id });
    const ifNoneMatch = { 'if-none-match': '*' };
    await sendPlain(world.admin, 'PUT', '/masters/m1/minions/web-1', { collections: [] }, ifNoneMatch);
    await sendPlain(world.admin, 'PUT', '/masters/m2/minions/db-1', { collections: [] }, ifNoneMatch);
    await sendPlain(ann, 'POST', '/tasks/templates', { id: 'deploy', name: 'deploy', schema: SCHEMA });
    for (const [client, value] of [
      [ann, 'of ann'],
      [bob, 'of bob'],
    ] as const)
      await sendPlain(client, 'PUT', '/tasks/template/deploy/defaults', {
        pillars: [{ name: 'saved', value, is_secret: true }],
      });
    // crypto-kms rejects all tasks until it has seen two heartbeats from pillar-api.
    const first = clientWithToken(requireIdentity(await createTask()).token);
    await waitFor('tasks to be known', () => first.call('GET', '/identity/pillars'));
  });
  after(() => world[Symbol.asyncDispose]());

  const createTask = async (client = ann, overrides: object = {}) => {
    const response = await sendPlain(client, 'POST', '/tasks', {
      tpl_id: 'deploy',
      minions: MINIONS,
      pillars: [
        { name: 'password', value: SECRET, is_secret: true },
        { name: 'port', value: 80 },
      ],
      ...overrides,
    });
    assert.equal(response.status, 201, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response) as {
      id: string;
      identity: Identity | null;
      identity_refused: { code: string; detail: string } | null;
    };
  };
  const clientWithToken = (token: string) => createApiClient(world.api.url, token);
  const requireIdentity = ({ identity }: { identity: Identity | null }) =>
    identity ?? assert.fail('no identity');
  const endTask = (id: string) => sendPlain(ann, 'POST', `/tasks/${id}/state`, { state: 'succeeded' });

  test('a new task gets an identity that can read its own and its template’s pillars, including secrets', async () => {
    const task = await createTask();
    const { token, jti } = requireIdentity(task);
    const header = decodeProtectedHeader(token);
    const claims = decodeJwt(token);
    assert.deepEqual([header.alg, header.typ], ['EdDSA', 'colonnade-workload+jwt']);
    assert.deepEqual(
      [claims.iss, claims.sub, claims.aud, claims.jti],
      ['http://127.0.0.1:8080', `task:${task.id}`, 'colonnade', jti],
    );
    assert.deepEqual(claims.colonnade, { kind: 'task', task: task.id, template: 'deploy', owner: 'ann' });
    assert.ok(Number(claims.exp) - Number(claims.iat) <= WORKLOAD_LIFETIME_S);
    assert.equal(toPlainBody(await clientWithToken(token).send('GET', '/identity')).sub, `task:${task.id}`);
    const pillarsResponse = await clientWithToken(token).send('GET', '/identity/pillars');
    assert.equal(pillarsResponse.status, 200, JSON.stringify(toPlainBody(pillarsResponse)));
    assert.deepEqual(
      (toPlainBody(pillarsResponse).items as IdentityPillar[]).map((pillar) => [
        pillar.tgt_type,
        pillar.name,
        pillar.value,
      ]),
      [
        ['task_tpl', 'saved', 'of ann'],
        ['task', 'password', SECRET],
        ['task', 'port', 80],
      ],
    );
  });

  test('a task that has ended, has expired or never existed is rejected even with a valid token', async () => {
    const endedTask = await createTask();
    const expiringTask = await createTask(ann, { expires_in_s: 1 });
    assert.equal((await endTask(endedTask.id)).status, 200);
    for (const path of ['/identity', '/identity/pillars'])
      assertProblem(
        await clientWithToken(requireIdentity(endedTask).token).send('GET', path),
        401,
        'unauthorized',
      );
    assertProblem(
      await clientWithToken(requireIdentity(endedTask).token).send('POST', '/identity/renew'),
      401,
      'unauthorized',
    );
    await waitFor('the end of the task', async () => {
      const response = await clientWithToken(requireIdentity(expiringTask).token).send('GET', '/identity');
      return response.status === 401;
    });
    assertProblem(await bob.send('POST', `/tasks/${endedTask.id}/token`), 409, 'conflict');
  });

  test('a token works in either header, but two different tokens are rejected', async () => {
    const { token } = requireIdentity(await createTask());
    const { token: otherToken } = requireIdentity(await createTask());
    const fetchStatus = async (headers: Record<string, string>) =>
      (await fetch(new URL('/identity', world.api.url), { headers })).status;
    const authorization = `Bearer ${token}`;
    assert.equal(await fetchStatus({ 'x-colonnade-token': token }), 200);
    assert.equal(await fetchStatus({ authorization, 'x-colonnade-token': token }), 200);
    assert.equal(await fetchStatus({ authorization, 'x-colonnade-token': otherToken }), 401);
    assert.equal(await fetchStatus({ authorization: 'Basic eDp5', 'x-colonnade-token': token }), 401);
    assert.equal(await fetchStatus({ 'x-colonnade-token': `Bearer ${token}` }), 401);
    const viewer = await world.createToken(['viewer'], 'vic');
    const whoami = await fetch(new URL('/whoami', world.api.url), {
      headers: { 'x-colonnade-token': viewer.token },
    });
    assert.equal(whoami.status, 200);
  });

  test('a workload can use only the workload routes, and nobody else can use them', async () => {
    const { token } = requireIdentity(await createTask());
    const identityRoutes = new Set(['GET /identity', 'POST /identity/renew', 'GET /identity/pillars']);
    for (const { method, path: url, permission } of OPERATIONS) {
      if (permission === 'anonymous') continue;
      const path = url.replace(/:[a-z_]+/gu, 'nothing');
      const response = await clientWithToken(token).send(method, path);
      const name = `${method} ${url}`;
      if (identityRoutes.has(name))
        assert.ok([200, 201].includes(response.status), `${name}: ${response.status}`);
      else assert.equal(response.status, 403, name);
      if (!url.startsWith('/identity')) continue;
      assert.equal((await world.admin.send(method, path)).status, 403, name);
    }
  });

  test('a token can renew itself, and a token for another audience is rejected here', async () => {
    const task = await createTask();
    const first = requireIdentity(task);
    const renewed = await clientWithToken(first.token).send('POST', '/identity/renew');
    assert.equal(renewed.status, 201, JSON.stringify(toPlainBody(renewed)));
    const nextIdentity = toPlainBody(renewed) as Identity;
    assert.notEqual(nextIdentity.jti, first.jti);
    assert.equal((await clientWithToken(nextIdentity.token).send('GET', '/identity/pillars')).status, 200);
    const renew = (body: object, token = first.token) =>
      sendPlain(clientWithToken(token), 'POST', '/identity/renew', body);
    const foreign = toPlainBody(await renew({ audience: 'kubernetes', algorithm: 'ES256' })) as Identity;
    assert.equal(decodeProtectedHeader(foreign.token).alg, 'ES256');
    assert.equal(decodeJwt(foreign.token).aud, 'kubernetes');
    assertProblem(await clientWithToken(foreign.token).send('GET', '/identity'), 401, 'unauthorized');
    assertProblem(await renew({}, foreign.token), 401, 'unauthorized');
    assertProblem(await renew({ audience: 'elsewhere' }), 403, 'kms_refused');
    assertProblem(await renew({ audience: 'colonnade' }), 403, 'kms_refused');
    assertProblem(await renew({ audience: 'a b' }), 422, 'unprocessable', 'audience');
    assertProblem(await renew({ algorithm: 'none' }), 422, 'unprocessable', 'algorithm');
    assertProblem(await renew({ minion: 'web-1' }), 403, 'forbidden');
    await endTask(task.id);
    assertProblem(await renew({}, nextIdentity.token), 401, 'unauthorized');
  });

  test('a token for another audience can have the type JWT, and is rejected here', async () => {
    const { token } = requireIdentity(await createTask());
    const renew = (body: object, bearer = token) =>
      sendPlain(clientWithToken(bearer), 'POST', '/identity/renew', body);
    const issue = async (body: object) => (toPlainBody(await renew(body)) as Identity).token;
    const typed = await issue({ audience: 'kubernetes', type: 'JWT' });
    const headers = [typed, await issue({ audience: 'kubernetes' })].map(decodeProtectedHeader);
    assert.deepEqual(
      headers.map(({ alg, typ }) => `${alg} ${typ}`),
      ['EdDSA JWT', 'EdDSA colonnade-workload+jwt'],
    );
    for (const url of ['/identity', '/identity/pillars', '/whoami', '/pillars'])
      assertProblem(await clientWithToken(typed).send('GET', url), 401, 'unauthorized');
    assertProblem(await renew({}, typed), 401, 'unauthorized');
    assertProblem(await renew({ type: 'JWT' }), 422, 'unprocessable');
    assertProblem(await renew({ type: 'JWT', audience: 'colonnade' }), 403, 'kms_refused');
    assertProblem(await renew({ type: 'at+jwt', audience: 'kubernetes' }), 422, 'unprocessable', 'type');
  });

  test('rejects a token that is forged, truncated, duplicated or someone else’s', async () => {
    const { token } = requireIdentity(await createTask());
    const [header = '', payload = '', signature = ''] = token.split('.');
    const text = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
    const claims = decodeJwt(token);
    const jwks = (await (
      await fetch(new URL('/.well-known/jwks.json', world.api.url))
    ).json()) as JSONWebKeySet;
    const kid = decodeProtectedHeader(token).kid ?? '';
    const publicKey = JSON.stringify(jwks.keys.find((key) => key.kid === kid));
    const typ = 'colonnade-workload+jwt';
    const hmac = await new SignJWT(claims)
      .setProtectedHeader({ alg: 'HS256', kid, typ })
      .sign(new TextEncoder().encode(publicKey));
    const keyPair = await generateKeyPair('EdDSA');
    const forged = await new SignJWT(claims)
      .setProtectedHeader({ alg: 'EdDSA', kid, typ })
      .sign(keyPair.privateKey);
    const invalidTokens = [
      `${text({ alg: 'none', typ, kid })}.${payload}.`,
      hmac,
      forged,
      token.slice(0, -2),
      `${token}${token}`,
      `${token}.${signature}`,
      `${header}.${payload}`,
      `${header}.${text({ ...claims, colonnade: { ...(claims.colonnade as object), owner: 'bob' } })}.${signature}`,
      `${text({ alg: 'ES256', typ, kid })}.${payload}.${signature}`,
    ];
    for (const [index, invalidToken] of invalidTokens.entries()) {
      const response = await clientWithToken(invalidToken).send('GET', '/identity/pillars');
      assert.equal(response.status, 401, `${index}: ${response.status}`);
    }
    assert.equal((await clientWithToken(token).send('GET', '/identity/pillars')).status, 200);
  });

  test('the keys and discovery document are public and cacheable, and a library can verify with them', async () => {
    const get = (path: string) => fetch(new URL(path, world.api.url));
    const discovery = await get('/.well-known/openid-configuration');
    const metadata = (await discovery.json()) as Record<string, unknown>;
    assert.deepEqual(
      [metadata.issuer, metadata.jwks_uri],
      ['http://127.0.0.1:8080', 'http://127.0.0.1:8080/.well-known/jwks.json'],
    );
    const response = await get('/.well-known/jwks.json');
    for (const { headers } of [discovery, response])
      assert.match(headers.get('cache-control') ?? '', /^public, max-age=\d+$/u);
    const keys = createLocalJWKSet((await response.json()) as JSONWebKeySet);
    const { token } = requireIdentity(await createTask());
    const { payload } = await jwtVerify(token, keys, {
      audience: 'colonnade',
      issuer: String(metadata.issuer),
    });
    assert.match(String(payload.sub), /^task:/u);
  });

  test('another token for a task requires permission to reveal its secrets, and reads the caller’s own defaults', async () => {
    const { id } = await createTask();
    assertProblem(await eve.send('POST', `/tasks/${id}/token`), 403, 'forbidden');
    const created = await bob.send('POST', `/tasks/${id}/token`);
    assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
    const { items } = toPlainBody(
      await clientWithToken(String(toPlainBody(created).token)).send('GET', '/identity/pillars'),
    ) as {
      items: IdentityPillar[];
    };
    assert.deepEqual(
      items.map(({ value }) => value),
      ['of bob', SECRET, 80],
    );
    assertProblem(await bob.send('POST', '/tasks/none/token'), 404, 'not_found');
  });

  test('a user who may not reveal a task’s secrets creates it without an identity, and is told which permission is missing', async () => {
    const scoped = await world.admin.send('POST', '/tokens', {
      sub: 'sam',
      roles: ['editor'],
      scoped_roles: [{ role: 'secret-reader', collections: ['c1'] }],
    });
    assert.equal(scoped.status, 201, JSON.stringify(toPlainBody(scoped)));
    for (const client of [eve, clientWithToken(String(toPlainBody(scoped).token))]) {
      const created = await createTask(client);
      assert.equal(created.identity, null);
      assert.equal(created.identity_refused?.code, 'forbidden');
      assert.match(created.identity_refused?.detail ?? '', /secret:reveal/u);
      assert.equal((await bob.send('POST', `/tasks/${created.id}/token`)).status, 201);
    }
    assert.equal((await createTask()).identity_refused, null);
  });

  test('a task created with an API token that predates identities has none, and repeating a request issues another', async () => {
    const old = await world.createToken(['editor', 'secret-reader'], 'old');
    const file = path.join(world.dir, 'kms', 'readers', `${old.id}.json`);
    const reader = JSON.parse(await readFile(file, 'utf8')) as { rights: string[] };
    assert.deepEqual(reader.rights, ['reveal', 'task']);
    await writeFile(file, JSON.stringify({ ...reader, rights: ['reveal'] }), { mode: 0o600 });
    const bare = await createTask(clientWithToken(old.token));
    assert.deepEqual([bare.identity, bare.identity_refused?.code], [null, 'kms_refused']);
    const body = { tpl_id: 'deploy', minions: MINIONS, pillars: [] };
    const sendWithSameKey = () => sendPlain(ann, 'POST', '/tasks', body, { 'idempotency-key': 'twice' });
    type CreatedTask = { id: string; identity: Identity };
    const first = toPlainBody(await sendWithSameKey()) as CreatedTask;
    const second = toPlainBody(await sendWithSameKey()) as CreatedTask;
    assert.equal(first.id, second.id);
    assert.notEqual(first.identity.jti, second.identity.jti);
  });

  test('another audience can use RS256 and find the key through discovery', async () => {
    const task = clientWithToken(requireIdentity(await createTask()).token);
    const renew = (body: object) =>
      sendPlain(task, 'POST', '/identity/renew', { algorithm: 'RS256', ...body });
    const fetchWellKnown = async (name: string) =>
      (await fetch(`${world.api.url}/.well-known/${name}`)).text();
    const token = String(toPlainBody(await renew({ audience: 'kubernetes' })).token);
    const { keys } = JSON.parse(await fetchWellKnown('jwks.json'));
    const [first, ...others] = keys.filter(({ kty }: { kty: string }) => kty === 'RSA');
    await jwtVerify(token, createLocalJWKSet({ keys: [first] }), { algorithms: ['RS256'] });
    assert.deepEqual(Object.keys(others[0]).sort(), ['alg', 'e', 'kid', 'kty', 'n', 'use']);
    assert.match(await fetchWellKnown('openid-configuration'), /"RS256"/u);
    assertProblem(await clientWithToken(token).send('GET', '/identity'), 401, 'unauthorized');
    const refused = await renew({});
    assertProblem(refused, 422, 'unprocessable');
    assert.match(String(toPlainBody(refused).detail), /RS256 needs an audience/u);
  });

  describe('for masters', () => {
    const createEnrollment = async (master = 'm1') => {
      const created = await world.admin.send('POST', `/masters/${master}/enrolments`);
      assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
      return toPlainBody(created) as { id: string; token: string };
    };
    const enroll = (token: string) => clientWithToken(token).send('POST', '/identity/enrol');
    const issueMasterToken = async (master = 'm1') => {
      const { id, token } = await createEnrollment(master);
      return { id, token: String(toPlainBody(await enroll(token)).token) };
    };

    test('a one-time token works only for the first caller', async () => {
      const { id, token } = await createEnrollment();
      const responses = await Promise.all([enroll(token), enroll(token), enroll(token)]);
      assert.deepEqual(responses.map(({ status }) => status).sort(), [201, 401, 401]);
      assertProblem(await enroll(token), 401, 'unauthorized');
      const winner = responses.find(({ status }) => status === 201) ?? assert.fail();
      assert.deepEqual(toPlainBody(winner).workload, { kind: 'master', master: 'm1' });
      assert.equal(decodeJwt(String(toPlainBody(winner).token)).sid, id);
      for (const invalidToken of [token.slice(0, -1), `${token}${token}`, `cole_${id}_${'A'.repeat(43)}`])
        assertProblem(await enroll(invalidToken), 401, 'unauthorized');
      for (const route of ['/whoami', '/identity', '/nowhere'])
        assertProblem(
          await clientWithToken((await createEnrollment()).token).send('GET', route),
          401,
          'unauthorized',
        );
    });

    test('a master sees only its own minions and their pillars', async () => {
      const { token } = await issueMasterToken();
      for (const [master, minion] of [
        ['m1', 'web-1'],
        ['m2', 'db-1'],
      ])
        await sendPlain(world.admin, 'POST', '/pillars', {
          tgt_type: 'minion',
          tgt_id: minion,
          master,
          name: 'key',
          value: `of ${minion}`,
          is_secret: true,
        });
      const minions = toPlainBody(await clientWithToken(token).send('GET', '/identity/minions')).items;
      assert.deepEqual(minions, [{ id: 'web-1', collections: [] }]);
      const pillarsResponse = await clientWithToken(token).send('GET', '/identity/minions/web-1/pillars');
      assert.deepEqual(
        (toPlainBody(pillarsResponse).items as IdentityPillar[]).map(({ value }) => value),
        ['of web-1'],
      );
      assertProblem(
        await clientWithToken(token).send('GET', '/identity/minions/db-1/pillars'),
        404,
        'not_found',
      );
      assertProblem(await clientWithToken(token).send('GET', '/identity/pillars'), 403, 'forbidden');
      const renew = (minion: string) =>
        sendPlain(clientWithToken(token), 'POST', '/identity/renew', { minion });
      assertProblem(await renew('db-1'), 404, 'not_found');
      const minion = String(toPlainBody(await renew('web-1')).token);
      const pillars = toPlainBody(await clientWithToken(minion).send('GET', '/identity/pillars'))
        .items as IdentityPillar[];
      assert.deepEqual(
        pillars.map(({ value }) => value),
        ['of web-1'],
      );
      assertProblem(await clientWithToken(minion).send('GET', '/identity/minions'), 403, 'forbidden');
    });

    const fetchDeliveries = async (master: { token: string }) =>
      toPlainBody(await clientWithToken(master.token).send('GET', '/identity/tasks')).items;
    const fetchToken = (master: { token: string }, task: string) =>
      sendPlain(clientWithToken(master.token), 'POST', '/identity/renew', { task });

    test('a master can fetch the token of a task with an identity block, if the task targets its minions', async () => {
      const m1 = await issueMasterToken();
      const m2 = await issueMasterToken('m2');
      const revoked = await issueMasterToken();
      const { id } = await createTask(ann, { identity: { file: true } });
      assertProblem(await fetchToken(m1, (await createTask()).id), 404, 'not_found');
      assertProblem(await fetchToken(m2, id), 404, 'not_found');
      assert.deepEqual(
        [await fetchDeliveries(m1), await fetchDeliveries(m2)],
        [[{ id, minions: ['web-1'] }], []],
      );
      const minion = clientWithToken(String(toPlainBody(await fetchToken(revoked, id)).token));
      const pillars = toPlainBody(await minion.send('GET', '/identity/pillars')).items as IdentityPillar[];
      assert.deepEqual(
        pillars.map(({ value }) => value),
        [SECRET, 80],
        "without the creator's defaults",
      );
      await world.admin.call('DELETE', `/masters/m1/tokens/${revoked.id}`);
      assertProblem(await minion.send('GET', '/identity'), 401, 'unauthorized');
      await endTask(id);
      assert.deepEqual(await fetchDeliveries(m1), []);
      assertProblem(await fetchToken(m1, id), 404, 'not_found');
    });

    test('a template’s identity block applies unless the task has its own, and survives export and import', async () => {
      const m1 = await issueMasterToken();
      const block = { file: true, audience: 'kubernetes', algorithm: 'ES256' };
      const createTemplate = (identity: object) =>
        sendPlain(ann, 'POST', '/tasks/templates', {
          id: 'kube',
          name: 'kube',
          schema: { 'x-colonnade-identity': identity },
        });
      assertProblem(await createTemplate({ file: '/etc/token' }), 422, 'unprocessable', 'schema');
      await createTemplate(block);
      const body = { tpl_id: 'kube', minions: MINIONS, pillars: [] };
      assertProblem(await sendPlain(eve, 'POST', '/tasks', body), 403, 'forbidden', 'identity');
      await createTask(eve, { ...body, identity: { file: false } });
      const { id } = await createTask(ann, body);
      assert.deepEqual(toPlainBody(await ann.send('GET', `/tasks/${id}`)).identity_block, block);
      assert.equal(decodeJwt(String(toPlainBody(await fetchToken(m1, id)).token)).aud, 'kubernetes');

      const headers = {
        authorization: `Bearer ${world.adminToken}`,
        'content-type': 'application/x-ndjson',
      };
      const exported = await (await fetch(`${world.api.url}/export?format=json`, { headers })).text();
      await endTask(id);
      await ann.call('DELETE', `/tasks/${id}`, undefined, { 'if-match': '*' });
      const line = exported.split('\n').find((candidate) => candidate.includes(id)) ?? '';
      const imported = await (
        await fetch(`${world.api.url}/import`, { method: 'POST', headers, body: line })
      ).text();
      assert.deepEqual(await fetchDeliveries(m1), [{ id, minions: ['web-1'] }], imported);
    });

    test('revoking an enrolment invalidates its identities, those of its minions, and a pending one-time token', async () => {
      const { id, token } = await issueMasterToken();
      const pendingEnrollment = await createEnrollment();
      const minion = String(
        toPlainBody(await sendPlain(clientWithToken(token), 'POST', '/identity/renew', { minion: 'web-1' }))
          .token,
      );
      for (const tokenId of [id, pendingEnrollment.id])
        assert.equal((await world.admin.send('DELETE', `/masters/m1/tokens/${tokenId}`)).status, 204);
      for (const revokedToken of [token, minion]) {
        assertProblem(await clientWithToken(revokedToken).send('GET', '/identity'), 401, 'unauthorized');
        assertProblem(
          await clientWithToken(revokedToken).send('POST', '/identity/renew'),
          401,
          'unauthorized',
        );
      }
      assertProblem(await enroll(pendingEnrollment.token), 401, 'unauthorized');
    });
  });

  test('workloads are audited under their own names, and tokens are never recorded', async () => {
    const task = await createTask();
    const { token } = requireIdentity(task);
    const pillarsResponse = await clientWithToken(token).send('GET', '/identity/pillars');
    const records = await readAuditRecords(world.bus);
    const record = records.find(
      ({ auditID, stage }) =>
        auditID === pillarsResponse.headers.get('audit-id') && stage === 'ResponseComplete',
    );
    assert.deepEqual(
      [record?.user.username, record?.user.groups, record?.verb, record?.objectRef?.resource],
      [`task:${task.id}`, ['colonnade:tasks'], 'get', 'identity'],
    );
    const auditText = JSON.stringify(records, (_, value) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    for (const secret of [token, token.split('.')[2] ?? '', SECRET]) assert.ok(!auditText.includes(secret));
  });
});
