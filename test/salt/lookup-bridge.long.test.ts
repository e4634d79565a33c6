// Lookups as the services see them. infra/salt/test/test_lookup.py has Salt's side.
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import {
  type AuditEntry,
  type BridgeRequest,
  COMPARE_PILLAR_EVENT,
  encodeBridgeRequest,
  GET_PILLAR_EVENT,
  type MinionStatus,
} from '@colonnade/contracts';
import type { BridgeClient } from '@colonnade/embedded';
import { areGenerationsIdle } from '@colonnade/test-support/generations-idle';
import { unhideInStore } from '@colonnade/test-support/pillar-api/unhide';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { createLookupSecret } from './lookup-secrets.ts';

const WAIT = { limitMs: 120_000, everyMs: 250 };
const WEB = { tgt_type: 'collection', collection_id: 'web' };
const resources = new AsyncDisposableStack();
let world: TestStack;
let write: ReturnType<typeof createEstateWriter>;
let bridge: BridgeClient;
let token: string;
let password: Awaited<ReturnType<typeof createLookupSecret>>;

before(async () => {
  const env = { GENERATION_DEBOUNCE_MS: '50', KMS_KEY_PREPUBLISH_S: '1', REWRAP_RUN_MS: '0' };
  world = resources.use(await startTestStack({ env }));
  const credentials = await world.addMaster('m1');
  token = credentials.token;
  bridge = world.bridge(credentials);
  write = createEstateWriter(world.api);
  await write.collection('web');
  await write.minion('m1', 'web-1', ['web']);
  await write.minion('m1', 'db-1', []);
  const visible = await createLookupSecret(world.api, 'visible', { '!secret': 'as in 0.6.0' }, WEB);
  await unhideInStore(path.join(world.stack.dir, 'estate', 'estate.sqlite'), visible.pid);
  password = await createLookupSecret(world.api, 'db/password', { '!secret': 'first' }, WEB);
});
after(() => resources.disposeAsync());

async function sendImport(body: string): Promise<string> {
  const headers = {
    authorization: `Bearer ${world.stack.secrets.adminToken}`,
    'content-type': 'application/x-ndjson',
  };
  return await (await fetch(`${world.stack.api.url}/import`, { method: 'POST', headers, body })).text();
}

/** Returns the reply's pillar, or else its error as text. */
async function ask(fields: Partial<BridgeRequest>): Promise<unknown> {
  const defaults = { v: 1, master: 'm1', minion_id: 'web-1', pillarenv: 'auto', token, ttl_ms: 10_000 };
  const id = await bridge.sendRaw(encodeBridgeRequest({ event: GET_PILLAR_EVENT, ...defaults, ...fields }));
  const reply = await bridge.receive(id, 10_000);
  assert.ok(reply);
  if (reply.ok) return structuredClone(reply.pillar);
  return structuredClone(reply.marked?.pillar) ?? `${reply.error.code}: ${reply.error.message}`;
}

const assertRefused = async (fields: Partial<BridgeRequest>, error: RegExp) =>
  assert.match(String(await ask(fields)), error);
const get = async <T>(url: string) => toPlain((await world.api.call('GET', url)).value ?? null) as T;
const fetchState = (id: string) => get<MinionStatus>(`/masters/m1/minions/${id}`);

/** Returns a minion's digest of its secrets, from a generation that includes every write so far. */
async function readDigest(minion: string): Promise<string | undefined> {
  const name = crypto.randomUUID();
  await write.pillar(WEB, name, 'reloads the scope');
  await write.pillar({ tgt_type: 'root' }, `${name}-last`, 'reaches every minion');
  const file = path.join(world.stack.dir, 'hooks', 'share', 'm1', minion, 'rules', 'pillar.json');
  let text = '';
  await waitFor(
    'a generation',
    async () => {
      text = await readFile(file, 'utf8').catch(() => '');
      return text.includes(`${name}-last`);
    },
    WAIT,
  );
  return JSON.parse(text).colonnade?.secrets;
}

test('a lookup is audited by minion and secret, and only a failure changes the state', async () => {
  assert.deepEqual(await ask({ secret: 'db/password' }), { 'colonnade_secret/db/password': 'first' });
  assert.deepEqual(await ask({ event: COMPARE_PILLAR_EVENT, probe_secrets: ['db/password'] }), {});
  await assertRefused({ minion_id: 'db-1', secret: 'db/password' }, /^unknown_secret/u);
  const search = async () => (await get<{ items: AuditEntry[] }>('/audit?resource=minions/secret')).items;
  await waitFor('the records', async () => (await search()).length >= 2, WAIT);
  assert.deepEqual(
    (await search()).map(({ name, uri, uid, status }) => [name, uri, uid, status]),
    [
      ['db-1', '/bridge/m1/db-1/secrets/db%2Fpassword', '', 404],
      ['web-1', '/bridge/m1/web-1/secrets/db%2Fpassword', password.pid, 200],
    ],
  );
  await waitFor('the failure', async () => (await fetchState('db-1')).state === 'failed', WAIT);
  assert.equal((await fetchState('web-1')).last_request_at, undefined);
});

test('a merge has no lookup secret unless it refers to one, and a visible pillar stays ordinary', async () => {
  const visible = { 'colonnade_secret/visible': 'as in 0.6.0' };
  assert.deepEqual(await ask({}), visible);
  const outline = { '!secret-ref': 'colonnade_secret/db/password' };
  await world.api.call('POST', '/pillars', { ...WEB, name: 'app', outline });
  assert.deepEqual(await ask({}), { ...visible, app: 'first' });
  await assertRefused({ secret: 'visible' }, /^unknown_secret/u);
});

test('an import makes a plain value with the prefix a lookup secret, without a warning', async () => {
  const record = { kind: 'pillar', ...WEB, name: 'colonnade_secret/imported', value: 'text' };
  assert.doesNotMatch(await sendImport(JSON.stringify(record)), /detail/u);
  assert.deepEqual(await ask({ secret: 'imported' }), { 'colonnade_secret/imported': 'text' });
});

test("a lookup stays within the minion's scopes, where the nearest secret wins", async () => {
  await write.minion('m1', 'web-2', ['web']);
  const bytes = { '!binary': '/wA=' };
  await createLookupSecret(
    world.api,
    'db/password',
    { '!secret': bytes },
    { tgt_type: 'minion', master: 'm1', minion_id: 'web-2' },
  );
  const secret = 'db/password';
  assert.deepEqual(await ask({ minion_id: 'web-2', secret }), { 'colonnade_secret/db/password': bytes });
  await assertRefused({ secret, pillarenv: 'minion_id:web-2;master:m1' }, /^forbidden/u);
  await assertRefused({ secret, token: 'wrong' }, /^unauthorized/u);
  await assertRefused({ secret, inventory: 'another' }, /^stale_inventory/u);
  await assertRefused({ probe_secrets: [secret, 'app'] }, /^unknown_secret/u);
});

test("a rotation changes its users' policies, and a rewrap changes none", async () => {
  const user = await write.pillar(WEB, 'user', 'ann');
  await createLookupSecret(world.api, 'login', { user: { '!ref': 'user' }, pin: { '!secret': 7n } }, WEB);
  assert.deepEqual(await ask({ secret: 'login' }), { 'colonnade_secret/login': { user: 'ann', pin: 7n } });
  const generated = await createLookupSecret(world.api, 'key', { '!generate': { type: 'password' } }, WEB);
  await ask({ secret: 'key' });
  const first = await readDigest('web-1');
  await write.update(user.pid, 'bob');
  const second = await readDigest('web-1');
  await password.rotate('second');
  const third = await readDigest('web-1');
  await world.api.call('POST', `/pillars/${generated.pid}/rotate`, {});
  const fourth = await readDigest('web-1');
  assert.equal(new Set([first, second, third, fourth]).size, 4);
  assert.equal(await readDigest('db-1'), undefined);

  await world.api.call('POST', '/keys/pillars/rotate');
  await world.api.call('POST', '/keys/pillars/rewrap');
  await waitFor(
    'the rewrap',
    async () => {
      const { left, run } = await get<{ left: number; run: { rewrapped: number } | null }>(
        '/keys/pillars/rewrap',
      );
      return left === 0 && Boolean(run?.rewrapped);
    },
    WAIT,
  );
  assert.equal(await readDigest('web-1'), fourth);
  assert.deepEqual(await ask({ secret: 'db/password' }), { 'colonnade_secret/db/password': 'second' });
});

test('a grain that changes a looked-up value makes its minion behind', async () => {
  const sendSite = async (site: string) => {
    const facts = { agent_type: 'salt', os: {}, ips: [], roles: [], properties: { grains: { site } } };
    await sendImport(JSON.stringify({ kind: 'inventory', master: 'm1', minion_id: 'web-3', facts }));
  };
  const lookUp = () => ask({ minion_id: 'web-3', secret: 'local' });
  await write.minion('m1', 'web-3', []);
  await sendSite('ber');
  const outline = { pin: { '!secret': 'x' }, site: { '!ref': 'colonnade:grains:site' } };
  const place = { tgt_type: 'minion', master: 'm1', minion_id: 'web-3' };
  await createLookupSecret(world.api, 'local', outline, place);
  assert.deepEqual(await lookUp(), { 'colonnade_secret/local': { pin: 'x', site: 'ber' } });
  await readDigest('web-3');
  await waitFor('the generations', () => areGenerationsIdle(world.api), WAIT);
  await ask({ minion_id: 'web-3' });
  await waitFor('the request', async () => (await fetchState('web-3')).state === 'current', WAIT);
  await sendSite('ams');
  assert.deepEqual(await lookUp(), { 'colonnade_secret/local': { pin: 'x', site: 'ams' } });
  await waitFor('the change', async () => (await fetchState('web-3')).state === 'behind', WAIT);
});

soakTest('no default limit refuses 1,000 new minions with 20 lookups each', async () => {
  const names = Array.from({ length: 20 }, (_, index) => `many/${index}`);
  for (const name of names) await createLookupSecret(world.api, name, { '!secret': name });
  const minions = Array.from({ length: 1000 }, (_, index) => `host-${index}`).values();
  const work = async () => {
    for (const minion_id of minions)
      for (const secret of names)
        assert.deepEqual(await ask({ minion_id, secret }), { [`colonnade_secret/${secret}`]: secret });
  };
  await Promise.all(Array.from({ length: 32 }, work));
});

test('with serve: generation, lookups are live, and each minion gets a stable value of its own', async () => {
  const master = { envs: [], on_unknown_minion: 'register', serve: 'generation' };
  await world.api.call('PUT', '/masters/m1', master, { 'if-match': '*' });
  assert.deepEqual(await ask({ secret: 'db/password' }), { 'colonnade_secret/db/password': 'second' });
  await createLookupSecret(world.api, 'own', { '!generate': { type: 'password', per: 'minion' } });
  const lookUp = async (minion_id: string): Promise<string> =>
    Object(await ask({ minion_id, secret: 'own' }))['colonnade_secret/own'];
  const passwords = [await lookUp('web-1'), await lookUp('db-1')];
  for (const value of passwords) assert.equal(typeof value, 'string');
  assert.notEqual(passwords[0], passwords[1]);
  assert.deepEqual([await lookUp('web-1'), await lookUp('db-1')], passwords);
  assert.ok(await readDigest('web-1'));
});
