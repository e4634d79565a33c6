// Environments and secrets that are sent ahead, as the services see them. infra/salt/test/test_lookup_requests.py has
// Salt's side.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  type BridgeRequest,
  COMPARE_PILLAR_EVENT,
  encodeBridgeRequest,
  GET_PILLAR_EVENT,
  listSentSecrets,
} from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';
import { createLookupSecret } from './lookup-secrets.ts';

const WAIT = { limitMs: 120_000, everyMs: 100 };
const WEB = { tgt_type: 'collection', collection_id: 'web' };
const LONG_NAMES = Array.from({ length: 12 }, (_, index) => `${index}/${'n'.repeat(200)}`);
const resources = new AsyncDisposableStack();
/** Each secret's value is its own stored name, without the prefix. */
const valuesByPid = new Map<string | undefined, string>();
let world: TestStack;
let bridge: BridgeClient;
let token: string;

before(async () => {
  world = resources.use(await startTestStack());
  const credentials = await world.addMaster('m1');
  token = credentials.token;
  bridge = world.bridge(credentials);
  const master = { envs: ['stage', 'qa'], on_unknown_minion: 'register' };
  await world.api.call('PUT', '/masters/m1', master, { 'if-match': '*' });
  const write = createEstateWriter(world.api);
  await write.collection('web');
  await write.minion('m1', 'web-1', ['web']);
  await write.minion('m1', 'db-1', []);
  for (const name of ['pay', 'pay;env=stage', 'mail', ...LONG_NAMES])
    valuesByPid.set((await createLookupSecret(world.api, name, { '!secret': name })).pid, name);
  valuesByPid.set((await createLookupSecret(world.api, 'web', { '!secret': 'web' }, WEB)).pid, 'web');
});
after(() => resources.disposeAsync());

/** Returns the reply's pillar, or else its error as text. */
async function ask(fields: Partial<BridgeRequest>): Promise<Record<string, Value> | string> {
  const defaults = { v: 1, master: 'm1', minion_id: 'web-1', pillarenv: 'auto', token, ttl_ms: 10_000 };
  const id = await bridge.sendRaw(encodeBridgeRequest({ event: GET_PILLAR_EVENT, ...defaults, ...fields }));
  const reply = await bridge.receive(id, 10_000);
  assert.ok(reply);
  if (!reply.ok && reply.marked === undefined) return `${reply.error.code}: ${reply.error.message}`;
  return structuredClone(reply.ok ? reply.pillar : reply.marked?.pillar) as Record<string, Value>;
}

async function lookUp(secret: string, saltenv?: string, minion_id = 'web-1'): Promise<Value | undefined> {
  const reply = await ask({ secret, saltenv, minion_id });
  return typeof reply === 'string' ? reply : reply[`colonnade_secret/${secret}`];
}

async function readSentValues(minion: string): Promise<(string | undefined)[][]> {
  const folder = path.join(world.stack.dir, 'audit');
  const files = (await readdir(folder)).filter((name) => name.endsWith('.log'));
  const texts = await Promise.all(files.map((name) => readFile(path.join(folder, name), 'utf8')));
  return texts
    .flatMap((text) => text.split('\n').filter((line) => line.includes(`/bridge/m1/${minion}/secrets/`)))
    .map((line) => JSON.parse(line))
    .filter((record) => record.responseStatus.code === 200)
    .map((record) => listSentSecrets(record).map(({ pid }) => valuesByPid.get(pid)));
}

test("a file gets its environment's value, also through a reference, and an unknown one gets none", async () => {
  await createLookupSecret(world.api, 'url', { '!secret-ref': 'colonnade_secret/pay' });
  for (const name of ['pay', 'url']) {
    const values = [await lookUp(name, 'base'), await lookUp(name, 'stage'), await lookUp(name, 'qa')];
    assert.deepEqual(values, ['pay', 'pay;env=stage', 'pay']);
    assert.match(String(await lookUp(name, 'feature')), /^unknown_secret: the secret pay .* feature is not/u);
    assert.match(String(await lookUp(name)), /^unknown_secret: .*Update this master's Colonnade module/u);
  }
  assert.deepEqual([await lookUp('mail', 'feature'), await lookUp('mail')], ['mail', 'mail']);
  const probe = { event: COMPARE_PILLAR_EVENT, probe_secrets: ['url', 'pay', 'mail'] } as const;
  assert.deepEqual(await ask({ ...probe, probe_secrets: [...probe.probe_secrets], saltenv: 'stage' }), {});
  assert.match(String(await ask({ ...probe, probe_secrets: ['pay'], saltenv: 'x' })), /^unknown_secret/u);
});

test('a secret that is sent ahead keeps its type, and the next request has its new value', async () => {
  const bytes = { '!binary': '/wA=' };
  await createLookupSecret(world.api, 'bytes', { '!secret': bytes });
  const { rotate } = await createLookupSecret(world.api, 'rotated', { '!secret': 'first' });
  const request = {
    secret: 'mail',
    expected_secrets: ['bytes', 'gone', 'rotated'].map((name) => ({ name })),
  };
  assert.deepEqual(await ask(request), { 'colonnade_secret/mail': 'mail', 0: bytes, 2: 'first' });
  await rotate('second');
  assert.deepEqual(await ask(request), { 'colonnade_secret/mail': 'mail', 0: bytes, 2: 'second' });
});

test('a reply has exactly what single lookups would get, and one record names all of it', async () => {
  const zLookup = fc.record({
    name: fc.constantFrom('pay', 'mail', 'web', 'gone', 'pay;env=stage'),
    env: fc.constantFrom('base', 'stage', 'feature', undefined),
  });
  const cases = await fc.sample(fc.array(zLookup, { maxLength: 6 }), { numRuns: getCaseCount(200) });
  const replies: Value[][] = [];
  for (const lookups of [...cases, LONG_NAMES.map((name) => ({ name, env: 'base' }))]) {
    const reply = await ask({ minion_id: 'db-1', secret: 'mail', expected_secrets: lookups });
    const expected = lookups.flatMap(({ name, env }, index) => {
      if (name === 'pay' && env === 'stage') return [[index, 'pay;env=stage']];
      const isServed = name === 'pay' ? env === 'base' : name === 'mail' || LONG_NAMES.includes(name);
      return isServed ? [[index, name]] : [];
    });
    assert.deepEqual(reply, { 'colonnade_secret/mail': 'mail', ...Object.fromEntries(expected) });
    replies.push(['mail', ...expected.map(([, value]) => value as string)]);
  }
  await waitFor('the records', async () => (await readSentValues('db-1')).length >= replies.length, WAIT);
  assert.deepEqual(await readSentValues('db-1'), replies);
});

test("each host gets a generated value of its own for each environment's recipe, and a rotation changes it", async () => {
  const recipe = { '!generate': { type: 'password', per: 'minion' } };
  await createLookupSecret(world.api, 'own', { '!secret': 'overridden' });
  const shared = await createLookupSecret(world.api, 'own', recipe, WEB);
  const stage = await createLookupSecret(world.api, 'own;env=stage', recipe, WEB);
  await createEstateWriter(world.api).minion('m1', 'web-2', ['web']);
  const readAll = async () => [
    await lookUp('own', 'base'),
    await lookUp('own', 'stage'),
    await lookUp('own', 'base', 'web-2'),
  ];
  const first = await readAll();
  assert.equal(new Set(first).size, 3, String(first));
  assert.deepEqual(await readAll(), first);
  const reply = await ask({ secret: 'mail', expected_secrets: [{ name: 'own', env: 'stage' }] });
  assert.equal(Object(reply)[0], first[1]);
  const countChanged = async () => (await readAll()).filter((value) => !first.includes(value)).length;
  await world.api.call('POST', `/pillars/${stage.pid}/rotate`, {});
  await waitFor("stage's rotation", async () => (await countChanged()) === 1, { limitMs: 20_000 });
  await world.api.call('POST', `/pillars/${shared.pid}/rotate`, {});
  await waitFor('the shared rotation', async () => (await countChanged()) === 3, { limitMs: 20_000 });
});
