import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { decode, EVENTS_STREAM, zCloudEvent } from '@colonnade/contracts';
import {
  type ApiWorld,
  assertProblem,
  readStream,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { inProcess } from './in-process.ts';

const DEBIAN = { field: 'os.name', op: 'eq', value: 'Debian' };

describe('collections with a rule', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld({ start: inProcess });
    await sendPlain(world.admin, 'POST', '/masters', { id: 'm1' });
    for (const id of ['debian', 'edge', 'named']) {
      await sendPlain(world.admin, 'POST', '/collections', { id, name: id });
    }
  });
  after(() => world[Symbol.asyncDispose]());

  const send = async (method: string, url: string, body?: object, api = world.admin) => {
    const etag = (await world.admin.send('GET', url.replace(/\/rule$/u, ''))).headers.get('etag') ?? '';
    return await sendPlain(api, method, url, body, { 'if-match': etag });
  };
  const setRule = (id: string, rule: object, api = world.admin) =>
    send('PUT', `/collections/${id}/rule`, rule, api);
  const register = async (id: string, collections: string[] = []) => {
    const url = `/masters/m1/minions/${id}`;
    const etag = (await world.admin.send('GET', url)).headers.get('etag');
    const condition: Record<string, string> = etag === null ? { 'if-none-match': '*' } : { 'if-match': etag };
    const response = await sendPlain(world.admin, 'PUT', url, { collections }, condition);
    assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response);
  };
  const sendInventory = (id: string, facts: object) =>
    sendPlain(world.admin, 'POST', '/inventories', { master: 'm1', minion_id: id, ...facts });
  const fetchMemberships = async (id: string) => {
    const { collections, rule_collections = [] } = toPlainBody(
      await world.admin.send('GET', `/masters/m1/minions/${id}`),
    );
    return { named: collections, ruled: rule_collections };
  };
  const fetchMembers = async (collection: string) => {
    const response = await world.admin.send('GET', `/masters/m1/minions?collection=${collection}`);
    return (toPlainBody(response).items as { id: string }[]).map(({ id }) => id);
  };

  test('setting a rule adds every matching minion, and removing the rule removes them', async () => {
    await sendInventory('web-1', { os: { name: 'Debian' }, roles: ['edge'] });
    await register('web-1', ['named']);
    await sendInventory('db-1', { os: { name: 'AlmaLinux' } });
    await register('db-1');
    await register('mute-1');
    await sendInventory('pending-1', { os: { name: 'Debian' } });
    const setResponse = await setRule('debian', DEBIAN);
    assert.equal(setResponse.status, 200);
    assert.deepEqual(toPlainBody(setResponse).rule, DEBIAN);
    assert.deepEqual(await fetchMembers('debian'), ['web-1']);
    assert.deepEqual(await fetchMemberships('web-1'), { named: ['named'], ruled: ['debian'] });
    // A rename keeps the rule.
    const renamed = await send('PATCH', '/collections/debian', { name: 'Debian' });
    assert.deepEqual(toPlainBody(renamed).rule, DEBIAN);
    await setRule('debian', { ...DEBIAN, op: 'ne' });
    assert.deepEqual(await fetchMembers('debian'), ['db-1']);
    const deleteResponse = await send('DELETE', '/collections/debian/rule');
    assert.equal(toPlainBody(deleteResponse).rule, undefined);
    assert.deepEqual(await fetchMembers('debian'), []);
  });

  test('a preview lists the minions that match, join and leave, and writes nothing', async () => {
    const preview = async (rule: object | null, id = 'debian') =>
      await sendPlain(world.admin, 'POST', `/collections/${id}/rule/preview`, { rule });
    const toMinionSummary = (...ids: string[]) => ({
      count: ids.length,
      minions: ids.map((id) => `m1/${id}`),
    });
    const warnings = [
      'a host could join debian by changing its own grains. The rule tests os.name, which hosts report themselves. To limit who can join, add conditions on master and minion_id',
    ];
    await setRule('debian', DEBIAN);
    await register('mute-1', ['debian']);
    const otherRule = {
      any: [
        { ...DEBIAN, op: 'ne' },
        { field: 'minion_id', op: 'eq', value: 'mute-1' },
      ],
    };
    assert.deepEqual(toPlainBody(await preview(otherRule)), {
      matching: toMinionSummary('db-1', 'mute-1'),
      joining: toMinionSummary('db-1'),
      leaving: toMinionSummary('web-1'),
      warnings,
    });
    assert.deepEqual(toPlainBody(await preview(DEBIAN)), {
      matching: toMinionSummary('web-1'),
      joining: toMinionSummary(),
      leaving: toMinionSummary(),
      warnings,
    });
    assert.deepEqual(toPlainBody(await preview(null)), {
      matching: toMinionSummary(),
      joining: toMinionSummary(),
      leaving: toMinionSummary('web-1'),
    });
    assert.deepEqual(await fetchMembers('debian'), ['mute-1', 'web-1']);
    assertProblem(await preview(DEBIAN, 'nothing'), 404, 'not_found');
    await register('mute-1');
  });

  test('an inventory, a registration or an explicit membership takes effect immediately', async () => {
    await setRule('debian', DEBIAN);
    await setRule('edge', { field: 'roles', op: 'eq', value: 'edge' });
    assert.deepEqual((await fetchMemberships('web-1')).ruled, ['debian', 'edge']);
    await sendInventory('web-1', { os: { name: 'Ubuntu' }, roles: ['edge'] });
    assert.deepEqual((await fetchMemberships('web-1')).ruled, ['edge']);
    assert.deepEqual((await register('pending-1')).rule_collections, ['debian']);
    // An explicit membership remains after the rule stops matching.
    assert.equal((await register('pending-1', ['debian'])).rule_collections, undefined);
    await sendInventory('pending-1', { os: { name: 'OpenBSD' } });
    assert.deepEqual(await fetchMemberships('pending-1'), { named: ['debian'], ruled: [] });
    await register('pending-1');
    assert.deepEqual(await fetchMemberships('pending-1'), { named: [], ruled: [] });
  });

  test('each membership change produces an event', async () => {
    await register('told-1');
    await sendInventory('told-1', { os: { name: 'Debian' }, roles: ['edge'] });
    await sendInventory('told-1', { os: { name: 'Debian' }, roles: ['edge'], hostname: 'same' });
    await sendInventory('told-1', {});
    const receivedEvents = await waitFor('the events', async () => {
      const messages = await readStream(world.bus, EVENTS_STREAM);
      const events = messages.map(({ data }) => decode(zCloudEvent, data));
      const minionEvents = events.filter(({ subject }) => subject === '/masters/m1/minions/told-1');
      return minionEvents.length === 6 ? minionEvents : undefined;
    });
    const updates = receivedEvents.filter(({ type }) => type === 'colonnade.minion.updated.v1');
    assert.deepEqual(
      updates.map(({ data }) => (toPlain(data) as { collections: string[] }).collections),
      [['debian', 'edge'], []],
    );
  });

  test('an invalid rule is rejected and changes nothing', async () => {
    await sendInventory('web-1', { os: { name: 'Debian' } });
    const before = toPlainBody(await world.admin.send('GET', '/collections/debian'));
    for (const badRule of [{}, { field: 'kernel', op: 'exists' }, { ...DEBIAN, op: 'regex' }, { all: [] }]) {
      const response = await setRule('debian', badRule);
      assert.equal(response.status, 422, JSON.stringify(toPlainBody(response)));
    }
    const url = '/collections/debian/rule';
    assertProblem(await sendPlain(world.admin, 'PUT', url, DEBIAN), 428, 'precondition_required');
    const stale = { 'if-match': '"other"' };
    assertProblem(await sendPlain(world.admin, 'PUT', url, DEBIAN, stale), 412, 'precondition_failed');
    assert.deepEqual(toPlainBody(await world.admin.send('GET', '/collections/debian')), before);
    assertProblem(await send('DELETE', '/collections/debian'), 409, 'conflict');
  });

  test('setting a rule needs permissions on all minions, because it can select any of them', async () => {
    const scopedEditor = await world.createScopedClient([{ role: 'editor', collections: ['debian'] }]);
    assertProblem(await setRule('debian', DEBIAN, scopedEditor), 403, 'forbidden');
    const viewer = await world.createClient(['viewer']);
    assertProblem(await setRule('debian', DEBIAN, viewer), 403, 'forbidden');
    const editor = await world.createClient(['editor']);
    assert.equal((await setRule('debian', DEBIAN, editor)).status, 200);
  });

  test('after concurrent changes, memberships reflect the latest rule and inventory', async () => {
    const names = ['race-1', 'race-2', 'race-3'];
    for (const name of names) await register(name);
    for (const os of ['Debian', 'Fedora', 'Debian']) {
      await Promise.all([
        setRule('debian', { ...DEBIAN, value: os }),
        ...names.map((name) => sendInventory(name, { os: { name: 'Debian' } })),
      ]);
    }
    const members = await fetchMembers('debian');
    assert.deepEqual(
      names.filter((name) => members.includes(name)),
      names,
    );
  });

  test("a minion's ETag covers all its memberships", async () => {
    await sendInventory('web-1', { os: { name: 'Debian' } });
    const url = '/masters/m1/minions/web-1';
    const etag = requireEtag(await world.admin.send('GET', url));
    await sendInventory('web-1', { os: { name: 'Ubuntu' } });
    const staleResponse = await sendPlain(world.admin, 'PUT', url, { collections: [] }, { 'if-match': etag });
    assertProblem(staleResponse, 412, 'precondition_failed');
  });

  test('a rule is exported with its collection, and an import can set, keep or remove it', async () => {
    const sendNdjson = async (method: string, path: string, body?: string) => {
      const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' };
      const response = await fetch(new URL(path, world.api.url), {
        method,
        headers,
        ...(body ? { body } : {}),
      });
      const text = await response.text();
      assert.equal(response.status, 200, text);
      return text;
    };
    const fetchRule = async (id: string) =>
      toPlainBody(await world.admin.send('GET', `/collections/${id}`)).rule;
    const combinedRule = { all: [DEBIAN, { field: 'properties.load', op: 'eq', value: 1.5 }] };
    await sendPlain(world.admin, 'POST', '/collections', { id: 'carried', name: 'carried' });
    assert.equal((await setRule('carried', combinedRule)).status, 200);
    await sendInventory('carried-1', { os: { name: 'Debian' }, properties: { load: 1.5 } });
    await register('carried-1');
    const lines = (await sendNdjson('GET', '/export?format=json')).split('\n');
    const line = lines.find((candidate) => candidate.includes('"id":"carried"')) ?? '';
    assert.deepEqual(JSON.parse(line).rule, combinedRule);
    const text = await sendNdjson('GET', '/export?format=yaml');
    assert.match(text, /id: carried\n(?:.*\n)*?rule:\n/u);
    const put = async (record: object) => {
      const report = JSON.parse(await sendNdjson('POST', '/import', JSON.stringify(record)));
      return report.counts.collections as { updated: number; unchanged: number };
    };
    assert.equal((await put(JSON.parse(line))).unchanged, 1);
    // Omitting the rule keeps it, null removes it and its members, and importing the export restores it.
    await put({ kind: 'collection', id: 'carried', name: 'renamed' });
    assert.deepEqual(await fetchRule('carried'), combinedRule);
    assert.deepEqual(await fetchMembers('carried'), ['carried-1']);
    assert.equal((await put({ kind: 'collection', id: 'carried', name: 'renamed', rule: null })).updated, 1);
    assert.equal(await fetchRule('carried'), undefined);
    assert.deepEqual(await fetchMembers('carried'), []);
    await put(JSON.parse(line));
    assert.deepEqual(await fetchRule('carried'), combinedRule);
    assert.deepEqual(await fetchMembers('carried'), ['carried-1']);
    await put({ kind: 'collection', id: 'carried-2', name: 'new', rule: DEBIAN });
    assert.ok((await fetchMembers('carried-2')).includes('carried-1'));
  });

  test('an import rejects a record with an invalid rule', async () => {
    const buildBody = (rule: unknown) =>
      JSON.stringify({ kind: 'collection', id: 'debian', name: 'debian', rule });
    const tryImport = async (text: string) => {
      const headers = { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/x-ndjson' };
      const response = await fetch(new URL('/import', world.api.url), {
        method: 'POST',
        headers,
        body: text,
      });
      return [response.status, await response.text()] as const;
    };
    const before = toPlainBody(await world.admin.send('GET', '/collections/debian'));
    for (const rule of ['web', {}, { field: 'kernel', op: 'exists' }, { all: [] }]) {
      const [status, text] = await tryImport(buildBody(rule));
      assert.equal(status, 422, text);
      assert.match(text, /line 1: rule.*nothing was imported/u);
    }
    assert.deepEqual(toPlainBody(await world.admin.send('GET', '/collections/debian')), before);
  });
});
