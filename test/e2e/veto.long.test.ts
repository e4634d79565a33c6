// A node-ready hook binds every master that hasn't opted out. The tests build on each other.
import assert from 'node:assert/strict';
import { chmod, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  type BridgeRequest,
  bridgeRefreshKey,
  encodeBridgeRequest,
  GET_PILLAR_EVENT,
} from '@colonnade/contracts';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitForVetoHook } from '@colonnade/test-support/veto-hook';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, parseValue, stringifyOrdered, toPlain } from '@colonnade/value';
import { Redis } from 'ioredis';
import { createLookupSecret } from '../salt/lookup-secrets.ts';

const WAIT = { limitMs: 120_000, everyMs: 200 };
const ROOT = { tgt_type: 'root' };
const PROD = { tgt_type: 'root', env: 'prod' };
const WEB = { tgt_type: 'collection', collection_id: 'web' };
const ANY = { 'if-match': '*' };
const SETTINGS = { envs: ['prod'], on_unknown_minion: 'register' };

let world: TestStack;
let write: ReturnType<typeof createEstateWriter>;
let workers: string;
let password: string;
/** Returns the reply's pillar, or else its error as text. */
let ask: (fields?: Partial<BridgeRequest>) => Promise<unknown>;

const getHookFile = () => path.join(world.stack.hooksDir, 'policy-generation-node-ready', '10-check');
const getRunsFile = () => path.join(world.stack.dir, 'hook-runs');
const readRuns = () => readFile(getRunsFile(), 'utf8').catch(() => '');
const get = async (url: string) => Object(toPlain((await world.api.call('GET', url)).value ?? null));
const waitUntilIdle = () => waitFor('the generations', () => areGenerationsIdle(world.api), WAIT);
const waitForState = (id: string, isRejected: boolean) =>
  waitFor(
    `the verdict on ${id}`,
    async () =>
      Boolean((await get(`/masters/m1/minions/${id}`)).rejected_by_generation) === isRejected &&
      (await areGenerationsIdle(world.api)),
    WAIT,
  );
const waitForPillar = (expected: object, fields?: Partial<BridgeRequest>) =>
  waitFor(
    JSON.stringify(expected),
    async () => {
      assert.partialDeepStrictEqual(await ask(fields), expected);
      return await areGenerationsIdle(world.api);
    },
    WAIT,
  );
const replacePassword = (value: string) =>
  world.api.call('POST', `/pillars/${password}/replace`, { value }, ANY);

async function rewrapTo(version: number): Promise<void> {
  await world.api.call('POST', '/keys/pillars/rotate');
  const isDone = async () => {
    await world.api.send('POST', '/keys/pillars/rewrap');
    const keys: { name: string; version: number; values: number }[] = (await get('/keys')).items;
    return keys.every((key) => key.name !== 'pillars' || key.version === version || key.values === 0);
  };
  await waitFor('the rewrap', isDone, WAIT);
}

before(async () => {
  const env = { GENERATION_DEBOUNCE_MS: '50', KMS_KEY_PREPUBLISH_S: '1', REWRAP_RUN_MS: '0' };
  world = await startTestStack({ env });
  write = createEstateWriter(world.api);
  const credentials = await world.addMaster('m1');
  const bridge = world.bridge(credentials);
  ask = async (fields) => {
    const defaults = { v: 1, master: 'm1', minion_id: 'web-1', pillarenv: 'auto', ttl_ms: 20_000 };
    const request = { event: GET_PILLAR_EVENT, ...defaults, token: credentials.token, ...fields } as const;
    const reply = await bridge.receive(await bridge.sendRaw(encodeBridgeRequest(request)), 20_000);
    assert.ok(reply);
    return reply.ok ? structuredClone(toPlain(reply.pillar)) : `${reply.error.code}: ${reply.error.message}`;
  };
  await world.api.call('PUT', '/masters/m1', SETTINGS, ANY);
  await write.collection('web');
  await write.minion('m1', 'web-1', ['web']);
  await write.minion('m1', 'db-1', []);
  await createLookupSecret(world.api, 'shared', { '!secret': 'looked up' });
  await write.pillar(PROD, 'tier', 'prod');
  await write.pillar(WEB, 'role', 'web');
  password = (await write.pillar(ROOT, 'password', 'first', true)).pid;
  workers = (await write.pillar(ROOT, 'workers', 4n)).pid;
  const policies = (id: string) => path.join(world.stack.dir, 'hooks/share/m1', id, 'rules/pillar.json');
  for (const id of ['web-1', 'db-1'])
    await waitFor(
      'the policies',
      async () => (await readFile(policies(id), 'utf8')).includes('workers'),
      WAIT,
    );
  await waitUntilIdle();
});
after(() => world[Symbol.asyncDispose]());

const ACCEPTED = { password: 'first', workers: 4, role: 'web' };

test('the hooks that are shipped bind nothing', async () => {
  assert.deepEqual(await ask(), ACCEPTED);
  await world.stack.hooks.kill('SIGTERM');
  await write.update(workers, 5n);
  assert.partialDeepStrictEqual(await ask(), { workers: 5 });
  await write.update(workers, 4n);
  await world.stack.hooks.restart();
  await waitFor(
    'hook-runner',
    async () => (await world.api.call('POST', '/generations')) !== undefined,
    WAIT,
  );
  await waitUntilIdle();
});

test('installing the hook leaves existing pillars accepted, and refreshes nobody', async () => {
  const script = `echo "$RUDDER_NODE_ID" >> ${getRunsFile()}; ! grep -q '"workers":999' "$RUDDER_POLICIES_DIRECTORY_NEW/pillar.json"`;
  await writeFile(getHookFile(), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  await waitForVetoHook(world.api);
  assert.equal((await get('/generations?limit=1')).items[0].updated_count, 0);
  assert.equal(await readRuns(), '');
  assert.deepEqual(await ask(), ACCEPTED);
  assert.deepEqual(await ask({ pillarenv: 'base' }), { password: 'first', workers: 4 });
  assert.deepEqual(await ask({ pillarenv: 'auto,prod' }), { ...ACCEPTED, tier: 'prod' });
});

test('a rewrap needs no extra step, and runs no hook', async () => {
  await world.api.call('POST', '/keys/pillars/rotate');
  await waitFor(
    'the rewrap',
    async () => {
      await world.api.send('POST', '/keys/pillars/rewrap');
      return await world.api.call('POST', '/keys/pillars/min-version', { version: 2n });
    },
    WAIT,
  );
  await world.api.call('POST', '/keys/pillars/destroy', { version: 1n });
  await waitUntilIdle();
  assert.deepEqual(await ask(), ACCEPTED);
  assert.equal(await readRuns(), '');
});

test('a rejected change is not served, not even a secret that has been replaced since the rewrap', async () => {
  await write.update(workers, 999n);
  await replacePassword('second');
  assert.deepEqual(await ask(), ACCEPTED);
  await waitForState('web-1', true);
  assert.deepEqual(await ask(), ACCEPTED);
  const { generation } = await get('/explain?master=m1&minion_id=web-1');
  assert.deepEqual(generation.waiting, ['password', 'workers']);
});

test('other environments, tasks and lookups keep working, but carry no rejected value', async () => {
  assert.deepEqual(await ask({ pillarenv: 'prod' }), { tier: 'prod' });
  assert.deepEqual(await ask({ pillarenv: 'auto,prod' }), { ...ACCEPTED, tier: 'prod' });
  // Salt.Box asks for `base`, which is all that a minion without collections has.
  assert.deepEqual(await ask({ minion_id: 'db-1', pillarenv: 'base' }), { password: 'first', workers: 4 });

  await world.api.call('POST', '/tasks/templates', { id: 'deploy', name: 'Deploy', schema: {} });
  const minions = [{ master: 'm1', minion_id: 'web-1' }];
  const task = fromPlain({ tpl_id: 'deploy', minions, pillars: [{ name: 'tag', value: 'v2' }] });
  const { id } = (await world.api.call('POST', '/tasks', task)).value as { id: string };
  assert.deepEqual(await ask({ pillarenv: `auto,task:${id}` }), { ...ACCEPTED, tag: 'v2' });
  assert.deepEqual(await ask({ secret: 'shared' }), { 'colonnade_secret/shared': 'looked up' });
});

test('a rejected minion is refreshed for a lookup secret, and keeps its accepted pillar', async (t) => {
  const { host, port, adminUser: username, adminPassword } = world.stack.redis;
  const redis = new Redis({ host, port, username, password: adminPassword });
  t.after(() => redis.disconnect());
  await redis.del(bridgeRefreshKey('m1'));
  await createLookupSecret(world.api, 'shared', { '!secret': 'new' }, WEB);
  const readRefreshes = async () => String(await redis.xrange(bridgeRefreshKey('m1'), '-', '+'));
  await waitFor('the refresh', async () => (await readRefreshes()).includes('"minions":["web-1"]'), WAIT);
  assert.deepEqual(await ask(), ACCEPTED);
  assert.deepEqual(await ask({ secret: 'shared' }), { 'colonnade_secret/shared': 'new' });
});

test('a hook that loses its execute bit releases nothing', async () => {
  await chmod(getHookFile(), 0o644);
  await world.api.call('POST', '/generations');
  const explain = async () => String((await get('/explain?master=m1&minion_id=web-1')).generation.reason);
  await waitFor('the reason', async () => (await explain()).includes('not executable'), WAIT);
  assert.deepEqual(await ask(), ACCEPTED);
  await chmod(getHookFile(), 0o755);
});

test("a collection's member gets the accepted values of base, as Salt.Box asks for them", async () => {
  assert.deepEqual(await ask({ pillarenv: 'base' }), { password: 'first', workers: 4 });
  assert.deepEqual(await ask({ pillarenv: 'base,prod' }), { password: 'first', workers: 4, tier: 'prod' });
});

test('a key is not barred while a minion is served a replaced secret that needs it', async () => {
  await rewrapTo(3);
  const { status, value } = await world.api.send('POST', '/keys/pillars/min-version', { version: 3n });
  assert.equal(status, 409);
  assert.match(String(Object(value).detail), /2 minions still get a replaced secret.*m1\/db-1, m1\/web-1/u);
  assert.deepEqual(await ask(), ACCEPTED);
});

test('a new minion gets an error until the hook accepts its first pillar', async () => {
  assert.match(String(await ask({ minion_id: 'new-1' })), /^forbidden: the hooks have not accepted/u);
  await waitForState('new-1', true);
  assert.match(String(await ask({ minion_id: 'new-1' })), /^forbidden/u);
  await write.update(workers, 8n);
  await waitForPillar({ workers: 8, password: 'second' }, { minion_id: 'new-1' });
  await waitForState('web-1', false);
});

test('without hook-runner, even a restarted merger serves an unchanged pillar, and no changed one', async () => {
  await world.stack.hooks.kill('SIGKILL');
  for (const merger of world.stack.mergers) {
    await merger.kill('SIGKILL');
    await merger.restart();
  }
  await waitFor('the merger', async () => Object(await ask()).workers === 8, WAIT);
  assert.deepEqual(await ask({ pillarenv: 'base' }), { password: 'second', workers: 8 });
  await write.update(workers, 999n);
  assert.match(String(await ask()), /^unavailable/u);
  await world.stack.hooks.restart();
  await waitForState('web-1', true);
  assert.partialDeepStrictEqual(await ask(), { workers: 8 });
});

test('a rejected minion follows a rewrap, so its secret can be replaced after the old key is barred', async () => {
  await rewrapTo(4);
  await world.api.call('POST', '/keys/pillars/min-version', { version: 4n });
  await waitUntilIdle();
  await replacePassword('third');
  assert.partialDeepStrictEqual(await ask(), { workers: 8, password: 'second' });
});

test('a runner that has lost its hooks lifts no veto, and catches up once they are back', async () => {
  const { hooks, hooksDir } = world.stack;
  const folder = path.dirname(getHookFile());
  const saved = path.join(hooksDir, '..', 'saved-hooks');
  const advice = /node-ready hook is missing.*--serve live/u;
  await hooks.kill('SIGTERM');
  await rename(folder, saved);
  await hooks.restart();
  try {
    await waitFor('the advice', async () => advice.test(JSON.stringify(await get('/health'))), {
      limitMs: 60_000,
      everyMs: 500,
    });
    await world.api.call('POST', '/generations', { all: true });
    await waitUntilIdle();
    assert.partialDeepStrictEqual(await ask(), { workers: 8 });
    await write.update(workers, 9n);
    await world.api.call('POST', '/generations');
    await waitUntilIdle();
    assert.partialDeepStrictEqual(await ask(), { workers: 8 });
  } finally {
    await hooks.kill('SIGTERM');
    await rm(folder, { recursive: true });
    await rename(saved, folder);
    await hooks.restart();
  }
  await waitForPillar({ workers: 9 });
  await waitFor('the advice to go', async () => !advice.test(JSON.stringify(await get('/health'))), WAIT);
  await write.update(workers, 999n);
  await waitForState('web-1', true);
});

test('serve: live opts out, is exported, and makes health say what the minions receive', async () => {
  const readExport = async () => await (await world.api.stream('GET', '/export')).text();
  assert.doesNotMatch(await readExport(), /serve"?:/u);
  await world.api.call('PUT', '/masters/m1', { ...SETTINGS, serve: 'live' }, ANY);
  await world.api.call('PUT', '/masters/m1', SETTINGS, ANY);
  assert.partialDeepStrictEqual(await ask(), { workers: 999 });
  assert.match(await readExport(), /serve"?: ?"?live/u);
  const advice = /minions of m1 still receive vetoed values.*--serve generation/u;
  await waitFor('the advice', async () => advice.test(JSON.stringify(await get('/health'))), WAIT);
});

test('mappings, references and secret fields are served as they were accepted', async () => {
  const bridge = world.bridge(await world.addMaster('shapes'));
  const own = { tgt_type: 'minion', master: 'shapes', minion_id: 'web-1' };
  const fetchText = async (pillarenv: string) => {
    const reply = await bridge.requestPillar({ minionId: 'web-1', pillarenv, ttlMs: 20_000 });
    return reply.ok ? stringifyOrdered(reply.pillar) : assert.fail(reply.error.message);
  };
  await write.minion('shapes', 'web-1', ['web']);
  await write.pillar(own, 'workers', 2n);
  const mapping = parseValue('{"z":1.0,"10":[{"b":"é","a":null}],"2":1e300}');
  const plain = await write.pillar(own, 'plain', mapping);
  await write.pillar(own, 'sealed', mapping, true);
  const outline = { z: { '!secret': 'field' }, a: { '!ref': 'plain:z' } };
  await world.api.call('POST', '/pillars', { ...own, name: 'mixed', outline });
  const accepted = await waitFor(
    'the pillar',
    async () => {
      const text = await fetchText('auto');
      assert.match(text, /"mixed":\{"z":"field","a":1\.0\}/u);
      return (await areGenerationsIdle(world.api)) ? text : undefined;
    },
    WAIT,
  );
  const acceptedBase = await fetchText('base');
  await write.update(plain.pid, fromPlain({ z: 2, workers: 999 }));
  assert.deepEqual([await fetchText('auto'), await fetchText('base')], [accepted, acceptedBase]);
  await world.api.call('PUT', '/masters/shapes', { ...SETTINGS, serve: 'live' }, ANY);
  await write.update(plain.pid, mapping);
  await waitUntilIdle();
});

test('removing the last hook releases what it rejected', async () => {
  const bridge = world.bridge(await world.addMaster('m2'));
  const fetchReply = () => bridge.requestPillar({ minionId: 'web-2', pillarenv: 'auto', ttlMs: 20_000 });
  assert.partialDeepStrictEqual(await fetchReply(), { ok: false, error: { code: 'forbidden' } });
  await rm(getHookFile());
  await waitForState('web-1', false);
  assert.partialDeepStrictEqual(await fetchReply(), { ok: true });
});

test('a lost hook is given up once every master serves live pillars', async () => {
  const isReported = async () => JSON.stringify(await get('/health')).includes('node-ready hook is missing');
  await writeFile(getHookFile(), '#!/bin/sh\n', { mode: 0o755 });
  await waitForVetoHook(world.api);
  await rename(path.dirname(getHookFile()), path.join(world.stack.dir, 'lost-hooks'));
  await waitFor('the advice', isReported, WAIT);
  await world.api.call('PUT', '/masters/m2', { ...SETTINGS, serve: 'live' }, ANY);
  await waitFor('the advice to go', async () => !(await isReported()), WAIT);
  const bridge = world.bridge(await world.addMaster('m3'));
  const reply = await bridge.requestPillar({ minionId: 'web-3', pillarenv: 'auto', ttlMs: 20_000 });
  assert.ok(reply.ok);
});
