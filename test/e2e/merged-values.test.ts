import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { bridgeReplyKey, encodeBridgeRequest, GET_PILLAR_EVENT } from '@colonnade/contracts';
import type { MasterCredentials } from '@colonnade/embedded';
import { getCliPath } from '@colonnade/test-support/bundles';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { parseValue, stringifyOrdered, type ValueObject } from '@colonnade/value';
import { Redis } from 'ioredis';

const VALUE = '{"zeta":1,"22":2,"*":3,"alpha":{"b":1,"a":2}}';
const ROOT = { tgt_type: 'root' };
const WEB = { tgt_type: 'collection', collection_id: 'web' };
const MINION_TARGET = { tgt_type: 'minion', master: 'm1', minion_id: 'web-1' };

let world: TestStack;
let credentials: MasterCredentials;
let redis: Redis;
let write: ReturnType<typeof createEstateWriter>;
before(async () => {
  world = await startTestStack();
  credentials = await world.addMaster('m1', ['dev']);
  write = createEstateWriter(world.api);
  await write.collection('web');
  await write.minion('m1', 'web-1', ['web']);
  const { host, port } = world.stack.redis;
  const { redisUser: username, redisPassword: password } = credentials;
  redis = new Redis({ host, port, username, password, enableReadyCheck: false });
});
after(async () => {
  redis?.disconnect();
  await world?.[Symbol.asyncDispose]();
});

/** Returns one key of the pillar, serialized as the Salt master receives it. */
async function fetchValue(name: string, pillarenv = 'auto'): Promise<string> {
  const { master, token } = credentials;
  const request = { v: 1, event: GET_PILLAR_EVENT, master, minion_id: 'web-1', pillarenv, token } as const;
  const id = await world.bridge(credentials).sendRaw(encodeBridgeRequest({ ...request, ttl_ms: 10_000 }));
  const [, text = ''] = (await redis.blpop(bridgeReplyKey(master, id), 10)) ?? [];
  const { pillar } = parseValue(text) as ValueObject;
  assert.ok(pillar, text);
  return stringifyOrdered((pillar as ValueObject)[name] ?? null);
}

async function change(pid: string, action: string, body?: ValueObject): Promise<ValueObject> {
  const etag = (await world.api.call('GET', `/pillars/${pid}`)).headers.get('etag') ?? '';
  return (await world.api.call('POST', `/pillars/${pid}/${action}`, body, { 'if-match': etag }))
    .value as ValueObject;
}

async function callBulkRoute(route: string, body?: string): Promise<string> {
  const { api, secrets } = world.stack;
  const response = await fetch(new URL(route, api.url), {
    headers: { authorization: `Bearer ${secrets.adminToken}`, 'content-type': 'application/x-ndjson' },
    ...(body === undefined ? {} : { method: 'POST', body }),
  });
  return await response.text();
}

async function colonnade(args: string): Promise<string> {
  const { api, secrets } = world.stack;
  const main = getCliPath();
  const env = { ...process.env, COLONNADE_URL: api.url, COLONNADE_TOKEN: secrets.adminToken };
  return (await promisify(execFile)(process.execPath, [main, ...args.split(' ')], { env })).stdout;
}

async function explainKey(name: string, overrides: ValueObject = {}): Promise<ValueObject> {
  const { value } = await world.api.call('POST', '/explain/preview', {
    master: 'm1',
    minion_id: 'web-1',
    ...overrides,
  });
  return ((value as ValueObject).keys as ValueObject[]).find((key) => key.name === name) ?? {};
}

test('a Salt master gets the keys of a mapping in the order of the request that wrote it', async () => {
  await write.pillar(ROOT, 'mapping', parseValue(VALUE));
  assert.equal(await fetchValue('mapping'), VALUE);
});

test('a secret keeps its order when it is moved, restored, exported, imported and unsealed', async () => {
  const { pid } = await write.pillar(ROOT, 'sealed', parseValue(VALUE), true);
  assert.equal(await fetchValue('sealed'), VALUE);
  const { clock = null } = await change(pid, 'move', WEB);
  assert.equal(await fetchValue('sealed'), VALUE);
  await change(pid, 'replace', { value: { b: 1n, a: 2n } });
  assert.equal(await fetchValue('sealed'), '{"b":1,"a":2}');
  await change(pid, 'restore', { tick: clock });
  assert.equal(await fetchValue('sealed'), VALUE);
  const exported = await callBulkRoute('/export?format=json');
  assert.doesNotMatch(exported, /\$order/u);
  assert.match(await callBulkRoute('/import?dry_run=true', exported), /"acceptable":true.*"diff":\[\]/u);
  await change(pid, 'replace', { value: 'other' });
  await callBulkRoute('/import?replace_secrets=true', exported);
  assert.equal(await fetchValue('sealed'), VALUE);
  assert.equal(stringifyOrdered((await change(pid, 'unseal')).value ?? null), VALUE);
});

test('mappings are merged across scopes when the merge options say so', async () => {
  await write.pillar(ROOT, 'nginx', parseValue('{"user":"www","ports":[80]}'));
  const web = await write.pillar(WEB, 'nginx', parseValue('{"ports":[80,443],"8":1}'));
  assert.equal(await fetchValue('nginx'), '{"ports":[80,443],"8":1}');
  await write.pillar(ROOT, 'colonnade_merge', { nginx: 'deep_append' });
  assert.equal(await fetchValue('nginx'), '{"user":"www","ports":[80,80,443],"8":1}');
  const options = await write.pillar(WEB, 'colonnade_merge', { nginx: 'deep_unique' });
  const merged = '{"user":"www","ports":[80,443],"8":1}';
  assert.equal(await fetchValue('nginx'), merged);
  assert.equal(await fetchValue('colonnade_merge'), 'null');
  const tree = await colonnade('explain web-1 --master m1 --name nginx');
  assert.match(
    tree,
    /user +www +base\n.*ports +\[80, 443\] +base and collection web\n.*'8' +1 +collection web/u,
  );

  const changes = [{ op: 'set', ...MINION_TARGET, name: 'nginx', value: { user: 'app' } }];
  assert.equal(
    stringifyOrdered((await explainKey('nginx', { changes })).value ?? null),
    merged.replace('www', 'app'),
  );
  const { clock } = await write.update(options.pid, { nginx: 'deep' });
  await write.update(web.pid, { key: 'hidden' });
  assert.equal(
    stringifyOrdered((await explainKey('nginx', { at: BigInt(Number(clock) - 1) })).value ?? null),
    merged,
  );

  await change(web.pid, 'seal');
  await write.pillar(MINION_TARGET, 'nginx', { user: 'app' });
  assert.equal(await fetchValue('nginx'), '{"user":"app","ports":[80],"key":"hidden"}');
  const secret = await explainKey('nginx');
  assert.deepEqual([secret.is_secret, secret.value], [true, '*******']);
  assert.doesNotMatch(stringifyOrdered(secret), /hidden|"key"|\$enc/u);
});

test('a default strategy merges every other mapping, and explain agrees', async () => {
  await write.pillar(ROOT, 'agent', { port: 1n });
  await write.pillar(MINION_TARGET, 'agent', { tls: true });
  const { pid } = await write.pillar(MINION_TARGET, 'colonnade_merge', { '*': 'deep' });
  assert.equal(await fetchValue('agent'), '{"tls":true}');
  await write.update(pid, { '*': { default: 'deep' } });
  assert.equal(await fetchValue('agent'), '{"port":1,"tls":true}');
  assert.equal(stringifyOrdered((await explainKey('agent')).value ?? null), '{"port":1,"tls":true}');
  for (const invalid of ['{"*":{"default":"recurse"}}', '{"agent":{"default":"deep"}}', '{"*":{}}'])
    await assert.rejects(write.update(pid, parseValue(invalid)), /one of whole, deep/u);
  await colonnade(`pillar delete ${pid} --yes`);
});

test('invalid merge options are refused on every write path', async () => {
  const invalid = { nginx: 'recurse' };
  const refusal = /one of whole, deep/u;
  await assert.rejects(write.pillar(MINION_TARGET, 'colonnade_merge', invalid), refusal);
  const other = await write.pillar(MINION_TARGET, 'other', invalid);
  await assert.rejects(change(other.pid, 'rename', { name: 'colonnade_merge' }), refusal);
  const record = { kind: 'pillar', ...MINION_TARGET, name: 'colonnade_merge', value: invalid };
  assert.match(await callBulkRoute('/import', JSON.stringify(record)), refusal);
  const { pid } = await write.pillar(MINION_TARGET, 'colonnade_merge', {});
  await assert.rejects(write.update(pid, invalid), refusal);
  await assert.rejects(change(pid, 'seal'), refusal);
});

test('pillars and secrets of an environment reach only the minions that are in it', async () => {
  await colonnade('pillar create stage --env dev --value testing');
  await assert.rejects(colonnade('pillar get stage --root'), /base has no pillar "stage"/u);
  await write.pillar(ROOT, 'stage', 'live');
  const { pid } = await write.pillar({ ...ROOT, env: 'dev' }, 'dev_key', 'k', true);
  assert.deepEqual([await fetchValue('stage'), await fetchValue('dev_key')], ['"live"', 'null']);
  assert.equal(await fetchValue('stage', 'auto,dev'), '"testing"');
  const exported = await callBulkRoute('/export?format=json');
  await write.remove(pid);
  await callBulkRoute('/import', exported);
  assert.equal(await fetchValue('dev_key', 'auto,dev'), '"k"');
  await assert.rejects(write.pillar({ ...ROOT, env: 'dve' }, 'stage', 'x'), /no master lists/u);
  await assert.rejects(
    write.pillar({ ...WEB, env: 'dev' }, 'stage', 'x'),
    /is not allowed for a collection pillar/u,
  );
});
