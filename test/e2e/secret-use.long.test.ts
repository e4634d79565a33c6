// Which minions a rotation refreshes. A minion is only ever skipped if its record of use is complete.
import assert from 'node:assert/strict';
import { copyFile, readFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, before, test } from 'node:test';
import {
  type BridgeRequest,
  bridgeRefreshKey,
  COMPARE_PILLAR_EVENT,
  encodeBridgeRequest,
  estateRecordRequestOutcomes,
  GET_PILLAR_EVENT,
} from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import { openSqliteStore } from '@colonnade/estate-store';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import { createLookupSecret } from '../salt/lookup-secrets.ts';

const WAIT = { limitMs: 120_000, everyMs: 100 };
const FLEET = { tgt_type: 'collection', collection_id: 'fleet' };
const FEW = { tgt_type: 'collection', collection_id: 'few' };
const HOSTS = Array.from({ length: 100 }, (_, index) => `host-${index}`);
const resources = new AsyncDisposableStack();
let world: TestStack;
let write: ReturnType<typeof createEstateWriter>;
let bridge: BridgeClient;
let token: string;
let redis: Redis;

before(async () => {
  world = resources.use(await startTestStack({ mergers: 2, env: { GENERATION_DEBOUNCE_MS: '50' } }));
  const credentials = await world.addMaster('m1', ['stage']);
  ({ token } = credentials);
  bridge = world.bridge(credentials);
  const { host, port, adminUser: username, adminPassword: password } = world.stack.redis;
  redis = resources.adopt(new Redis({ host, port, username, password }), (client) => client.disconnect());
  write = createEstateWriter(world.api);
  for (const id of ['fleet', 'few']) await write.collection(id);
  await Promise.all(HOSTS.map((id) => write.minion('m1', id, ['fleet'])));
  for (const id of ['a', 'b']) await write.minion('m1', id, ['few']);
  await write.minion('m1', 'witness', []);
});
after(() => resources.disposeAsync());

async function ask(minion_id: string, fields: Partial<BridgeRequest> = {}): Promise<boolean> {
  const defaults = { v: 1, master: 'm1', minion_id, pillarenv: 'auto', token, ttl_ms: 20_000 };
  const id = await bridge.sendRaw(encodeBridgeRequest({ event: GET_PILLAR_EVENT, ...defaults, ...fields }));
  return (await bridge.receive(id, 20_000))?.ok === true;
}
const compile = async (id: string, fields?: Partial<BridgeRequest>) => assert.ok(await ask(id, fields));
const create = (name: string, place = FEW) =>
  createLookupSecret(world.api, name, { '!secret': 'first' }, place);
const waitUntilIdle = () => waitFor('the generations', () => areGenerationsIdle(world.api), WAIT);

const readHookLog = async () => (await readFile(world.stack.hooks.logFile, 'utf8')).trim().split('\n');

function countUnchecked(): unknown {
  using db = new DatabaseSync(world.stack.storePath, { readOnly: true, timeout: 5000 });
  return db.prepare('SELECT count(*) AS n FROM secret_uses WHERE unchecked_at_ms IS NOT NULL').get()?.n;
}

async function waitForRefresh(expected: readonly string[]): Promise<string[]> {
  return await waitFor(
    `a refresh of ${expected}`,
    async () => {
      const text = String(await redis.xrange(bridgeRefreshKey('m1'), '-', '+'));
      const ids: string[] = [...text.matchAll(/"minions":(\[.*?\])/gu)].flatMap(([, list]) =>
        JSON.parse(list as string),
      );
      return expected.every((id) => ids.includes(id)) ? ids : undefined;
    },
    WAIT,
  );
}

/** Returns the minions that have been refreshed since the last call. A new minion's refresh marks the end. */
async function takeRefreshed(): Promise<string[]> {
  await waitFor('the reports', () => countUnchecked() === 0, WAIT);
  await waitUntilIdle();
  const marker = `witness-${crypto.randomUUID()}`;
  await write.minion('m1', marker, []);
  const ids = await waitForRefresh([marker]);
  await waitUntilIdle();
  await redis.del(bridgeRefreshKey('m1'));
  return ids.filter((id) => !id.startsWith('witness')).sort();
}

/** Waits for the services, and for whatever their start has caused. */
async function settle(): Promise<void> {
  await waitFor('the merger', () => ask('witness'), WAIT);
  await takeRefreshed();
}

test('rotating a secret that one of 100 hosts uses refreshes one, even just after its first lookup', async () => {
  const secret = await create('pay/key', FLEET);
  await create('common', FLEET);
  await settle();
  // As after an upgrade, no minion has a record yet.
  await secret.rotate('second');
  assert.deepEqual(await takeRefreshed(), HOSTS.toSorted());

  await Promise.all(HOSTS.map((id, index) => compile(id, index % 2 ? {} : { secret: 'common' })));
  const probe = { event: COMPARE_PILLAR_EVENT, register: false } as const;
  await compile('host-1', { ...probe, secret: 'pay/key' });
  await compile('host-2', { ...probe, probe_secrets: ['pay/key'] });
  assert.deepEqual(await takeRefreshed(), []);
  const { value } = await world.api.call('GET', '/masters/m1/minions/host-1');
  assert.notEqual(Object(toPlain(value ?? null)).state, 'behind');

  await compile('host-7', { secret: 'pay/key' });
  const logged = (await readHookLog()).length;
  await secret.rotate('third');
  // Otherwise, the marker of `takeRefreshed` may be compiled in the same generation.
  await waitForRefresh(['host-7']);
  assert.deepEqual(await takeRefreshed(), ['host-7']);
  const compiledCounts = (await readHookLog())
    .slice(logged)
    .filter((line) => line.includes('Touched nodes'))
    .map((line) => JSON.parse(line).nodes);
  assert.equal(Math.max(...compiledCounts), 1, 'the others are not even compiled');
  await world.api.call('POST', '/generations');
  assert.deepEqual(await takeRefreshed(), [], 'the policies of the others are still current');
});

test('a rotation follows environments, references, values sent ahead and failed lookups', async () => {
  const shared = await create('db');
  const stage = await create('db;env=stage');
  const ahead = await create('ahead');
  await createLookupSecret(world.api, 'url', { '!secret-ref': 'colonnade_secret/db' }, FEW);
  await settle();
  await compile('a', { secret: 'db', saltenv: 'base', expected_secrets: [{ name: 'ahead', env: 'base' }] });
  await compile('b', { secret: 'url', saltenv: 'stage' });
  assert.equal(await ask('b', { secret: 'missing', saltenv: 'base' }), false);
  const steps: [() => Promise<unknown>, string[]][] = [
    [() => shared.rotate('second'), ['a']],
    [() => stage.rotate('second'), ['b']],
    [() => ahead.rotate('second'), ['a']],
    [() => create('missing'), ['b']],
    [() => create('unused'), []],
  ];
  for (const [change, expected] of steps) {
    await change();
    assert.deepEqual(await takeRefreshed(), expected, String(change));
  }

  const outline = { '!secret-ref': 'colonnade_secret/ahead' };
  await world.api.call('POST', '/pillars', {
    tgt_type: 'minion',
    master: 'm1',
    minion_id: 'b',
    name: 'app',
    outline,
  });
  await takeRefreshed();
  await ahead.rotate('third');
  assert.deepEqual(await takeRefreshed(), ['a', 'b']);
});

test('a rotation reaches a minion whose module names its own pillarenv', async () => {
  const shared = await createLookupSecret(world.api, 'masked', { '!secret': 'first' });
  await create('masked');
  await compile('a', { secret: 'masked', pillarenv: 'base' });
  await compile('b', { secret: 'masked' });
  await takeRefreshed();
  await shared.rotate('second');
  assert.deepEqual(
    (await takeRefreshed()).filter((id) => id === 'a' || id === 'b'),
    ['a'],
  );
});

/** Registers minions in a collection of their own, which has one secret. */
async function createGroup(name: string, size = 1) {
  await write.collection(name);
  const secret = await create(name, { tgt_type: 'collection', collection_id: name });
  const ids = Array.from({ length: size }, (_, index) => `${name}-${index}`);
  for (const id of ids) await write.minion('m1', id, [name]);
  await settle();
  return { secret, ids };
}

/** NATS takes the mergers' reports, but as behind a broken link, hardly any of them reaches pillar-api. */
async function dropReports(work: () => Promise<void>): Promise<void> {
  const { nats, secrets } = world.stack;
  const authenticator = nkeyAuthenticator(Buffer.from(secrets.busNkeys['pillar-api'].seed));
  await using connection = await connect({ servers: nats.url, authenticator });
  for (let count = 0; count < 2000; count++)
    connection.subscribe(estateRecordRequestOutcomes.subject, { queue: 'pillar-api', callback() {} });
  await connection.flush();
  await work();
}

const killMergers = () => Promise.all(world.stack.mergers.map((merger) => merger.kill('SIGKILL')));
const restartMergers = () => Promise.all(world.stack.mergers.map((merger) => merger.restart()));

test('a rotation reaches the minions whose reports died with a merger, even if no merger starts', async (t) => {
  const { secret, ids } = await createGroup('dropped', 12);
  const [merger] = world.stack.mergers;
  assert.ok(merger);
  for (const id of ids) await compile(id);
  await takeRefreshed();
  await dropReports(async () => {
    for (const id of ids) await compile(id, { secret: 'dropped' });
    await merger.kill('SIGKILL');
  });
  t.after(() => merger.restart());
  await secret.rotate('second');
  await waitForRefresh(ids);
});

test('a minion is refreshed if its report is lost, and its secrets then go back to what they were', async () => {
  await createGroup('reverted');
  await compile('reverted-0');
  const own = { tgt_type: 'minion', master: 'm1', minion_id: 'reverted-0' };
  const { pid } = await createLookupSecret(world.api, 'reverted', { '!secret': 'own' }, own);
  assert.deepEqual(await takeRefreshed(), []);
  await dropReports(async () => {
    await compile('reverted-0', { secret: 'reverted' });
    await killMergers();
  });
  await restartMergers();
  await write.remove(pid, '?force=true');
  await waitForRefresh(['reverted-0']);
});

/** Copies the store, and returns a function that puts the copy back while Redis keeps running. */
function copyStore(): (options: { newIncarnation: boolean }) => Promise<void> {
  const { api, mergers, storePath, dir } = world.stack;
  const backup = path.join(dir, `${crypto.randomUUID()}.sqlite`);
  using db = new DatabaseSync(storePath, { readOnly: true, timeout: 5000 });
  db.prepare('VACUUM INTO ?').run(backup);
  return async (options) => {
    await Promise.all([api, ...mergers].map((service) => service.kill('SIGTERM')));
    for (const suffix of ['-wal', '-shm']) await rm(storePath + suffix, { force: true });
    await copyFile(backup, storePath);
    await (await openSqliteStore({ path: storePath, ...options }))[Symbol.asyncDispose]();
    await Promise.all([api, ...mergers].map((service) => service.restart()));
  };
}

test('after a restore, a compile for another pillarenv does not hide the usual lookups', async () => {
  const { secret } = await createGroup('restored');
  const restore = copyStore();
  const compileAsUsual = () => compile('restored-0', { secret: 'restored' });
  await compileAsUsual();
  await restore({ newIncarnation: true });
  await waitFor('the merger', () => ask('restored-0', { pillarenv: 'auto,stage' }), WAIT);
  if ((await takeRefreshed()).includes('restored-0')) await compileAsUsual();
  await secret.rotate('second');
  assert.ok((await takeRefreshed()).includes('restored-0'));
});

test('a rotation reaches a minion whose first use was lost with a store that silently went back', async () => {
  const { secret } = await createGroup('rewound');
  await compile('rewound-0');
  await takeRefreshed();
  const restore = copyStore();
  await compile('rewound-0', { secret: 'rewound' });
  await restore({ newIncarnation: false });
  await secret.rotate('second');
  await waitForRefresh(['rewound-0']);
});

test('a rotation reaches a minion whose report was lost along with the data in Redis', async () => {
  const { secret } = await createGroup('flushed');
  await compile('flushed-0');
  await dropReports(async () => {
    await compile('flushed-0', { secret: 'flushed' });
    await killMergers();
  });
  await redis.flushall();
  await secret.rotate('second');
  await restartMergers();
  await waitForRefresh(['flushed-0']);
});

test('lookups work while pillar-api is down, and restarts that lose no report refresh nobody', async () => {
  const { secret, ids } = await createGroup('down', 2);
  for (const id of ids) await compile(id);
  await killMergers();
  await restartMergers();
  await world.stack.api.kill('SIGKILL');
  await compile('down-0', { secret: 'down' });
  await world.stack.api.restart();
  await secret.rotate('second');
  await waitForRefresh(['down-0']);
  assert.deepEqual(await takeRefreshed(), ['down-0']);
});
