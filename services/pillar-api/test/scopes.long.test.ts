import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { OPERATIONS, type Operation } from '@colonnade/contracts';
import type { ApiClient, ApiClientResponse } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';

/** A marker that appears in everything the scoped user must not see. */
const OUTSIDE = 'outsider';
const ROLES = ['viewer', 'editor', 'secret-reader'] as const;

/** Request bodies for routes that would reject an empty body or `{}` before checking permissions. */
const BODIES: Readonly<Record<string, unknown>> = {
  'POST /pillars': { tgt_type: 'collection', collection_id: 'out', name: OUTSIDE, value: 1 },
  'PUT /pillars/:pid': { value: 2 },
  'POST /pillars/list': {},
  'POST /collections': { id: 'new', parent_id: 'out', name: OUTSIDE },
  'PATCH /collections/:id': { name: 'renamed' },
  'PUT /masters/:master/minions/:id': { collections: [] },
  'POST /tasks/templates': { id: 'new', name: OUTSIDE, schema: true },
  'PUT /tasks/templates/:tpl_id': { name: 'renamed', schema: true },
  'PUT /tasks/template/:tpl_id/defaults': { pillars: [{ name: OUTSIDE, value: 1 }] },
  'POST /tasks': { tpl_id: 'tpl', minions: [{ master: 'm1', minion_id: OUTSIDE }], pillars: [] },
  'POST /tasks/:task_id/state': { state: 'failed' },
  'POST /inventories': { master: 'm1', minion_id: OUTSIDE },
};

const toJson = (response: ApiClientResponse) => JSON.stringify(toPlainBody(response));

describe('scoped roles', () => {
  let world: ApiWorld;
  /** Has every scoped role for the collection `in` and its descendants. */
  let scoped: ApiClient;
  const pids = new Map<string, string>();
  let task: string;

  const createPillar = async (body: Record<string, unknown>) => {
    const created = await sendPlain(world.admin, 'POST', '/pillars', body);
    assert.equal(created.status, 201, toJson(created));
    pids.set(String(body.name), String(toPlainBody(created).pid));
  };
  before(async () => {
    // Every route is denied here, several times.
    world = await startApiWorld({ env: { DENIALS_PER_MINUTE: '1000' } });
    const sendAsAdmin = (method: string, url: string, body: unknown, headers?: Record<string, string>) =>
      sendPlain(world.admin, method, url, body, headers);
    await sendAsAdmin('POST', '/collections', { id: 'out', name: OUTSIDE });
    await sendAsAdmin('POST', '/collections', { id: 'in', parent_id: 'out', name: 'inside' });
    await sendAsAdmin('POST', '/collections', { id: 'below', parent_id: 'in', name: 'inside' });
    await sendAsAdmin('POST', '/masters', { id: 'm1' });
    const ifNoneMatch = { 'if-none-match': '*' };
    await sendAsAdmin('PUT', `/masters/m1/minions/${OUTSIDE}`, { collections: [] }, ifNoneMatch);
    await sendAsAdmin('POST', '/inventories', { master: 'm1', minion_id: OUTSIDE });
    await createPillar({ tgt_type: 'root', name: `${OUTSIDE}_root`, value: 1 });
    const minion = { tgt_type: 'minion', minion_id: OUTSIDE, master: 'm1' };
    await createPillar({ ...minion, name: `${OUTSIDE}_minion`, value: 1 });
    await createPillar({
      tgt_type: 'collection',
      collection_id: 'out',
      name: OUTSIDE,
      value: 's',
      is_secret: true,
    });
    await createPillar({ tgt_type: 'collection', collection_id: 'below', name: 'inside', value: 1 });
    await sendAsAdmin('POST', '/tasks/templates', { id: 'tpl', name: OUTSIDE, schema: true });
    const targets = { tpl_id: 'tpl', minions: [{ master: 'm1', minion_id: OUTSIDE }] };
    task = String(
      toPlainBody(await sendAsAdmin('POST', '/tasks', { ...targets, pillars: [{ name: OUTSIDE, value: 1 }] }))
        .id,
    );
    scoped = await world.createScopedClient(ROLES.map((role) => ({ role, collections: ['in'] })));
  });
  after(() => world[Symbol.asyncDispose]());

  const fillParams = (url: string) =>
    url
      .replace(':pid', pids.get(OUTSIDE) ?? '')
      .replace(':master', 'm1')
      .replace('minions/:id', `minions/${OUTSIDE}`)
      .replace('collections/:id', 'collections/out')
      .replace('/changes', '/changes?once=true')
      .replace(':tpl_id', 'tpl')
      .replace(':task_id', task)
      .replace(/for-target$/u, `for-target?tgt_type=root&tgt_id=root&pillarenv=base`)
      .replace(/:[a-z_]+/gu, OUTSIDE);

  test('no route shows or changes anything outside of the scope', async () => {
    const routes: readonly Operation[] = OPERATIONS;
    assert.ok(routes.some(({ scope }) => scope === 'target'));
    for (const { method, path: url, scope } of routes) {
      const route = `${method} ${url}`;
      const response = await sendPlain(scoped, method, fillParams(url), BODIES[route], { 'if-match': '*' });
      if (scope === 'estate') assertProblem(response, 403, 'forbidden');
      if (scope !== 'target') continue;
      if (route in BODIES && response.status !== 200) assertProblem(response, 403, 'forbidden');
      assert.ok(response.status === 200 || response.status >= 400, `${route}: ${response.status}`);
      assert.ok(response.status !== 500, `${route}: ${toJson(response)}`);
      const responseText = response.status === 200 ? toJson(response) : '';
      assert.ok(!responseText.includes(OUTSIDE), `${route}: ${responseText}`);
    }
    const root = await world.admin.send('GET', `/pillars/${pids.get(OUTSIDE)}`);
    assert.equal(root.status, 200, 'nothing was deleted');
  });

  test('a refusal names the scope if the caller has the permission only there', async () => {
    assert.match(toJson(await scoped.send('GET', '/health')), /metrics:read .*only within a scope/u);
    assert.doesNotMatch(toJson(await scoped.send('GET', '/tokens')), /within a scope/u);
  });

  test('root, minion and collection pillars outside the scope are each refused', async () => {
    for (const name of [OUTSIDE, `${OUTSIDE}_root`, `${OUTSIDE}_minion`]) {
      const url = `/pillars/${pids.get(name)}`;
      for (const [method, path, body] of [
        ['GET', url],
        ['PUT', url, { value: 2 }],
        ['DELETE', url],
        ['POST', `${url}/seal`],
        ['POST', `${url}/reveal`],
        ['POST', `${url}/unseal`],
      ] as const) {
        assertProblem(await sendPlain(scoped, method, path, body, { 'if-match': '*' }), 403, 'forbidden');
      }
      assertProblem(await scoped.send('GET', `${url}/versions`), 404, 'not_found');
    }
  });

  test('within the scope and below it, the roles apply in full', async () => {
    const body = {
      tgt_type: 'collection',
      collection_id: 'below',
      name: 'mine',
      value: 's',
      is_secret: true,
    };
    const created = await sendPlain(scoped, 'POST', '/pillars', body);
    assert.equal(created.status, 201, toJson(created));
    const url = `/pillars/${toPlainBody(created).pid}`;
    assert.equal(toPlainBody(await scoped.send('POST', `${url}/reveal`)).value, 's');
    assert.equal((await scoped.send('GET', `${url}/versions`)).status, 200);
    const detail = toPlainBody(await scoped.send('GET', '/collections/below'));
    assert.deepEqual(
      (detail.ancestors as { id: string }[]).map(({ id }) => id),
      ['in'],
    );
    const removed = await scoped.send('DELETE', url, undefined, { 'if-match': requireEtag(created) });
    assert.equal(removed.status, 204);
  });

  test('neither a collection nor a minion can be moved out of the scope', async () => {
    const move = (parent_id: string | null) =>
      sendPlain(scoped, 'PATCH', '/collections/below', { parent_id }, { 'if-match': '*' });
    for (const parent of ['out', null]) assertProblem(await move(parent), 403, 'forbidden');
    assert.equal((await move('in')).status, 200);
    const fleet = await world.createScopedClient([{ role: 'editor', tgt_types: ['minion'] }]);
    const put = (collections: string[]) =>
      sendPlain(fleet, 'PUT', `/masters/m1/minions/${OUTSIDE}`, { collections }, { 'if-match': '*' });
    assertProblem(await put(['out']), 403, 'forbidden');
    const member = '/masters/m1/minions/member';
    await sendPlain(world.admin, 'PUT', member, { collections: ['out'] }, { 'if-none-match': '*' });
    const renamed = await sendPlain(fleet, 'POST', `${member}/move`, { id: 'mine' }, { 'if-match': '*' });
    assertProblem(renamed, 403, 'forbidden');
    await sendPlain(world.admin, 'DELETE', member, undefined, { 'if-match': '*' });
    assert.equal((await put([])).status, 200);
  });

  test('name prefixes also apply to lists', async () => {
    await createPillar({ tgt_type: 'root', name: 'app_one', value: 1 });
    const app = await world.createScopedClient([{ role: 'editor', name_prefixes: ['app_'] }]);
    const visiblePillars = toPlainBody(await sendPlain(app, 'POST', '/pillars/list', {})).items as {
      name: string;
    }[];
    assert.deepEqual(
      visiblePillars.map(({ name }) => name),
      ['app_one'],
    );
    const create = (name: string) => sendPlain(app, 'POST', '/pillars', { tgt_type: 'root', name, value: 1 });
    assert.equal((await create('app_two')).status, 201);
    assertProblem(await create('apptwo'), 403, 'forbidden');
  });

  test("an idempotent replay returns nothing to the same user's token with a different scope", async () => {
    const body = { tgt_type: 'root', name: 'app_key', value: 'v' };
    const key = { 'idempotency-key': 'k-1' };
    const wide = await world.createScopedClient([{ role: 'editor', name_prefixes: ['app_'] }], 'ida');
    assert.equal((await sendPlain(wide, 'POST', '/pillars', body, key)).status, 201);
    const narrow = await world.createScopedClient([{ role: 'editor', name_prefixes: ['web_'] }], 'ida');
    assertProblem(await sendPlain(narrow, 'POST', '/pillars', body, key), 403, 'forbidden');
  });

  test('tokens show their scopes and last use, and an invalid scope is rejected', async () => {
    const scope = { role: 'viewer', collections: ['in'], name_prefixes: ['a'] };
    const created = toPlainBody(
      await sendPlain(world.admin, 'POST', '/tokens', { sub: 'eve', scoped_roles: [scope] }),
    );
    assert.deepEqual([created.scoped_roles, created.last_used_at], [[scope], null]);
    for (const invalidScope of [
      { role: 'admin', collections: ['in'] },
      { role: 'viewer' },
      { role: 'viewer', collections: [] },
      { role: 'viewer', tgt_types: ['everything'] },
      { role: 'viewer', collections: ['a:b'] },
    ]) {
      const response = await sendPlain(world.admin, 'POST', '/tokens', {
        sub: 'eve',
        scoped_roles: [invalidScope],
      });
      assertProblem(response, 422, 'unprocessable');
    }
    assertProblem(await sendPlain(world.admin, 'POST', '/tokens', { sub: 'eve' }), 422, 'unprocessable');
  });
});
