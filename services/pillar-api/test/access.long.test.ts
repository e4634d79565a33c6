import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type AuditEvent, OPERATIONS } from '@colonnade/contracts';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { hashToken } from '../src/auth/api-token.ts';

const ROLES = ['viewer', 'editor', 'secret-reader', 'auditor', 'admin'] as const;
type Role = (typeof ROLES)[number];

/**
 * By default, every role may GET and only admins may do anything else. The exceptions are listed by hand, so that they
 * cannot inherit a mistake from the permissions under test.
 */
const EXCEPTIONS: Readonly<Record<string, readonly Role[]>> = {
  'POST /pillars': ['editor', 'admin'],
  'PUT /pillars/:pid': ['editor', 'admin'],
  'PUT /pillars/:pid/outline': ['editor', 'admin'],
  'DELETE /pillars/:pid': ['editor', 'admin'],
  'POST /pillars/list': ROLES,
  'POST /pillars/search': ROLES,
  'POST /import': ['editor', 'admin'],
  // The test requests this without `secrets=omit`.
  'GET /export': ['secret-reader', 'admin'],
  'POST /pillars/:pid/reveal': ['secret-reader', 'admin'],
  'POST /pillars/:pid/seal': ['editor', 'admin'],
  'POST /pillars/:pid/replace': ['editor', 'admin'],
  'GET /pillars/:pid/type': ['editor', 'admin'],
  'POST /pillars/:pid/rotate': ['editor', 'admin'],
  'POST /pillars/:pid/rename': ['editor', 'admin'],
  'POST /pillars/:pid/move': ['editor', 'admin'],
  'POST /pillars/:pid/restore': ['editor', 'admin'],
  'POST /scopes/restore': ['editor', 'admin'],
  'POST /masters/:master/minions/:id/move': ['editor', 'admin'],
  'POST /collections': ['editor', 'admin'],
  'PATCH /collections/:id': ['editor', 'admin'],
  'PUT /collections/:id/rule': ['editor', 'admin'],
  'DELETE /collections/:id/rule': ['editor', 'admin'],
  'DELETE /collections/:id': ['editor', 'admin'],
  'PUT /masters/:master/minions/:id': ['editor', 'admin'],
  'DELETE /masters/:master/minions/:id': ['editor', 'admin'],
  'POST /generations': ['editor', 'admin'],
  'POST /inventories': ['editor', 'admin'],
  'DELETE /masters/:master/minions/:id/inventory': ['editor', 'admin'],
  'GET /tokens': ['auditor', 'admin'],
  'GET /revocations': ['auditor', 'admin'],
  'DELETE /sign-in': ROLES,
  'PUT /schemas/:id': ['editor', 'admin'],
  'DELETE /schemas/:id': ['editor', 'admin'],
  'POST /tasks/templates': ['editor', 'admin'],
  'PUT /tasks/templates/:tpl_id': ['editor', 'admin'],
  'DELETE /tasks/templates/:tpl_id': ['editor', 'admin'],
  'PUT /tasks/template/:tpl_id/defaults': ['editor', 'admin'],
  'POST /tasks': ['editor', 'admin'],
  'POST /tasks/:task_id/state': ['editor', 'admin'],
  'DELETE /tasks/:task_id': ['editor', 'admin'],
  'POST /tasks/:task_id/token': ['secret-reader', 'admin'],
  'GET /services/:id/dead-letters': ['admin'],
  'GET /services/:id/events': ['admin'],
  'GET /services/:id/refusals': ['admin'],
  'GET /events': ['admin'],
  // Only workloads may call these, with their own identities.
  'POST /events': [],
  'POST /events/next': [],
  'POST /events/ack': [],
  'POST /events/reject': [],
  'POST /events/delay': [],
  'POST /identity/token': [],
  'GET /identity': [],
  'POST /identity/renew': [],
  'POST /identity/enrol': [],
  'GET /identity/pillars': [],
  'GET /identity/tasks': [],
  'GET /identity/minions': [],
  'POST /shared-files': [],
  'PUT /shared-files/:id/pieces/:index': [],
  'POST /shared-files/:id/finish': [],
  'POST /shared-files/open': [],
  'GET /shared-files/:id/pieces/:index': [],
  'GET /identity/minions/:id/pillars': [],
  'GET /audit': ['auditor', 'admin'],
  'GET /pillars/:pid/access': ['auditor', 'admin'],
  'GET /pillars/:pid/exposure': ['auditor', 'admin'],
  'GET /exposure': ['auditor', 'admin'],
  'POST /explain/preview': ROLES,
  'POST /minions/preview': ROLES,
  'POST /pillars/preview': ROLES,
  'POST /collections/:id/rule/preview': ROLES,
  // Permissions depend on the repository named in the body, and are covered in test/review.
  'POST /estate-files/plan': ROLES,
  'POST /estate-files/apply': ROLES,
  // A protection lists its approvers regardless of their roles. This is covered in test/review.
  'POST /proposals/:id/approve': ROLES,
  'POST /proposals/:id/apply': ROLES,
  'POST /proposals/:id/close': ROLES,
  'POST /proposals/:id/acknowledge': ROLES,
};

const PUBLIC_ROUTES = ['GET /sign-in', 'POST /sign-in', 'POST /sign-in/device'];

describe('access control', () => {
  let world: ApiWorld;
  const clients = new Map<Role, ApiClient>();

  before(async () => {
    // Every route is denied here, several times.
    world = await startApiWorld({ env: { DENIALS_PER_MINUTE: '1000' } });
    for (const role of ROLES) clients.set(role, await world.createClient([role]));
  });
  after(() => world[Symbol.asyncDispose]());

  const fetchMetrics = async ({ api, adminToken }: ApiWorld) => {
    const headers = { authorization: `Bearer ${adminToken}` };
    return (await fetch(new URL('/metrics', api.url), { headers })).text();
  };
  const toRequestPath = (url: string) =>
    url.replace(/:[a-z]+/gu, 'nothing').replace('/changes', '/changes?once=true');

  const routes = [...OPERATIONS.map(({ name }) => name), 'GET /metrics'].filter(
    (name) => !PUBLIC_ROUTES.includes(name),
  );

  test('every exception names a route', () => {
    assert.deepEqual(
      Object.keys(EXCEPTIONS).filter((name) => !routes.includes(name)),
      [],
    );
  });

  for (const route of routes) {
    const allowed: readonly Role[] = EXCEPTIONS[route] ?? (route.startsWith('GET ') ? ROLES : ['admin']);
    test(`${route}: ${allowed.join(', ')}`, async () => {
      const [method = '', url = ''] = route.split(' ');
      for (const [role, client] of clients) {
        const response = await client.send(method, toRequestPath(url));
        if (allowed.includes(role))
          assert.ok(![401, 403].includes(response.status), `${role}: ${response.status}`);
        else assertProblem(response, 403, 'forbidden');
      }
      const response = await fetch(new URL(toRequestPath(url), world.api.url), { method });
      assert.equal(response.status, 401);
      assert.match(response.headers.get('www-authenticate') ?? '', /^Bearer/u);
    });
  }

  test('only liveness and readiness are public, and anonymous callers cannot discover which paths exist', async () => {
    const fetchStatus = async (path: string) => (await fetch(new URL(path, world.api.url))).status;
    assert.deepEqual(
      [
        await fetchStatus('/healthz'),
        await fetchStatus('/readyz'),
        await fetchStatus('/metrics'),
        await fetchStatus('/nowhere'),
      ],
      [200, 200, 401, 401],
    );
  });

  test("a token's roles add up, so an editor who can read secrets may submit an encrypted value", async () => {
    const twoRoleClient = await world.createClient(['editor', 'secret-reader']);
    const created = await sendPlain(twoRoleClient, 'POST', '/pillars', {
      tgt_type: 'root',
      name: 's',
      value: 'x',
      is_secret: true,
    });
    assert.equal(created.status, 201);
    const revealed = await twoRoleClient.send('POST', `/pillars/${toPlainBody(created).pid}/reveal`);
    assert.equal(toPlainBody(revealed).value, 'x');
  });

  test("only an admin can set a collection's owner", async () => {
    const body = { name: 'c', owner: 'somebody' };
    assertProblem(
      await sendPlain(await world.createClient(['editor']), 'POST', '/collections', body),
      403,
      'forbidden',
    );
    assert.equal(toPlainBody(await sendPlain(world.admin, 'POST', '/collections', body)).owner, 'somebody');
  });

  test('rejects a well-formed token that has the wrong secret, has an unknown ID or has expired', async () => {
    const { id, token } = await world.createToken(['viewer']);
    const wrongSecret = randomBytes(32).toString('base64url');
    const expired = `col_${'e'.repeat(16)}_${wrongSecret}`;
    const store = await openSqliteStore({ path: world.storePath });
    const record = {
      id: 'e'.repeat(16),
      hash: hashToken(expired),
      sub: 'x',
      roles: ['admin'],
      scopedRoles: [],
      createdAtMs: 1,
      lastUsedAtMs: undefined,
    } as const;
    await store.write({
      mutations: [
        { kind: 'token.put', expect: 'absent', record: { ...record, expiresAtMs: Date.now() - 1 } },
      ],
      events: [],
      by: 'x',
      atMs: 1,
    });
    await store[Symbol.asyncDispose]();
    for (const badToken of [
      `col_${id}_${wrongSecret}`,
      `col_${'f'.repeat(16)}_${wrongSecret}`,
      expired,
      `${token}x`,
    ]) {
      assertProblem(
        await createApiClient(world.api.url, badToken).send('GET', '/masters'),
        401,
        'unauthorized',
      );
    }
    assert.equal((await createApiClient(world.api.url, token).send('GET', '/masters')).status, 200);
  });

  test('a key or one-time token that is sent instead of a token is refused with its own next step', async () => {
    for (const [prefix, advice] of [
      ['colk', /Exchange it for a token with POST \/identity\/token, and send that token/u],
      ['cole', /valid only for POST \/identity\/enrol$/u],
    ] as const) {
      const client = createApiClient(world.api.url, `${prefix}_${'1'.repeat(16)}_${'a'.repeat(43)}`);
      const response = await sendPlain(client, 'POST', '/events', { id: '1', type: 'order.placed' });
      assertProblem(response, 401, 'unauthorized');
      assert.match(String(toPlainBody(response).detail), advice);
    }
  });

  test('a token is shown once, is listed without its secret, and stops working as soon as it is deleted', async () => {
    const { id, token } = await world.createToken(['secret-reader'], 'ann');
    const secret = toPlainBody(
      await sendPlain(world.admin, 'POST', '/pillars', {
        tgt_type: 'root',
        name: 'once',
        value: 'x',
        is_secret: true,
      }),
    );
    const ann = createApiClient(world.api.url, token);
    assert.equal((await ann.send('POST', `/pillars/${secret.pid}/reveal`)).status, 200);
    const tokenListJson = JSON.stringify(toPlainBody(await world.admin.send('GET', '/tokens?limit=500')));
    assert.ok(tokenListJson.includes(id));
    assert.ok(!tokenListJson.includes(token.slice(`col_${id}_`.length)));
    const grantKey = path.join(world.dir, 'kms', 'readers', `${id}.json`);
    assert.ok(existsSync(grantKey));
    assert.equal((await world.admin.send('DELETE', `/tokens/${id}`)).status, 204);
    assert.ok(!existsSync(grantKey), 'crypto-kms still takes its grants');
    assertProblem(await ann.send('GET', '/masters'), 401, 'unauthorized');
    assertProblem(await world.admin.send('DELETE', `/tokens/${id}`), 404, 'not_found');
  });

  test('the last admin token cannot be deleted, and one that was deleted does not come back', async () => {
    await using isolatedWorld = await startApiWorld();
    const bootstrap = isolatedWorld.adminToken.split('_')[1] ?? '';
    assertProblem(await isolatedWorld.admin.send('DELETE', `/tokens/${bootstrap}`), 409, 'conflict');
    const nextAdmin = await isolatedWorld.createClient(['admin']);
    assert.equal((await nextAdmin.send('DELETE', `/tokens/${bootstrap}`)).status, 204);
    await isolatedWorld.api.restart();
    assertProblem(await isolatedWorld.admin.send('GET', '/masters'), 401, 'unauthorized');
    assert.equal((await nextAdmin.send('GET', '/masters')).status, 200);
  });

  test('denials, tokens, masters, reveals and writes are audited with the user, action and outcome', async () => {
    const viewer = await world.createClient(['viewer'], 'vera');
    const denied = await viewer.send('POST', '/pillars/some/reveal');
    await fetch(new URL('/masters', world.api.url));
    const reason = { 'colonnade-reason': 'New%20site' };
    const created = await world.admin.send('POST', '/masters', { id: 'audited' }, reason);
    const records = await readAuditRecords(world.bus);
    const findRecord = (auditID: string | null, stage: AuditEvent['stage']) =>
      records.find((record) => record.auditID === auditID && record.stage === stage);
    const denial = findRecord(denied.headers.get('audit-id'), 'ResponseComplete');
    assert.deepEqual(
      [
        denial?.user.username,
        denial?.verb,
        { ...denial?.objectRef },
        denial?.responseStatus?.code,
        denial?.responseStatus?.reason,
      ],
      [
        'vera',
        'create',
        {
          resource: 'pillars',
          name: 'some',
          uid: 'some',
          subresource: 'reveal',
          apiGroup: 'colonnade',
          apiVersion: 'v1',
        },
        403,
        'forbidden',
      ],
    );
    assert.ok(
      records.some(
        (record) => record.user.username === 'system:anonymous' && record.responseStatus?.code === 401,
      ),
    );
    assert.ok(findRecord(created.headers.get('audit-id'), 'RequestReceived'));
    const creationRecord = findRecord(created.headers.get('audit-id'), 'ResponseComplete');
    assert.deepEqual(
      [creationRecord?.responseStatus?.code, creationRecord?.annotations?.['colonnade/location']],
      [201, '/masters/audited'],
    );
    assert.equal(creationRecord?.annotations?.['colonnade/reason'], 'New site');
    const text = JSON.stringify(records, (_, value) => (typeof value === 'bigint' ? String(value) : value));
    const { token, bridge } = toPlainBody(created) as {
      token: { token: string };
      bridge: { redis_password: string };
    };
    for (const secret of [token.token, bridge.redis_password, world.adminToken])
      assert.ok(!text.includes(secret));
  });

  test('denials over the limit share one audit record and do not affect other callers', async () => {
    await using isolatedWorld = await startApiWorld({ env: { DENIALS_PER_MINUTE: '3' } });
    const viewer = await isolatedWorld.createClient(['viewer'], 'vera');
    const sendAnonymous = () => fetch(new URL('/tokens', isolatedWorld.api.url), { method: 'POST' });
    const before = (await readAuditRecords(isolatedWorld.bus)).length;
    const statuses: number[] = [];
    for (let i = 0; i < 6; i += 1) {
      const response = await sendPlain(viewer, 'POST', '/tokens', {});
      statuses.push(response.status, (await sendAnonymous()).status);
      if (response.status !== 429) continue;
      const waitS = Number(response.headers.get('retry-after'));
      assert.ok(waitS > 1 && waitS <= 60, `Retry-After is ${waitS}`);
    }
    assert.deepEqual(statuses, [403, 401, 403, 401, 403, 401, 429, 429, 429, 429, 429, 429]);
    assert.equal((await readAuditRecords(isolatedWorld.bus)).length - before, 6);
    assert.equal((await viewer.send('GET', '/masters')).status, 200);
    assert.equal((await isolatedWorld.admin.send('GET', '/tokens')).status, 200);
    const metrics = await fetchMetrics(isolatedWorld);
    assert.match(metrics, /colonnade_api_denials_suppressed_total\{[^}]*kind="user"[^}]*\} 3/u);
    await isolatedWorld.api.kill('SIGTERM');
    const suppressionRecords = (await readAuditRecords(isolatedWorld.bus)).filter(
      ({ verb }) => verb === 'suppress',
    );
    assert.deepEqual(
      suppressionRecords.map(({ annotations }) => annotations?.['colonnade/suppressed']),
      ['6'],
    );
    assert.match(suppressionRecords[0]?.annotations?.['colonnade/sources'] ?? '', /user:vera=3/u);
  });

  test("a client's Audit-ID is kept when well formed, and a repeated one loses no record", async () => {
    const send = (id: string) => world.admin.send('GET', '/tokens', undefined, { 'audit-id': id });
    assert.equal((await send('my-id-1')).headers.get('audit-id'), 'my-id-1');
    assert.equal((await send('my-id-1')).headers.get('audit-id'), 'my-id-1');
    assert.notEqual((await send('no good')).headers.get('audit-id'), 'no good');
    const records = (await readAuditRecords(world.bus)).filter((record) => record.auditID === 'my-id-1');
    assert.equal(records.filter((record) => record.stage === 'ResponseComplete').length, 2);
  });
});
