import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connectBus } from '@colonnade/bus';
import { buildGapEvent, type SecretRecipient } from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import { publish } from '@colonnade/test-support/audit/sink';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

const ANY = { 'if-match': '*' };
const PATIENT = { limitMs: 60_000 };
const inCollection = (id: string) => ({ tgt_type: 'collection', collection_id: id });

test('exposure says who got a secret, on SQLite', (t) => checkExposure(t, {}));

test('exposure says who got a secret, on MongoDB', { skip: await skipWithoutMongo() }, async (t) => {
  await using mongo = await startTestMongo();
  await checkExposure(t, buildStoreEnv(mongo, mongo.freshDatabase()));
});

async function checkExposure(t: TestContext, storeEnv: Record<string, string>): Promise<void> {
  await using receiver = createServer((_, response) => response.end());
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  const webhook = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await using world = await startTestStack({
    exchangePort: 0,
    env: { ...storeEnv, REQUEST_BUDGET_MS: '30000', WEBHOOK_ORIGINS: webhook },
  });
  const { api, secrets, dir, nats, auditLog } = world.stack;
  const env = { COLONNADE_URL: api.url, COLONNADE_TOKEN: secrets.adminToken, XDG_CONFIG_HOME: dir };
  const colonnade = (command: string) =>
    waitFor(
      'the audit log to catch up',
      async () => {
        const result = await runInProcess(command.split(' '), { cwd: dir, env });
        return /is behind|complete_until/u.test(result.stdout + result.stderr) ? undefined : result;
      },
      PATIENT,
    );
  const run = async (command: string) => {
    const { code, stdout, stderr } = await colonnade(`${command} --json`);
    assert.equal(code, 0, stderr);
    return JSON.parse(stdout || '{}');
  };
  const post = async (path: string, body?: object, client = world.api) =>
    toPlain((await client.call('POST', path, body && fromPlain(body))).value ?? null) as Record<
      string,
      string
    >;
  const listRecipients = async (secret: string) => {
    const { items }: { items: SecretRecipient[] } = await run(`exposure --secret ${secret}`);
    return items.map(
      ({ kind, name, why, is_deleted }) => `${kind} ${name} ${why}${is_deleted ? ' gone' : ''}`,
    );
  };
  const listAudit = async (filter: string): Promise<Record<string, string>[]> =>
    (await run(`audit list ${filter}`)).items;
  const write = createEstateWriter(world.api);
  const bridge = world.bridge(await world.addMaster('salt', ['stage']));
  const request = (minionId: string, fields: object = {}) =>
    waitFor(
      `the pillar of ${minionId}`,
      async () => (await bridge.requestPillar({ minionId, pillarenv: 'auto', ...fields })).ok,
      PATIENT,
    );
  const enroll = async (service = 'shop') => {
    const { id = '', token = '' } = await post(`/services/${service}/enrolments`, { expires_in_s: 600 });
    const identity = await post('/identity/enrol', undefined, createApiClient(api.url, token));
    return { id, client: createApiClient(api.url, identity.token ?? '') };
  };
  const AUTHOR = 'user bootstrap-admin wrote';

  await write.collection('web');
  await write.collection('web-shop', 'web');
  await write.collection('db');
  for (const id of ['asks', 'silent']) await write.minion('salt', id, ['web-shop']);
  await write.minion('salt', 'other', ['db']);
  await request('silent');
  const { pid } = await write.pillar(inCollection('web'), 'password', 'hunter2', true);
  await request('asks');
  await request('other');
  await request('silent', { pillarenv: 'base' });
  await post('/services', { id: 'shop', types: [] });

  await t.test('a minion that merged it, one that never asked, and a service that read it', async () => {
    await run('service set shop --collection web-shop');
    assert.ok((await listRecipients('password --collection web')).includes('service shop scope'));
    const used = await enroll();
    const unused = await enroll();
    await used.client.call('GET', '/identity/pillars');
    await unused.client.call('POST', '/identity/renew');
    assert.deepEqual(await listRecipients('password --collection web'), [
      AUTHOR,
      'service shop revealed',
      'minion salt/asks merged',
      'minion salt/silent scope',
    ]);
    const { items, gaps } = await run(`exposure --secret ${pid}`);
    assert.deepEqual([items[1].enrollment, gaps], [used.id, []]);
    assert.ok(Date.parse(items[2].last_at) < Date.parse(items[1].last_at));

    await write.pillar({ tgt_type: 'root' }, 'for_hosts', 'x', true);
    assert.ok(!(await listRecipients('for_hosts --base')).join().includes('service'));
    const listSecrets = async () =>
      (await run('exposure --service shop')).items.map(({ name, why }: SecretRecipient) => `${name} ${why}`);
    assert.deepEqual(await listSecrets(), ['password scope,revealed']);
    const own = await write.pillar(
      { tgt_type: 'minion', master: '_services', minion_id: 'shop' },
      'own',
      'x',
      true,
    );
    assert.deepEqual(await listRecipients('own --service shop'), [AUTHOR, 'service shop scope']);
    await write.remove(own.pid);
    assert.match((await colonnade('exposure --service shpo')).stderr, /no such service/u);
  });

  await t.test('records name the enrollment, and the token of a master', async () => {
    const { id, client } = await enroll();
    await client.call('POST', '/identity/renew');
    const uris = (await listAudit(`--token-id ${id}`)).map(({ uri = '' }) => uri.split(/[.:]/u)[0]);
    assert.deepEqual([...new Set(uris)].sort(), ['/identity/renew', 'nats']);
    const [tokenId] = (await run('master get salt')).token_ids;
    const merges = await listAudit(`--token-id ${tokenId} --resource minions/pillar`);
    assert.deepEqual([...new Set(merges.map(({ name }) => name))].sort(), ['asks', 'other', 'silent']);
  });

  await t.test('the record of a generated value names its pillar', async () => {
    const outline = { '!generate': { type: 'password', every: '2s' } };
    const { pid: rotating = '' } = await post('/pillars', {
      ...inCollection('db'),
      name: 'rotating',
      outline,
    });
    try {
      await waitFor('a rotation', async () => (await listAudit('--resource pillars/generated'))[0], PATIENT);
      await waitFor('its name', async () => (await listAudit('--name rotating --verb generate'))[0]);
    } finally {
      await write.remove(rotating);
    }
  });

  await t.test('the record of a batch names its events', async () => {
    await post('/services', { id: 'till', types: [{ type: 'paid' }] });
    const { client } = await enroll('till');
    const batch = ['a', 'b'].map((id) => ({ id, type: 'paid', data: {} }));
    await post('/events', batch, client);
    await waitFor('its record', async () => (await listAudit('--user service:till --resource events'))[0]);
    assert.ok((await readFile(auditLog, 'utf8')).includes('"colonnade/events":"paid a\\npaid b"'));
  });

  await t.test('reading a webhook secret is a reveal', async () => {
    await post('/services', { id: 'hooked', types: [], subscription: { events: ['task.*'], webhook } });
    await post('/services/hooked/webhook-secret');
    for (const filter of ['--kind reveal', '--verb reveal'])
      assert.equal((await listAudit(`${filter} --name hooked`)).length, 1, filter);
    const { limits } = await run('exposure --user bootstrap-admin');
    assert.match(limits.join('\n'), /revealed the webhook secret of the service hooked/u);
  });

  await t.test('the help names the role that suffices', async () => {
    assert.match((await colonnade('exposure --help')).stdout, /auditor/u);
  });

  await t.test('a secret is followed through a move, a rename and its deletion', async () => {
    const moved = await write.pillar(inCollection('db'), 'old_name', 'x', true);
    await request('other');
    await write.minion('salt', 'late', ['db']);
    await run(`pillar move ${moved.pid} --to-collection web-shop`);
    await run(`pillar rename ${moved.pid} new_name`);
    await request('late');
    await request('asks');
    await run(`pillar reveal ${moved.pid}`);
    await world.api.call('DELETE', '/masters/salt/minions/late', undefined, ANY);
    await write.remove(moved.pid);
    await request('silent');
    await write.minion('salt', 'too-late', ['web-shop']);
    const recipients = await listRecipients('new_name --collection web-shop');
    assert.deepEqual(
      recipients.filter((text) => !text.startsWith('service')),
      [
        'user bootstrap-admin wrote,revealed',
        'minion salt/asks merged',
        'minion salt/other merged',
        'minion salt/late scope gone',
        'minion salt/silent scope',
      ],
    );
    await write.pillar(inCollection('web-shop'), 'new_name', 'x', true);
    const { stderr } = await colonnade('exposure --secret new_name --collection web-shop');
    assert.match(stderr, new RegExp(`warning: .*--secret ${moved.pid}`, 'u'));
  });

  await t.test('a hidden secret reached those whose pillar referred to it at the time', async () => {
    await post('/pillars', { tgt_type: 'root', name: 'key', outline: { '!secret': 'x' }, hidden: true });
    const outline = { '!secret-ref': 'key' };
    const referrer = await post('/pillars', { ...inCollection('db'), name: 'uses_key', outline });
    await request('other');
    await request('asks');
    await write.remove(referrer.pid ?? '');
    assert.deepEqual(await listRecipients('key --base'), [AUTHOR, 'minion salt/other merged']);
    assert.deepEqual((await run('exposure --secret key --base')).gaps, []);
    await world.api.call('POST', `/pillars/${referrer.pid}/purge`, undefined, ANY);
    assert.match((await run('exposure --secret key --base')).gaps.join(), /referred to it/u);
  });

  await t.test("an environment's secret reached only those that merged the environment", async () => {
    await write.pillar({ tgt_type: 'root', env: 'stage' }, 'staged', 'x', true);
    await request('asks', { pillarenv: 'auto,stage' });
    await request('other');
    assert.deepEqual((await listRecipients('staged --env stage')).slice(0, 3), [
      AUTHOR,
      'minion salt/asks merged',
      'minion salt/other scope',
    ]);
  });

  await t.test('lookups count if they were sent ahead, and only for the value that answered', async () => {
    for (const name of ['first', 'pay', 'pay;env=stage']) {
      const pillar = { ...inCollection('web'), name: `colonnade_secret/${name}`, hidden: true };
      await post('/pillars', { ...pillar, outline: { '!secret': name } });
    }
    const expectedSecrets = [{ name: 'pay', env: 'stage' }];
    await request('asks', { secret: 'first', saltenv: 'stage', expectedSecrets });
    await request('silent', { secret: 'pay', saltenv: 'base' });
    const listLookups = async (secret: string) =>
      (await listRecipients(secret)).filter((text) => /looked-up|merged|service/u.test(text));
    assert.deepEqual(await listLookups('pay --env stage'), ['minion salt/asks looked-up']);
    assert.deepEqual(await listLookups('pay --env base'), ['minion salt/silent looked-up']);
    assert.deepEqual(await listLookups('first'), ['minion salt/asks looked-up']);
    assert.match((await colonnade('exposure --secret pay')).stderr, /--env stage/u);
  });

  await t.test('a gap in the log is a warning, but only for the secrets that existed', async () => {
    const logger = { info() {}, warn() {}, error() {} };
    const login = { servers: nats.url, nkeySeed: secrets.busNkeys['pillar-api'].seed, name: 'test', logger };
    await using bus = await connectBus({ ...login, user: 'pillar-api' });
    const gap = { backend: 'file', reason: 'lost_from_stream', from: 1, to: 1, count: 1 } as const;
    await publish(bus, buildGapEvent(gap, 'stream', new Date().toISOString().replace('Z', '000Z')));
    assert.match(
      (await colonnade(`exposure --secret ${pid}`)).stderr,
      /warning: The audit log lost records/u,
    );
    await write.pillar(inCollection('db'), 'newer', 'x', true);
    assert.deepEqual((await run('exposure --secret newer --collection db')).gaps, []);
  });
}
