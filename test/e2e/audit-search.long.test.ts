import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { type ApiClient, createApiClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

type Created = { id: string; pid: string; token: string; instance: string; identity: { token: string } };

const receiver = createServer((_, response) => response.end());
let webhook: string;
let world: TestStack;
before(async () => {
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  webhook = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  world = await startTestStack({
    exchangePort: 0,
    env: { REQUEST_BUDGET_MS: '30000', WEBHOOK_ORIGINS: webhook },
  });
});
after(() => world[Symbol.asyncDispose]());
after(() => receiver[Symbol.asyncDispose]());

const connect = (token: string) => createApiClient(world.stack.api.url, token);

async function post(url: string, body?: object, api: ApiClient = world.api, headers = {}): Promise<Created> {
  return toPlain((await api.send('POST', url, body && fromPlain(body), headers)).value ?? null) as Created;
}

function colonnade(...args: string[]) {
  const { api, secrets, dir, auditLog } = world.stack;
  return runInProcess(args, {
    cwd: dir,
    env: {
      COLONNADE_URL: api.url,
      COLONNADE_TOKEN_FILE: secrets.adminTokenFile,
      COLONNADE_AUDIT_LOG: auditLog,
      XDG_CONFIG_HOME: dir,
    },
  });
}

/** Returns `USER STATUS NAME` for the HTTP requests that `audit list` finds, oldest first, if `audit find` agrees. */
async function search(...filter: string[]): Promise<string[]> {
  const { items } = (await waitFor(
    'the log',
    async () => {
      const { stdout, stderr } = await colonnade('audit', 'list', '--json', ...filter);
      return !stderr.includes('is behind') && { items: JSON.parse(stdout).items };
    },
    { limitMs: 60_000 },
  )) as { items: Record<string, string>[] };
  const listed = items.filter(({ uri }) => uri?.startsWith('/')).reverse();
  const found = (await colonnade('audit', 'find', '--json', ...filter)).stdout
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
    .filter(({ stage, requestURI }) => stage === 'ResponseComplete' && requestURI.startsWith('/'));
  assert.deepEqual(
    found.map(({ auditID }) => auditID),
    listed.map(({ audit_id }) => audit_id),
  );
  return listed.map(({ user, status, name }) => `${user} ${status} ${name}`);
}

test('the verbs replace and seal find only the edits that did that to a secret field', async () => {
  const { pid } = await post('/pillars', { tgt_type: 'root', name: 'fields', value: { key: 'first' } });
  for (const [sub, outline] of Object.entries({
    sealer: { key: { '!secret': 'first' } },
    replacer: { key: { '!secret': 'second' } },
    remover: { port: 'none' },
  })) {
    const api = connect((await post('/tokens', { sub, roles: ['editor'] })).token);
    await api.send('PUT', `/pillars/${pid}/outline`, fromPlain({ outline }), { 'if-match': '*' });
  }
  assert.deepEqual(await search('--name', 'fields', '--verb', 'replace'), ['replacer 200 fields']);
  assert.deepEqual(await search('--name', 'fields', '--verb', 'seal'), ['sealer 200 fields']);
});

test('a search follows a secret across a rename, by either name', async () => {
  const { pid } = await post('/pillars', { tgt_type: 'root', name: 'db_pw', value: 'a', is_secret: true });
  await post(`/pillars/${pid}/reveal`);
  await post(`/pillars/${pid}/rename`, { name: 'db_password' }, world.api, { 'if-match': '*' });
  await post(`/pillars/${pid}/reveal`);
  const history = ['201 db_pw', '200 db_pw', '200 db_pw', '200 db_password'].map(
    (row) => `bootstrap-admin ${row}`,
  );
  assert.deepEqual(await search('--name', 'db_password'), history);
  assert.deepEqual(await search('--name', 'db_pw'), history);
});

test("a workload's read is a reveal of each of its secrets", async () => {
  await post('/tasks/templates', { id: 'deploy', name: 'deploy', schema: { type: 'object' } });
  const pillars = [
    { name: 'deploy_key', value: 'b', is_secret: true },
    { name: 'deploy_port', value: 'c' },
  ];
  await world.addMaster('m1');
  await createEstateWriter(world.api).minion('m1', 'web-1', []);
  const minions = [{ master: 'm1', minion_id: 'web-1' }];
  const { id, identity } = await post('/tasks', { tpl_id: 'deploy', minions, pillars });
  // crypto-kms rejects all tasks until it has seen two heartbeats from pillar-api.
  await waitFor('the read', () => connect(identity.token).call('GET', '/identity/pillars'), {
    limitMs: 60_000,
  });
  const filter = ['--user', `task:${id}`, '--name'];
  assert.deepEqual(await search(...filter, 'deploy_key'), [`task:${id} 200 deploy_key`]);
  assert.deepEqual(await search(...filter, 'deploy_port'), []);
  assert.match((await colonnade('audit', 'list', '--kind', 'reveal')).stdout, /task:.*deploy_key/u);
});

test("a token's ID finds what it did, and its use after it was deleted", async () => {
  const createToken = () => post('/tokens', { sub: 'ann', roles: ['editor'] });
  const leaked = await createToken();
  const other = await createToken();
  const createCollection = (id: string, token: string) =>
    post('/collections', { id, name: id }, connect(token));
  await createCollection('by-leaked', leaked.token);
  await createCollection('by-other', other.token);
  await createCollection('by-guess', `col_${leaked.id}_${'a'.repeat(43)}`);
  await world.api.call('DELETE', `/tokens/${leaked.id}`);
  await createCollection('by-deleted', leaked.token);
  assert.deepEqual(await search('--token-id', leaked.id), ['ann 201 by-leaked', 'system:anonymous 401 ']);
  const mistake = await colonnade('audit', 'list', '--token-id', other.token);
  assert.deepEqual([mistake.code, mistake.stderr.includes(other.token)], [2, false]);
});

test('the request ID of an error finds its record, and so does an ID that a client chose with that prefix', async () => {
  const { instance } = await post('/collections', {});
  assert.match(instance, /^urn:uuid:/u);
  assert.equal((await search('--audit-id', instance)).length, 1);
  await post('/collections', { id: 'chosen', name: 'chosen' }, world.api, { 'audit-id': 'urn:uuid:chosen' });
  assert.deepEqual(await search('--audit-id', 'urn:uuid:chosen'), ['bootstrap-admin 201 chosen']);
});

test('a search accepts the words that the CLI prints, in any letter case', async () => {
  const asUser = async (sub: string) => connect((await post('/tokens', { sub, roles: ['editor'] })).token);
  await post('/collections', { id: 'shop', name: 'shop' });
  await world.addMaster('staging', ['stage']);
  await post('/pillars', { tgt_type: 'root', name: 'motd', value: 'a' }, await asUser('eve'));
  await post('/pillars', { tgt_type: 'root', env: 'stage', name: 'motd', value: 'a' }, await asUser('Eve'));
  await post(
    '/pillars',
    { tgt_type: 'collection', tgt_id: 'shop', name: 'motd', value: 'b' },
    await asUser('Max'),
  );
  for (const [filter, users] of Object.entries({
    '--namespace base': ['eve'],
    '--namespace stage': ['Eve'],
    '--namespace root': ['eve', 'Eve'],
    '--namespace shop': ['Max'],
    '--namespace SHOP --verb Created --resource Pillar': ['Max'],
    '--user max': ['Max'],
    '--user eve': ['eve'],
    '--user EVE': ['eve', 'Eve'],
  }))
    assert.deepEqual(
      await search('--name', 'motd', ...filter.split(' ')),
      users.map((user) => `${user} 201 motd`),
      filter,
    );
});

test('an empty search says which filter matched nothing, and an impossible one is refused', async () => {
  for (const command of ['list', 'find']) {
    const run = (filter: string) => colonnade('audit', command, ...filter.split(' '));
    assert.match((await run('--user nobody --name motd')).stderr, /^no record has this user$/mu);
    assert.match(
      (await run('--user MAX --name nothing --since 1h')).stderr,
      /^no record in this period has this name$/mu,
    );
    assert.match((await run('--user eve --verb delete')).stderr, /each filter matches some records/u);
    assert.match((await run('--user max')).stderr, /letter case was ignored/u);
    assert.equal((await run('--user eve')).stderr, '');
    for (const filter of ['--user eve --user Max', '--since 1h --until 2h'])
      assert.equal((await run(filter)).code, 2, filter);
  }
  for (const query of ['user=eve&user=Max', 'since=2026-01-02T00:00:00Z&until=2026-01-01T00:00:00Z'])
    assert.equal((await world.api.send('GET', `/audit?${query}`)).status, 422, query);
});

test('a revocation and exposure name what the user set up, for as long as it works', async () => {
  const leaver = connect((await post('/tokens', { sub: 'leaver', roles: ['admin'] })).token);
  await post('/services', { id: 'billing', types: [] }, leaver);
  const key = await post('/services/billing/enrolments', {}, leaver);
  const revokedKey = await post('/services/billing/enrolments', {}, leaver);
  await world.api.call('DELETE', `/services/billing/enrolments/${revokedKey.id}`);
  await post('/services/billing/enrolments', {});
  const subscription = { events: ['pillar.*'], webhook };
  await post('/services', { id: 'relay', types: [], subscription }, leaver);
  await post('/masters', { id: 'm2' }, leaver);
  await post('/masters/m2/tokens', {}, leaver);
  await post('/repositories', { id: 'main', owns: [{ kind: 'collection', id: 'shop' }] }, leaver);
  await search('--user', 'leaver');
  for (const command of ['revocation create', 'exposure']) {
    const { stderr } = await colonnade(...command.split(' '), '--user', 'leaver');
    assert.deepEqual(
      stderr.match(/(?<=run: colonnade ).*/gu)?.map((line) => line.replace(/(?<=delete m2) .*/u, '')),
      [
        'subscription get relay',
        `service unenrol billing ${key.id}`,
        'master token delete m2',
        'master get m2',
        'repository get main',
      ],
      stderr,
    );
  }
});

test("a key that has outlived its enrollment is named, and so is a webhook's secret that the user saw", async () => {
  const { id, token } = await post('/tokens', { sub: 'gone', roles: ['admin'] });
  const gone = connect(token);
  await post('/services', { id: 'ledger', types: [] });
  const key = await post('/services/ledger/enrolments', { expires_in_s: 60 }, gone);
  {
    await using store = await openSqliteStore({ path: world.stack.storePath });
    const { clock } = await store.snapshot({
      since: undefined,
      scopes: [],
      collections: false,
      masters: [],
      minions: [],
    });
    const credentials = [{ service: 'ledger', id: key.id, kind: 'enrollment', expiresAtMs: 1 }] as const;
    await store.recordMinionEvidence({ clock, nowMs: Date.now(), outcomes: [], credentials });
  }
  for (const service of ['read', 'rotated'])
    await post('/services', { id: service, types: [], subscription: { events: ['pillar.*'], webhook } });
  await post('/services/read/webhook-secret', undefined, gone);
  await post('/services/rotated/webhook-secret/rotate', undefined, gone, { 'if-match': '*' });
  await world.api.call('DELETE', `/tokens/${id}`, undefined, { 'if-match': '*' });
  await search('--user', 'gone');
  for (const command of ['revocation create', 'exposure']) {
    const { stderr } = await colonnade(...command.split(' '), '--user', 'gone');
    assert.deepEqual(
      stderr.match(/(?<=run: colonnade )(?:subscription|service) .*/gu),
      [
        'subscription rotate-secret rotated',
        'subscription rotate-secret read',
        `service unenrol ledger ${key.id}`,
      ],
      stderr,
    );
    assert.match(stderr, /has expired, but a key that was enrolled with it still works/u);
  }
});
