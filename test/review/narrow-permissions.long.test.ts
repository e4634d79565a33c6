// Credentials that can do only one thing, and what callers may learn. Each test continues from the previous one.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { inspect } from 'node:util';
import { type ApiClient, type BridgeClient, createApiClient } from '@colonnade/embedded';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

type Row = Record<string, unknown>;

let world: TestStack;
let write: ReturnType<typeof createEstateWriter>;
let east: BridgeClient;
let west: BridgeClient;
before(async () => {
  world = await startTestStack({ env: { PILLARENV_POLICY: 'trust', DENIALS_PER_MINUTE: '10000' } });
  write = createEstateWriter(world.api);
  east = world.bridge(await world.addMaster('east'));
  west = world.bridge(await world.addMaster('west'));
  await addUser('lead', { roles: ['viewer'] });
});
after(() => world[Symbol.asyncDispose]());

const ANY_VERSION = { 'if-match': '*' };
const IF_ABSENT = { 'if-none-match': '*' };

async function callApi(client: ApiClient, route: string, body?: object, headers = {}): Promise<Row> {
  const [method = '', url = ''] = route.split(' ');
  const response = await sendPlain(client, method, url, body, { 'colonnade-reason': 'Testing', ...headers });
  return { ...toPlainBody(response), status: response.status };
}

async function callOk(route: string, body?: object, headers = {}, client = world.api): Promise<Row> {
  const response = await callApi(client, route, body, headers);
  assert.ok(Number(response.status) < 300, JSON.stringify(response));
  return response;
}

async function addUser(sub: string, permissions: object, creator = world.api) {
  const { id, token } = await callOk('POST /tokens', { sub, ...permissions }, {}, creator);
  return Object.assign(createApiClient(world.stack.api.url, String(token)), { id });
}

const collectionTarget = (id: string) => ({ tgt_type: 'collection', collection_id: id });
const addSecret = (collection: string, name: string) =>
  callOk('POST /pillars', { ...collectionTarget(collection), name, value: 'hunter2', is_secret: true });

describe('exposure', () => {
  async function listExposure(query: string): Promise<string[]> {
    const rows = new Set<string>();
    let cursor: unknown = '';
    while (cursor !== null) {
      const page = await callOk(`GET /exposure?${query}${cursor && `&cursor=${cursor}`}`);
      for (const { name, why, proposal } of page.items as Row[])
        rows.add(`${name} ${why}${proposal ? ' (proposed)' : ''}`);
      cursor = page.next_cursor;
    }
    return [...rows].sort();
  }
  const waitForExposure = (query: string, row: string) =>
    waitFor(`${row} for ${query}`, async () => (await listExposure(query)).includes(row));

  test('warns about a name that no record has', async () => {
    const response = await callApi(world.api, 'GET /exposure?user=Lead');
    assert.deepEqual([response.items, response.next_cursor], [[], null]);
    assert.match(String(response.limits), /Warning: no token, .* names the user Lead.* lead/u);
    assert.deepEqual(await listExposure('user=lead'), []);
  });

  test('follows the tokens that a user created, even after they are deleted', async () => {
    await write.collection('vault');
    const { pid } = await addSecret('vault', 'root_key');
    const middle = await addUser('middle', { roles: ['admin'] }, await addUser('boss', { roles: ['admin'] }));
    const reader = await addUser('reader', { roles: ['secret-reader'] }, middle);
    await callOk(`POST /pillars/${pid}/reveal`, undefined, {}, reader);
    await waitForExposure('user=boss', 'root_key revealed');
    for (const { id } of [reader, middle]) await callOk(`DELETE /tokens/${id}`);
    assert.deepEqual(await listExposure('user=boss'), ['root_key revealed']);
    assert.deepEqual(await listExposure('user=lead'), []);
  });

  test('follows a token that is named after the user, even after it is deleted', async () => {
    const { pid } = await addSecret('vault', 'vendor_key');
    const token = await addUser('token/vendor', { roles: ['secret-reader'] });
    await callOk(`POST /pillars/${pid}/reveal`, undefined, {}, token);
    await waitForExposure('user=vendor', 'vendor_key revealed');
    const fetchLimits = async (user: string) => String((await callOk(`GET /exposure?user=${user}`)).limits);
    const limits = await fetchLimits('vendor');
    assert.match(limits, new RegExp(`${token.id} of token/vendor still works`, 'u'));
    assert.doesNotMatch(limits, /Warning/u);
    assert.match(await fetchLimits('vendor@example.com'), /Warning: no token/u);
    await callOk(`DELETE /tokens/${token.id}`);
    assert.deepEqual(await listExposure('user=vendor'), ['vendor_key revealed']);
  });

  test('lists a proposed secret for its author and for whoever revealed it, before and after it is applied', async () => {
    const author = await addUser('author', { roles: ['editor'] });
    const reviewer = await addUser('reviewer', { roles: ['secret-reader'] });
    const secret = { ...collectionTarget('vault'), name: 'offered', value: 'hunter2', is_secret: true };
    const { id } = await callOk('POST /pillars?propose=true', secret, {}, author);
    assert.deepEqual(await listExposure('user=author'), ['offered wrote (proposed)']);
    const [{ pid } = {}] = (await callOk('GET /exposure?user=author')).items as Row[];
    await callOk(`POST /pillars/${pid}/reveal?proposal=${id}`, undefined, {}, reviewer);
    await waitForExposure('user=reviewer', 'offered revealed (proposed)');
    await callOk(`POST /proposals/${id}/apply`, {}, {}, author);
    assert.deepEqual(await listExposure('user=reviewer'), ['offered revealed']);
    assert.deepEqual(await listExposure('user=author'), ['offered wrote']);
  });

  test('lists nothing for a proposal to unseal, because it holds no plaintext', async () => {
    const { pid } = await addSecret('vault', 'stays');
    const opener = await addUser('opener', { roles: ['editor', 'secret-reader'] });
    await callOk(`POST /pillars/${pid}/unseal?propose=true`, undefined, ANY_VERSION, opener);
    await waitFor('the audit record', async () => {
      const { items } = await callOk('GET /audit?resource=pillars/unseal');
      return (items as Row[]).length > 0;
    });
    assert.deepEqual(await listExposure('user=lead'), []);
  });

  test('lists a field for everyone while a proposal shows its plain value', async () => {
    const outline = { key: { '!secret': 'hunter2' } };
    const pillar = { ...collectionTarget('vault'), name: 'field' };
    // An import may only bring back a plain value that the field has had.
    const value = { key: 'none' };
    const { pid } = await callOk('POST /pillars', { ...pillar, value });
    await callOk(`PUT /pillars/${pid}/outline`, { outline }, { 'if-match': '*' });
    const response = await fetch(`${world.stack.api.url}/import?propose=true&replace_secrets=true`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${world.stack.secrets.adminToken}`,
        'content-type': 'application/x-ndjson',
        'colonnade-reason': 'Testing',
      },
      body: JSON.stringify({ kind: 'pillar', ...pillar, value }),
    });
    assert.equal(response.status, 202, await response.text());
    assert.deepEqual(await listExposure('user=lead'), ['field was-plain']);
    const [{ id } = {}] = (await callOk('GET /proposals?state=open')).items as Row[];
    await callOk(`POST /proposals/${id}/close`);
    assert.deepEqual(await listExposure('user=lead'), ['field was-plain']);
    await callOk(`PUT /pillars/${pid}/outline`, { outline }, ANY_VERSION);
    assert.deepEqual(await listExposure('user=lead'), []);
  });

  test('lists a secret that takes the place of a plain value in a closed proposal, until it is replaced', async () => {
    const proposeAndClose = async (name: string, content: object, query = '') => {
      const body = { ...collectionTarget('vault'), name, ...content };
      const { id } = await callOk('POST /pillars?propose=true', body);
      await callOk(`POST /proposals/${id}/close${query}`);
    };
    await proposeAndClose('erased', { value: 'hunter2' }, '?erase=true');
    await proposeAndClose('hidden_in_proposal', { value: 'hunter2', is_secret: true });
    await proposeAndClose('same_key', { value: { key: 'hunter2' } });
    await proposeAndClose('other_key', { value: { user: 'ann' } });
    await addSecret('vault', 'hidden_in_proposal');
    const { pid } = await addSecret('vault', 'erased');
    await callOk(`POST /pillars/${pid}/rename`, { name: 'renamed' }, ANY_VERSION);
    const outline = { user: 'ann', key: { '!secret': 'hunter2' } };
    for (const name of ['same_key', 'other_key'])
      await callOk('POST /pillars', { ...collectionTarget('vault'), name, outline });
    assert.deepEqual((await listExposure('user=lead')).sort(), ['renamed was-plain', 'same_key was-plain']);
    await callOk(`POST /pillars/${pid}/replace`, { value: 'another' }, ANY_VERSION);
    assert.deepEqual(await listExposure('user=lead'), ['same_key was-plain']);
  });

  test('follows a minion through renames and moves, in both directions', async () => {
    for (const id of ['early', 'late']) {
      await write.collection(id);
      await addSecret(id, `${id}_key`);
    }
    await write.minion('east', 'first', ['early']);
    await callOk('PUT /masters/east/minions/first', { collections: [] }, ANY_VERSION);
    await callOk('POST /masters/east/minions/first/move', { id: 'second' }, ANY_VERSION);
    await callOk('POST /masters/east/minions/second/move', { master: 'west' }, ANY_VERSION);
    await callOk('PUT /masters/west/minions/second', { collections: ['late'] }, ANY_VERSION);
    for (const query of ['master=west&minion_id=second', 'master=east&minion_id=first'])
      assert.deepEqual(await listExposure(query), ['early_key former-scope', 'late_key scope']);
    const { limits } = await callOk('GET /exposure?master=west&minion_id=second');
    assert.match(String(limits), /east\/second, east\/first/u);
  });

  test('includes the environments that a minion requested under PILLARENV_POLICY=trust', async () => {
    await write.minion('east', 'bare', []);
    assert.deepEqual(await listExposure('master=east&minion_id=bare'), []);
    assert.ok('pillar' in (await east.requestPillar({ minionId: 'bare', pillarenv: 'collection:early' })));
    await waitForExposure('master=east&minion_id=bare', 'early_key former-scope');
  });
});

test('a refusal tells a scoped editor nothing about minions or pillars outside their scope', async () => {
  await write.collection('team');
  await write.minion('east', 'outsider', ['team']);
  await write.pillar({ tgt_type: 'root' }, 'backup', { hour: 3 });
  const editor = await addUser('team', { scoped_roles: [{ role: 'editor', collections: ['team'] }] });
  const probe = { ...collectionTarget('team'), name: 'probe', outline: { '!ref': 'backup:hour:minute' } };
  const refusal = await callApi(editor, 'POST /pillars', probe);
  assert.equal(refusal.status, 409);
  assert.match(String(refusal.detail), /would break references: probe/u);
  assert.doesNotMatch(JSON.stringify(refusal), /outsider|hour/u);
  assert.match(String((await callApi(world.api, 'POST /pillars', probe)).detail), /east\/outsider/u);

  await callOk('PUT /schemas/root%3Aport', { schema: { type: 'integer' } }, IF_ABSENT);
  const violationResponse = await callApi(editor, 'POST /pillars', {
    ...collectionTarget('team'),
    name: 'port',
    value: 'x',
  });
  assert.match(String(violationResponse.detail), /port must be integer/u);
  assert.doesNotMatch(JSON.stringify(violationResponse), /outsider/u);
});

describe('under a protection', () => {
  const buildCertificateOutline = (names: string[]) => ({
    '!generate': { type: 'certificate', per: 'minion', ca: 'ca', names },
  });
  const sendInventory = (client: ApiClient, master: string, os: string) =>
    callApi(client, 'POST /inventories', { master, minion_id: 'shop-1.example', os: { name: os } });
  const users = new Map<string, ApiClient>();
  const getClient = (name: string) => users.get(name) as ApiClient;

  before(async () => {
    await callOk('POST /authorities', { name: 'ca', names: ['*.svc.example'] });
    for (const id of ['prod', 'tls', 'bsd', 'lab']) await write.collection(id);
    await callOk('PUT /collections/bsd/rule', { field: 'os.name', op: 'eq', value: 'FreeBSD' }, ANY_VERSION);
    await callOk(
      'PUT /collections/tls/rule',
      { field: 'minion_id', op: 'glob', pattern: '*.auto' },
      ANY_VERSION,
    );
    for (const id of ['shop-1.example', 'shop-2.example']) await write.minion('east', id, ['prod', 'tls']);
    const outline = buildCertificateOutline([`\${colonnade:host}.svc.example`, 'all.svc.example']);
    await callOk('POST /pillars', { ...collectionTarget('tls'), name: 'tls', outline });
    await callOk('PUT /masters/west', { envs: [], on_unknown_minion: 'register' }, ANY_VERSION);
    await callOk('POST /tasks/templates', { id: 'deploy', name: 'Deploy', schema: { type: 'object' } });
    for (const name of ['tasks', 'inventories', 'deletions'])
      users.set(name, await addUser(name, { roles: ['editor'] }));
  });

  test("a token for a master's inventories can do nothing else", async () => {
    const sender = await addUser('sender', { inventories_of: 'east' });
    users.set('sender', sender);
    assert.equal((await sendInventory(sender, 'east', 'Debian')).status, 201);
    assert.equal((await sendInventory(sender, 'west', 'Debian')).status, 403);
    const minion = '/masters/east/minions/shop-1.example';
    for (const route of ['GET /collections', 'GET /proposals', `GET ${minion}/inventory`])
      assert.equal((await callApi(sender, route)).status, 403, route);
    for (const route of [`DELETE ${minion}`, `DELETE ${minion}/inventory`])
      assert.equal((await callApi(sender, route, undefined, ANY_VERSION)).status, 403, route);
    const listed = ((await callOk('GET /tokens')).items as Row[]).find(({ sub }) => sub === 'sender');
    assert.deepEqual([listed?.roles, listed?.inventories_of], [[], 'east']);
    for (const invalidFields of [{ inventories_of: 'north' }, { inventories_of: 'east', roles: ['viewer'] }])
      assert.equal(
        (await callApi(world.api, 'POST /tokens', { sub: 'wrong', ...invalidFields })).status,
        422,
      );
  });

  test('each kind of trust allows only its own kind of write', async () => {
    const protect = (trusted: string[]) =>
      callApi(
        world.api,
        'PUT /protections/prod',
        { collection: 'prod', approvers: ['lead'], trusted },
        IF_ABSENT,
      );
    assert.equal((await protect(['tasks:everything'])).status, 422);
    const kinds = ['tasks', 'inventories', 'deletions'];
    const { notes } = await protect([
      ...kinds.map((kind) => `${kind}:${kind}`),
      'sender:inventories',
      'tool',
    ]);
    assert.match(String(notes), /tool is trusted with tasks, inventories and deletions/u);
    const task = { tpl_id: 'deploy', collections: ['prod'], pillars: [{ name: 'release', value: 2 }] };
    const writes: Record<string, (client: ApiClient) => Promise<Row>> = {
      tasks: (client) => callApi(client, 'POST /tasks', task),
      inventories: (client) => sendInventory(client, 'east', 'FreeBSD'),
      deletions: (client) =>
        callApi(client, 'DELETE /masters/east/minions/shop-2.example', undefined, ANY_VERSION),
    };
    for (const [kind, attempt] of Object.entries(writes)) {
      for (const other of kinds.filter((candidate) => candidate !== kind))
        assert.match(String((await attempt(getClient(other))).detail), /held by/u, `${kind} by ${other}`);
      assert.ok(Number((await attempt(getClient(kind))).status) < 300, kind);
    }
    assert.equal((await sendInventory(getClient('sender'), 'east', 'Debian')).status, 200);
  });

  test("no write gives an unprotected minion a protected minion's certificate name", async () => {
    const assertRefused = ({ status, detail }: Row) =>
      assert.deepEqual([status, /shop-1\.svc\.example.*protection prod/iu.test(String(detail))], [409, true]);
    const join = (id: string, collection: string) =>
      callApi(world.api, `PUT /masters/west/minions/${id}`, { collections: [collection] }, IF_ABSENT);
    assertRefused(await join('shop-1.lab', 'tls'));
    assertRefused(await join('SHOP-1.lab', 'tls'));
    assert.equal((await join('shop-7.lab', 'tls')).status, 201);
    assertRefused(
      await callApi(
        world.api,
        'POST /masters/west/minions/shop-7.lab/move',
        { id: 'shop-1.lab' },
        ANY_VERSION,
      ),
    );
    assert.equal((await join('lab-1', 'lab')).status, 201);
    const shared = { '!generate': { type: 'certificate', ca: 'ca', names: ['shop-1.svc.example'] } };
    for (const outline of [buildCertificateOutline(['shop-1.svc.example']), shared])
      assertRefused(
        await callApi(world.api, 'POST /pillars?force=true', {
          ...collectionTarget('lab'),
          name: 'x',
          outline,
        }),
      );
  });

  test('the generator refuses that name to a minion that registers itself', async () => {
    const merge = async (bridge: BridgeClient, minionId: string) =>
      inspect(await bridge.requestPillar({ minionId, pillarenv: 'auto' }), { depth: 4 });
    assert.match(await merge(west, 'shop-8.auto'), /BEGIN CERTIFICATE/u);
    assert.match(await merge(west, 'shop-1.auto'), /protection prod/u);
    assert.match(await merge(east, 'shop-1.example'), /BEGIN CERTIFICATE/u);
  });
});
