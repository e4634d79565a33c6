import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { runAsOnTerminal, runInProcess } from '@colonnade/test-support/cli/in-process';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient, type ExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { SAMPLE_TEAMS } from '@colonnade/test-support/pillar-api/teams';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';

type Caller = ExchangeTestClient['admin'];
type Event = { id: string; type: string; subject: string; data: Record<string, unknown> };

const IF_EXISTS = { 'if-match': '*' };
const NOTES = [{ type: 'note' }];

/** Tests what a team can do with its services, and which events reach them. */
export function defineTeamServiceTests(createStoreEnv: () => Promise<Record<string, string>>): void {
  const resources = new AsyncDisposableStack();
  let client: ExchangeTestClient;
  let admin: Caller;
  let web: Caller;
  let viewer: Caller;
  let cliContext: { env: Record<string, string>; cwd: string };
  let allowed: { origin: string; paths: string[] };
  let forbidden: typeof allowed;

  async function ok(caller: Caller, request: string, body?: unknown, headers: object = {}) {
    const response = await caller(request, body, headers);
    assert.ok(response.status < 300, `${request}: ${response.text}`);
    return response;
  }

  async function startReceiver() {
    const paths: string[] = [];
    const server = createServer((request, response) => {
      paths.push(String(request.url));
      response.writeHead(307, { location: forbidden.origin }).end();
    });
    await once(resources.use(server).listen(0, '127.0.0.1'), 'listening');
    return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, paths };
  }

  /** Retries a conflict, because a process that is slow to describe itself passes for an older one. */
  const subscribe = (caller: Caller, id: string, body: object, query = '') =>
    eventually('an answer', async () => {
      const response = await caller(`PUT /services/${id}/subscription${query}`, body, IF_EXISTS);
      return response.status !== 409 && response;
    });
  const publish = (host: { call: Caller }, id: string) => ok(host.call, 'POST /events', { id, type: 'note' });
  const writePillar = (name: string, target: object) =>
    ok(admin, 'POST /pillars', { name, value: 1, ...target });
  const inCollection = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const addMinion = (name: string, collections: string[] = []) =>
    ok(admin, `PUT /masters/${name.replace('/', '/minions/')}`, { collections }, { 'if-none-match': '*' });

  /** Returns the events before a last one that every subscriber here may see. */
  async function drain(host: { receive(count: number): Promise<unknown[]> }): Promise<Event[]> {
    const name = `end_${randomBytes(4).toString('hex')}`;
    await writePillar(name, inCollection('web'));
    const events: Event[] = [];
    while (!events.some(({ data }) => data?.name === name))
      events.push(...((await host.receive(1)) as Event[]));
    return events.filter(({ data }) => !String(data?.name).startsWith('end_'));
  }

  before(async () => {
    const dir = resources.use(await tempDir('teams')).path;
    const SIGN_IN_FILE = path.join(dir, 'sign-in.json');
    const settings = { url: 'https://pillars.example', teams: SAMPLE_TEAMS };
    await writeFile(SIGN_IN_FILE, JSON.stringify(settings), { mode: 0o600 });
    allowed = await startReceiver();
    forbidden = await startReceiver();
    const env = {
      ...(await createStoreEnv()),
      SIGN_IN_FILE,
      WEBHOOK_ORIGINS: allowed.origin,
      DELIVERY_ATTEMPTS_S: '2',
      DENIALS_PER_MINUTE: '10000',
    };
    const { stack } = resources.use(await startTestStack({ exchangePort: 0, mergers: 0, env }));
    client = createExchangeTestClient(stack);
    admin = client.admin;
    for (const id of ['m1', 'elsewhere']) await ok(admin, 'POST /masters', { id, envs: ['prod', 'stage'] });
    for (const id of ['web', 'db', 'monitoring']) await ok(admin, 'POST /collections', { id, name: id });
    const createMember = (role: string): Promise<string> =>
      eventually('a token', async () => {
        const body = { sub: `token/${role}`, team_roles: [{ role, team: 'web' }] };
        return (await ok(admin, 'POST /tokens', body)).token;
      });
    const token = await createMember('editor');
    web = client.withToken(token);
    viewer = client.withToken(await createMember('viewer'));
    const COLONNADE_TOKEN_FILE = path.join(dir, 'token');
    await writeFile(COLONNADE_TOKEN_FILE, token, { mode: 0o600 });
    cliContext = { env: { HOME: dir, COLONNADE_URL: stack.api.url, COLONNADE_TOKEN_FILE }, cwd: dir };
  });
  after(() => resources.disposeAsync());

  test("a team can't reach another's service, or tell whether it exists", async () => {
    const { enrolment } = await client.register('db-ledger', { subscription: { events: ['db-ledger:*'] } });
    const requests: [string, object?][] = [
      ['GET '],
      ['PUT ', { types: [] }],
      ['DELETE '],
      ...['enrolments', 'subscription', 'dead-letters', 'events', 'refusals'].map((part): [string] => [
        `GET /${part}`,
      ]),
      ...[
        'enrolments',
        'webhook-secret',
        'webhook-secret/rotate',
        'dead-letters/replay',
        'dead-letters/discard',
      ].map((part): [string] => [`POST /${part}`]),
      ['PUT /subscription', { events: ['pillar.*'] }],
      ['DELETE /subscription'],
      [`DELETE /enrolments/${enrolment}`],
    ];
    for (const id of ['db-ledger', 'db-absent']) {
      for (const [request, body = request.startsWith('GET') ? undefined : {}] of requests) {
        const response = await web(request.replace(' ', ` /services/${id}`), body, IF_EXISTS);
        assert.equal(response.status, 403, `${id} ${request}`);
      }
      assert.equal((await web('POST /services', { id, types: [] })).status, 403);
      assert.equal((await web(`GET /events?match=${id}:*`)).status, 403);
    }
    for (const query of ['', '?match=pillar.*']) assert.equal((await web(`GET /events${query}`)).status, 403);
  });

  test('a viewer lists only the services of the team, and changes none', async () => {
    for (const id of ['a-first', 'zz-last']) await ok(admin, 'POST /services', { id, types: [] });
    await ok(web, 'POST /services', { id: 'web-a', types: [] });
    const { items, next_cursor } = await ok(viewer, 'GET /services?limit=1');
    assert.deepEqual([items.map(({ id }: { id: string }) => id), next_cursor], [['web-a'], null]);
    await ok(viewer, 'GET /services/web-a/enrolments');
    assert.equal((await viewer('DELETE /services/web-a', {}, IF_EXISTS)).status, 403);
    const trust = { issuer: allowed.origin, subject: 'a', audience: 'a' };
    assert.equal((await web('POST /services/web-a/trusts', trust)).status, 403);
  });

  test("subscribing to another team's service needs an admin, even through a wildcard", async () => {
    await ok(web, 'POST /services', { id: 'web-nosy', types: [] });
    for (const pattern of ['db-ledger:*', 'db-absent:note', '*:note']) {
      const subscription = { events: ['pillar.*', pattern] };
      const refusal = await subscribe(web, 'web-nosy', subscription);
      assert.equal(refusal.status, 403, pattern);
      assert.match(refusal.detail, /ask an admin/u);
      assert.equal((await web('POST /services', { id: 'web-new', types: [], subscription })).status, 403);
    }
  });

  test('warnings name no foreign service', async () => {
    await ok(web, 'POST /services', { id: 'web-mill', types: NOTES });
    for (const id of ['db-baker', 'web-baker'])
      await ok(admin, 'POST /services', { id, types: [], subscription: { events: ['web-mill:note'] } });
    const removal = await ok(web, 'PUT /services/web-mill', { types: [] }, IF_EXISTS);
    assert.match(removal.text, /web-baker subscribes/u);
    const typo = await subscribe(web, 'web-mill', { events: ['web-typo:*', 'key.*'] });
    assert.doesNotMatch(removal.text + typo.text, /(?<![\da-f])db-/u);
    assert.match(typo.text, /the services are: web-.*matches key\.\* will arrive/u);
  });

  test("a team's subscription gets what its viewers may read, and names nothing else", async () => {
    // An editor's key reads no pillars, but it receives events.
    const host = await client.register('web-cmdb', {}, web);
    assert.equal((await host.call('GET /identity/pillars')).reason, 'events_only_key');
    const events = ['pillar.*', 'minion.*', 'collection.*', 'master.*', 'task.*'];
    assert.equal((await subscribe(web, 'web-cmdb', { events })).status, 200);
    await writePillar('own', inCollection('web'));
    await writePillar('used', inCollection('monitoring'));
    await writePillar('foreign', inCollection('db'));
    await writePillar('in_prod', { tgt_type: 'root', env: 'prod' });
    await writePillar('foreign', { tgt_type: 'root', env: 'stage' });
    await ok(admin, 'POST /collections', { id: 'foreign', name: 'foreign', parent_id: 'db' });
    await addMinion('m1/web-1', ['web', 'foreign']);
    await addMinion('m1/db-1', ['web']);
    await addMinion('elsewhere/web-2');
    await ok(admin, 'POST /masters/elsewhere/minions/web-2/move', { master: 'm1' }, IF_EXISTS);
    await ok(admin, 'POST /masters/m1/minions/web-2/move', { master: 'elsewhere' }, IF_EXISTS);
    await ok(admin, 'POST /collections', { id: 'cache', name: 'cache', parent_id: 'web' });
    await ok(admin, 'PATCH /collections/cache', { parent_id: 'db' }, IF_EXISTS);
    await ok(admin, 'DELETE /collections/cache', {}, IF_EXISTS);
    await ok(admin, 'POST /tasks/templates', { id: 'deploy', name: 'deploy', schema: {} });
    await ok(admin, 'POST /tasks', { pillars: [], tpl_id: 'deploy', collections: ['web'] });
    await ok(admin, 'POST /tasks', { pillars: [], tpl_id: 'deploy', collections: ['web', 'db'] });
    const lines = ['web', 'db'].map((id) => ({
      kind: 'pillar',
      name: 'bulk',
      value: 1,
      ...inCollection(id),
    }));
    const defaults = { kind: 'pillar', name: 'bulk', value: 1, tgt_type: 'task_tpl', tgt_id: 'deploy' };
    const file = [...lines, defaults].map((line) => JSON.stringify(line)).join('\n');
    await ok(admin, 'POST /import?format=json', file, { 'content-type': 'application/x-ndjson' });
    const received = await drain(host);
    assert.deepEqual(
      received.map(
        ({ type, data }) =>
          `${type.slice(10, -3)} ${data.tpl_id ?? data.id ?? data.name ?? (data.scopes as string[]).length}`,
      ),
      [
        'pillar.created own',
        'pillar.created used',
        'pillar.created in_prod',
        'minion.registered web-1',
        'minion.moved web-2',
        'minion.moved web-2',
        'collection.created cache',
        'collection.updated cache',
        'task.created deploy',
        'estate.imported 1',
      ],
    );
    assert.doesNotMatch(JSON.stringify(received), /foreign|elsewhere|"db"/u);
  });

  test("a task's later events stay with the team whose collection it named", async () => {
    const host = await client.register('web-tasks', {});
    assert.equal((await subscribe(web, 'web-tasks', { events: ['task.*', 'pillar.*'] })).status, 200);
    const names = new Map<unknown, string>();
    for (const [name, parent_id, nextParent] of [
      ['lost', 'web', 'db'],
      ['taken', 'db', 'web'],
    ] as const) {
      await ok(admin, 'POST /collections', { id: name, name, parent_id });
      const { id } = await ok(admin, 'POST /tasks', { pillars: [], tpl_id: 'deploy', collections: [name] });
      names.set(id, name);
      await ok(admin, `DELETE /collections/${name}`, {}, IF_EXISTS);
      await ok(admin, 'POST /collections', { id: name, name, parent_id: nextParent });
      await ok(admin, `POST /tasks/${id}/state`, { state: 'succeeded' });
    }
    const describe = async () =>
      (await drain(host)).map(({ type, data }) => `${type.slice(10, -3)} ${names.get(data.id)}`);
    assert.deepEqual(await describe(), ['task.created lost', 'task.state_changed lost']);

    const { id } = await ok(admin, 'POST /tasks', { pillars: [], tpl_id: 'deploy', collections: ['web'] });
    names.set(id, 'ordinary');
    await ok(admin, `POST /tasks/${id}/state`, { state: 'succeeded' });
    for (const task of names.keys()) await ok(admin, `DELETE /tasks/${task}`, {}, IF_EXISTS);
    assert.deepEqual(await describe(), [
      'task.created ordinary',
      'task.state_changed ordinary',
      'task.deleted ordinary',
    ]);
  });

  test("a team keeps an admin's selection only while it leaves it unchanged", async () => {
    const subscription = { events: ['pillar.*'] };
    const host = await client.register('web-wide', { subscription });
    const probe = async (name: string) => {
      await writePillar(name, inCollection('db'));
      return (await drain(host)).length;
    };
    assert.equal((await subscribe(web, 'web-wide', subscription)).team, undefined);
    assert.equal(await probe('routed'), 1);
    const changed = { events: ['pillar.*', 'minion.*'] };
    const narrowed = await subscribe(web, 'web-wide', changed);
    assert.equal(await probe('kept_out'), 0);
    assert.match(String(narrowed.warnings), /only what team web may read/u);
    assert.equal((await subscribe(admin, 'web-wide', changed)).team, 'web');
    assert.match(String((await subscribe(admin, 'web-wide', subscription)).warnings), /no longer limited/u);
    assert.equal(await probe('routed_again'), 1);
  });

  test('an import keeps the limit, and a service that the team does not own gets nothing', async () => {
    const subscription = { events: ['pillar.*'] };
    const host = await client.register('db-taken', {});
    const lines = ['web-copy', 'db-taken'].map((id) =>
      JSON.stringify({ kind: 'service', id, types: [], subscription, team: 'web' }),
    );
    await eventually('the import', () =>
      ok(admin, 'POST /import?format=json', lines.join('\n'), { 'content-type': 'application/x-ndjson' }),
    );
    const exported = await runInProcess(['subscription', 'get', 'web-copy', '--json'], cliContext);
    assert.equal(JSON.parse(exported.stdout).team, 'web');
    const headers = {
      authorization: `Bearer ${(await ok(admin, 'POST /tokens', { sub: 'token/export', roles: ['admin'] })).token}`,
    };
    const file = await (await fetch(`${host.url}/export?format=json`, { headers })).text();
    assert.match(file, /"id":"web-copy".*"team":"web"/u);
    await writePillar('unseen', inCollection('web'));
    await eventually(
      'the delivery',
      async () => (await web('GET /services/web-copy/subscription')).waiting > 0,
    );
    assert.deepEqual((await host.call('POST /events/next', { wait_s: 1 })).items, []);
  });

  test('a reused ID inherits no events, refusals, dead letters or past of a minion', async () => {
    const since = new Date().toISOString();
    const old = await client.register('web-shop', {
      types: NOTES,
      subscription: { events: ['web-shop:*'], webhook: `${allowed.origin}/old` },
    });
    await publish(old, 'old');
    await old.call('POST /events', { id: 'old', type: 'unknown' });
    await addMinion('m1/web-old');
    await ok(admin, 'DELETE /masters/m1/minions/web-old', {}, IF_EXISTS);
    await eventually(
      'a dead letter',
      async () => (await admin('GET /services/web-shop/subscription')).dead_letters === 1,
    );
    await ok(admin, 'DELETE /services/web-shop', {}, IF_EXISTS);
    const host = await client.register('web-shop', { types: NOTES });
    await publish(host, 'new');
    await host.call('POST /events', { id: 'new', type: 'unknown' });
    await addMinion('m1/web-new');
    const list = async (caller: Caller, url: string) =>
      (await ok(caller, `GET ${url}`)).items.map(({ event }: { event: Event }) => event.id);
    for (const url of [
      '/services/web-shop/events',
      '/services/web-shop/refusals',
      '/events?match=web-shop:*',
    ]) {
      assert.deepEqual(await list(web, url), ['new'], url);
      assert.equal((await list(admin, url)).length, 2, url);
    }
    await subscribe(web, 'web-shop', { events: ['web-shop:*', 'minion.*', 'pillar.*'] }, `?since=${since}`);
    const replayed = await drain(host);
    if (replayed.length < 2) replayed.push(...(await drain(host)));
    assert.deepEqual(replayed.map(({ id, data }) => data?.id ?? id).sort(), ['new', 'web-new']);
    assert.deepEqual(await list(web, '/services/web-shop/dead-letters'), []);
  });

  test('a member runs a service from the CLI, and its webhook reaches only allowed origins', async () => {
    const run = (line: string) => runInProcess(line.split(' '), cliContext);
    const succeed = async (line: string) => {
      const { code, stdout, stderr } = await run(line);
      assert.equal(code, 0, `${line}: ${stderr}`);
      return stdout;
    };
    await succeed('service create web-app --type note --type other --save app');
    const refusal = await run(`subscription set web-app web-app:note --webhook ${forbidden.origin}`);
    assert.match(refusal.stderr, /origin is not allowed/u);
    await eventually('the subscription', () =>
      succeed(`subscription set web-app web-app:note --webhook ${allowed.origin}/app`),
    );
    assert.match(await succeed('subscription secret web-app'), /^whsec_/u);
    await eventually('the rotation', () => succeed('subscription rotate-secret web-app'));
    await succeed('events publish note 1 --key-file app/key');
    await eventually('a dead letter', async () =>
      /HTTP 307/u.test(await succeed('events dead --subscriber web-app')),
    );
    assert.deepEqual([allowed.paths.includes('/app'), forbidden.paths], [true, []]);
    assert.match(await succeed('events list web-app:*'), /note/u);
    await run('events publish unknown 1 --key-file app/key');
    assert.match(await succeed('events dead --service web-app'), /type_refused/u);
    const { output } = await runAsOnTerminal('service set web-app --type other'.split(' '), {
      ...cliContext,
      typed: 'n\n',
    });
    assert.match(output, /web-app subscribes to web-app:note/u);
    const [enrollment] = (await ok(web, 'GET /services/web-app')).enrolment_ids;
    for (const line of [
      'events replay web-app',
      'events discard web-app --yes',
      'subscription list',
      'subscription delete web-app --yes',
      'service list',
      `service unenrol web-app ${enrollment} --yes`,
      'service enrol web-app',
      'service delete web-app --yes',
    ])
      await succeed(line);
  });

  test("a team's subscription gets the events of its own proposals, and one with only a scope gets none", async () => {
    const events = ['proposal.*', 'pillar.*'];
    const host = await client.register('web-review', {});
    assert.equal((await subscribe(web, 'web-review', { events })).warnings, undefined);
    const scoped = await client.register('chat', {
      subscription: { events, scope: { collections: ['web'] } },
    });
    const propose = async (id: string) => {
      const body = { name: 'proposed', value: 1, ...inCollection(id) };
      return (await ok(admin, 'POST /pillars?propose=true', body, { 'colonnade-reason': 'Why' })).id;
    };
    for (const foreign of ['db', 'monitoring']) await propose(foreign);
    const id = await propose('web');
    const data = (await drain(host)).map((event) => event.data);
    assert.deepEqual(
      data.map((proposal) => [proposal.id, Object.keys(proposal).sort()]),
      [[id, ['author', 'by', 'id', 'protections', 'reason']]],
    );
    assert.deepEqual(await drain(scoped), []);
  });
}
