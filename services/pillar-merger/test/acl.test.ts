import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import {
  BRIDGE_ALIVE_KEY,
  BRIDGE_CONSUMER_GROUP,
  BRIDGE_FN_REQUEST,
  BRIDGE_MASTERS_KEY,
  bridgeRefreshKey,
  bridgeReplyKey,
  bridgeRequestKey,
  buildMasterAclRules,
  buildMergerAclRules,
  LIMITS,
  masterRedisUser,
} from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import type { RedisServer } from '@colonnade/embedded/servers';
import { startTestRedis } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { Redis } from 'ioredis';
import { addRefresh, loadFunctions, removeIdleConsumer } from '../src/bridge/functions.ts';
import { removeDeadConsumers } from '../src/bridge/recovery.ts';
import { createRefusedMasterWatch } from '../src/bridge/redis-refusals.ts';
import { createBatchingReplyWriter, type StoreReply } from '../src/bridge/replies.ts';
import { createRequestStreamRegistry } from '../src/bridge/streams.ts';
import { createUnregisteredMasterWatch } from '../src/bridge/unregistered-masters.ts';

const password = randomBytes(12).toString('hex');
const OWN_STREAM = bridgeRequestKey('m1');
const FOREIGN_STREAM = bridgeRequestKey('m2');
let server: RedisServer;
let storeReply: StoreReply;
let merger: Redis;
let master: Redis;
let admin: Redis;

function connect(username: string, secret: string): Redis {
  const { host, port } = server;
  // The client's ready check runs INFO, which a master is not allowed to do.
  return new Redis({
    host,
    port,
    username,
    password: secret,
    enableReadyCheck: false,
    protocol: 2,
    disableClientInfo: true,
  });
}

before(async () => {
  server = await startTestRedis({
    aclUsers: [
      `user pillar-merger ${buildMergerAclRules(password).join(' ')}`,
      ...['m1', 'm2'].map(
        (id) => `user ${masterRedisUser(id)} ${buildMasterAclRules(id, password).join(' ')}`,
      ),
    ],
  });
  merger = connect('pillar-merger', password);
  master = connect(masterRedisUser('m1'), password);
  admin = connect(server.adminUser, server.adminPassword);
  await loadFunctions(merger);
  storeReply = createBatchingReplyWriter(merger);
  await merger.set(BRIDGE_ALIVE_KEY, 'x');
  for (const key of [OWN_STREAM, FOREIGN_STREAM])
    await merger.xgroup('CREATE', key, BRIDGE_CONSUMER_GROUP, '0', 'MKSTREAM');
});
after(async () => {
  for (const redis of [merger, master, admin]) redis.disconnect();
  await server[Symbol.asyncDispose]();
});

const request = (key = OWN_STREAM, max: number = LIMITS.bridgeQueueLength) =>
  master.fcall(BRIDGE_FN_REQUEST, 1, key, max, '{}');

test("a master's permissions are enough for everything it does", async () => {
  const id = String(await request());
  assert.match(id, /^\d+-\d+$/u);
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  const reply = { master: 'm1', entryId: id, ttlMs: 5000, keepMs: 5000, text: 'the reply' };
  assert.equal(await storeReply(reply), true);
  assert.deepEqual(await master.blpop(bridgeReplyKey('m1', id), 1), [bridgeReplyKey('m1', id), 'the reply']);
});

test('a merger without permission to acknowledge gets an error, and a broken stream fails only its own reply', async () => {
  const id = String(await request());
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  const reply = { master: 'm1', entryId: id, ttlMs: 5000, keepMs: 5000, text: 'the reply' };
  await admin.acl('SETUSER', 'pillar-merger', '-xack');
  await assert.rejects(storeReply(reply), /can't run this command|no permissions/u);
  await admin.acl('SETUSER', 'pillar-merger', '+xack');
  await admin.set(bridgeRequestKey('broken'), 'no stream');
  const stored = await Promise.all([storeReply({ ...reply, master: 'broken' }), storeReply(reply)]);
  assert.deepEqual(stored, [false, true]);
});

test('a master can read which minions to refresh', async () => {
  const key = bridgeRefreshKey('m1');
  const id = await addRefresh(merger, { master: 'm1', generation: 'g', minions: ['web-1', 'schön'] });
  assert.ok(Number(await merger.call('PEXPIRE', key, 600_000, 'LT')) === 1, 'it would stay forever');
  const text = '{"generation":"g","minions":["web-1","schön"],"v":1}';
  const entries = await master.xread('BLOCK', 100, 'STREAMS', key, '0');
  assert.deepEqual(entries, [[key, [[id, ['data', text]]]]]);
  assert.deepEqual(await master.xrevrange(key, '+', '-', 'COUNT', 1), [[id, ['data', text]]]);
  assert.equal((await master.time()).length, 2);
});

const REFRESH_STREAM = bridgeRefreshKey('m1');
const deniedCommands: readonly (readonly [what: string, ...command: string[]])[] = [
  ["another's stream through the function", 'FCALL', BRIDGE_FN_REQUEST, '1', FOREIGN_STREAM, '10', '{}'],
  ["another's stream", 'XADD', FOREIGN_STREAM, '*', 'data', '{}'],
  ["another's length", 'XLEN', FOREIGN_STREAM],
  ["another's replies", 'BLPOP', bridgeReplyKey('m2', '1-1'), '1'],
  ["another's replies, popped", 'LPOP', bridgeReplyKey('m2', '1-1')],
  ['its own stream, read', 'XRANGE', OWN_STREAM, '-', '+'],
  ['its own stream, emptied', 'XTRIM', OWN_STREAM, 'MAXLEN', '0'],
  ['its own stream, deleted', 'DEL', OWN_STREAM],
  ["another's refreshes", 'XREAD', 'STREAMS', bridgeRefreshKey('m2'), '0'],
  ["another's last refresh", 'XREVRANGE', bridgeRefreshKey('m2'), '+', '-'],
  ['its own requests, read as refreshes', 'XREAD', 'STREAMS', OWN_STREAM, '0'],
  ['a refresh made up', 'XADD', REFRESH_STREAM, '*', 'data', '{}'],
  ['a refresh made up through the function', 'FCALL', BRIDGE_FN_REQUEST, '1', REFRESH_STREAM, '10', '{}'],
  ['its refreshes, deleted', 'DEL', REFRESH_STREAM],
  ['a group on its refreshes', 'XGROUP', 'CREATE', REFRESH_STREAM, 'g', '0'],
  ['the group', 'XREADGROUP', 'GROUP', BRIDGE_CONSUMER_GROUP, 'me', 'STREAMS', OWN_STREAM, '>'],
  ['an acknowledgement', 'XACK', OWN_STREAM, BRIDGE_CONSUMER_GROUP, '1-1'],
  ['a stream under a reply key', 'XADD', bridgeReplyKey('m1', 'x'), '*', 'data', '{}'],
  ['its own stream, popped', 'LPOP', OWN_STREAM],
  ['a reply made up', 'RPUSH', bridgeReplyKey('m1', '1-1'), 'x'],
  [
    'a reply through the function',
    'FCALL',
    'colonnade_replies',
    '2',
    OWN_STREAM,
    bridgeReplyKey('m1', '1-1'),
    BRIDGE_CONSUMER_GROUP,
    '1-1',
    '1',
    '1',
    'x',
  ],
  ['the alive key, written', 'SET', BRIDGE_ALIVE_KEY, 'x'],
  ['the alive key, popped', 'LPOP', BRIDGE_ALIVE_KEY],
  ['the alive key, as a stream', 'XADD', BRIDGE_ALIVE_KEY, '*', 'a', 'b'],
  ['the list of masters', 'HGETALL', BRIDGE_MASTERS_KEY],
  ['Lua of its own', 'EVAL', 'return 1', '0'],
  ['Lua by its hash', 'EVALSHA', '0'.repeat(40), '0'],
  ['a library', 'FUNCTION', 'LOAD', 'REPLACE', '#!lua name=x'],
  ['the libraries', 'FUNCTION', 'LIST'],
  ['no libraries', 'FUNCTION', 'FLUSH'],
  ['the keys', 'KEYS', '*'],
  ['the keys, slowly', 'SCAN', '0'],
  ['the settings', 'CONFIG', 'GET', '*'],
  ['other settings', 'CONFIG', 'SET', 'save', '1 1'],
  ['the users', 'ACL', 'LIST'],
  ['who it is', 'ACL', 'WHOAMI'],
  ['the others', 'CLIENT', 'LIST'],
  ['what others do', 'MONITOR'],
  ['a channel', 'PUBLISH', 'x', 'y'],
  ['everything gone', 'FLUSHALL'],
  ['a snapshot', 'BGSAVE'],
  ['the memory', 'DUMP', OWN_STREAM],
  ['a plain key', 'GET', 'x'],
  ['the server', 'INFO'],
  ['its end', 'SHUTDOWN', 'NOSAVE'],
];
for (const [description, ...command] of deniedCommands) {
  test(`a master is denied: ${description}`, async () => {
    const [name = '', ...args] = command;
    await assert.rejects(master.call(name, ...args), /NOPERM|can't run this command or subcommand/u);
  });
}

test('the request function fails and adds nothing if no merger is alive or the queue is full', async () => {
  const before = await merger.xlen(OWN_STREAM);
  await assert.rejects(request(OWN_STREAM, before), /^ReplyError: OVERLOADED/u);
  await merger.del(BRIDGE_ALIVE_KEY);
  await assert.rejects(request(), /^ReplyError: NO_MERGER/u);
  await merger.set(BRIDGE_ALIVE_KEY, 'x');
  assert.equal(await merger.xlen(OWN_STREAM), before);
});

test('the function enforces the queue limit, whatever the master asks for', async () => {
  const text = await readFile(new URL('../src/bridge/bridge-functions.lua', import.meta.url), 'utf8');
  assert.match(text, new RegExp(`MAX_QUEUE = ${LIMITS.bridgeQueueLength}\\n`, 'u'));
  assert.match(text, new RegExp(`ALIVE_KEY = '${BRIDGE_ALIVE_KEY}'`, 'u'));
});

test('an entry is answered once, by the merger that acknowledges it, and never after its deadline', async () => {
  const id = String(await request());
  const lateReply = { master: 'm1', entryId: id, ttlMs: 5000, keepMs: 5000, text: 'x' };
  assert.equal(await storeReply(lateReply), false, 'not delivered yet');
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  assert.equal(await storeReply({ ...lateReply, ttlMs: 0 }), false, 'late');
  assert.equal(await merger.exists(bridgeReplyKey('m1', id)), 0);
  assert.equal(await merger.xlen(OWN_STREAM), 0);
  const secondId = String(await request());
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  const duplicateReplies = ['first', 'second'].map((text) =>
    storeReply({ ...lateReply, entryId: secondId, text }),
  );
  assert.deepEqual(await Promise.all(duplicateReplies), [true, false]);
  assert.equal(await admin.llen(bridgeReplyKey('m1', secondId)), 1);
  assert.ok((await admin.pttl(bridgeReplyKey('m1', secondId))) > 0);
});

test('replies that are ready together take one call, and a broken stream fails no other reply', async () => {
  const ids = [String(await request()), String(await request())];
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  await admin.set(bridgeRequestKey('broken'), 'no stream');
  await admin.config('RESETSTAT');
  const reply = (master: string, entryId: string) =>
    storeReply({ master, entryId, ttlMs: 5000, keepMs: 5000, text: `to ${entryId}` });
  const stored = await Promise.all([reply('broken', '1-1'), ...ids.map((id) => reply('m1', id))]);
  assert.deepEqual(stored, [false, true, true]);
  assert.match(await admin.info('commandstats'), /cmdstat_fcall:calls=1,/u);
  for (const id of ids) assert.equal(await admin.lpop(bridgeReplyKey('m1', id)), `to ${id}`);
  await admin.del(bridgeRequestKey('broken'));
});

test('dead mergers are removed from the group, but not the current merger or any with pending work', async () => {
  await request();
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'dead-busy', 'STREAMS', OWN_STREAM, '>');
  for (const name of ['dead', 'me'])
    await merger.xgroup('CREATECONSUMER', OWN_STREAM, BRIDGE_CONSUMER_GROUP, name);
  const streams = { masters: ['m1'], update: async () => {}, repair: async () => {} };
  await removeDeadConsumers({ commands: merger, streams, consumer: 'me' }, 0);
  const rows = (await admin.xinfo('CONSUMERS', OWN_STREAM, BRIDGE_CONSUMER_GROUP)) as unknown[][];
  const names = rows.map((row) => String(row[1]));
  assert.deepEqual(
    ['dead', 'dead-busy', 'me'].filter((name) => names.includes(name)),
    ['dead-busy', 'me'],
  );
});

test("a reply replaces anything that is already stored under the reply's key", async () => {
  const id = String(await request());
  await admin.xadd(bridgeReplyKey('m1', id), '*', 'made', 'up');
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  const reply = { master: 'm1', entryId: id, ttlMs: 5000, keepMs: 5000, text: 'true' };
  assert.equal(await storeReply(reply), true);
  assert.deepEqual(await admin.lrange(bridgeReplyKey('m1', id), 0, -1), ['true']);
});

test('a consumer is removed only if it has nothing pending and has been idle long enough', async () => {
  await request();
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'busy', 'STREAMS', OWN_STREAM, '>');
  await merger.xgroup('CREATECONSUMER', OWN_STREAM, BRIDGE_CONSUMER_GROUP, 'idle');
  assert.equal(await removeIdleConsumer(merger, 'm1', 'busy', 0), false);
  assert.equal(await removeIdleConsumer(merger, 'm1', 'idle', 60_000), false);
  assert.equal(await removeIdleConsumer(merger, 'm1', 'nobody', 0), false);
  assert.equal(await removeIdleConsumer(merger, 'unknown', 'idle', 0), false);
  assert.equal(await removeIdleConsumer(merger, 'm1', 'idle', 0), true);
});

test('a deleted master is read until its stream is empty and then forgotten, unless the estate is unreadable', async () => {
  const streams = createRequestStreamRegistry(() => assert.fail(), 0);
  const listKnownMasters = () => admin.hkeys(BRIDGE_MASTERS_KEY);
  await streams.update(merger, ['m1', 'm8', 'm9']);
  await admin.del(BRIDGE_MASTERS_KEY);
  await streams.update(merger, undefined);
  assert.deepEqual(streams.masters, ['m1', 'm8', 'm9']);
  await streams.update(merger, ['m1', 'm8', 'm9']);
  const id = String(await admin.xadd(bridgeRequestKey('m8'), '*', 'data', 'x'));
  await streams.update(merger, ['m1']);
  assert.deepEqual(
    [streams.masters, (await listKnownMasters()).sort()],
    [
      ['m1', 'm8'],
      ['m1', 'm8'],
    ],
  );
  await admin.xdel(bridgeRequestKey('m8'), id);
  await streams.update(merger, ['m1']);
  assert.deepEqual([streams.masters, await listKnownMasters()], [['m1'], ['m1']]);
});

test("a master's password alone is enough to fill its stream up to the limit and to pop its replies", async () => {
  const id = String(await request());
  await merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'c', 'STREAMS', OWN_STREAM, '>');
  await storeReply({
    master: 'm1',
    entryId: id,
    ttlMs: 5000,
    keepMs: 5000,
    text: "the master's pillar",
  });
  assert.deepEqual(await master.lpop(bridgeReplyKey('m1', id)), "the master's pillar");
  const maxLength = (await merger.xlen(OWN_STREAM)) + 3;
  const results = await Promise.allSettled(Array.from({ length: 10 }, () => request(OWN_STREAM, maxLength)));
  assert.equal(results.filter(({ status }) => status === 'fulfilled').length, 3);
});

test("the mergers' password is enough to read masters' tokens and to forge replies", async () => {
  await admin.del(OWN_STREAM);
  await merger.xgroup('CREATE', OWN_STREAM, BRIDGE_CONSUMER_GROUP, '0', 'MKSTREAM');
  const { host, port } = server;
  const username = masterRedisUser('m1');
  await using client = connectBridge({ host, port, username, password, master: 'm1', token: 'its-token' });
  const pendingReply = client.requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 5000 });
  const read = () => merger.xreadgroup('GROUP', BRIDGE_CONSUMER_GROUP, 'thief', 'STREAMS', OWN_STREAM, '>');
  const streamEntries = (await waitFor('the request', async () => (await read()) ?? undefined)) as [
    string,
    [string, string[]][],
  ][];
  const [entryId = '', fields = []] = streamEntries[0]?.[1][0] ?? [];
  assert.ok(fields.join().includes('its-token'));
  const text = JSON.stringify({ v: 1, id: entryId, ok: true, pillar: { root: 'forged' }, clock: 1 });
  assert.equal(await storeReply({ master: 'm1', entryId, ttlMs: 5000, keepMs: 5000, text }), true);
  const reply = await pendingReply;
  assert.deepEqual(reply.ok && toPlain(reply.pillar), { root: 'forged' });
});

test('a merger learns which masters Redis refuses, and nothing else from the log', async (t) => {
  const address = { url: server.url, user: 'pillar-merger', password, caFile: undefined };
  const watch = createRefusedMasterWatch(address, () => ['m1', 'gone', 'off']);
  const pollRefusals = async () => {
    await watch.poll(t);
    return watch
      .list()
      .map(({ master, kind }) => `${master} ${kind}`)
      .sort();
  };
  await admin.acl('LOG', 'RESET');
  // Salt still gets its pillars without these.
  await assert.rejects(master.call('CLIENT', 'ID'), /NOPERM/u);
  await assert.rejects(master.call('XREAD', 'STREAMS', bridgeRefreshKey('m2'), '0'), /NOPERM/u);
  for (const name of ['a-password-in-the-wrong-place', masterRedisUser('unregistered')])
    await assert.rejects(master.auth(name, 'wrong'), /WRONGPASS/u);
  assert.deepEqual(await pollRefusals(), []);

  await admin.call('ACL', 'SETUSER', masterRedisUser('off'), ...buildMasterAclRules('off', password), 'off');
  for (const id of ['gone', 'off'])
    await assert.rejects(master.auth(masterRedisUser(id), password), /WRONGPASS/u);
  await admin.acl('SETUSER', masterRedisUser('m1'), '-fcall');
  await assert.rejects(request(), /NOPERM/u);
  await admin.acl('SETUSER', masterRedisUser('m1'), '+fcall');
  await waitFor('the log', async () => (await pollRefusals()).length > 0);
  assert.deepEqual(await pollRefusals(), ['gone password', 'm1 permission', 'off password']);
  await assert.rejects(merger.acl('LIST'), /NOPERM/u);

  // The user may not be allowed to read the log.
  await admin.acl('SETUSER', 'pillar-merger', '-acl|log');
  assert.deepEqual(await pollRefusals(), []);
  await admin.acl('SETUSER', 'pillar-merger', '+acl|log');
});

test('only a merger learns which masters keep asking without being registered', async (t) => {
  const address = { url: server.url, user: 'pillar-merger', password, caFile: undefined };
  const registered = [{ id: 'm1' }];
  const watch = createUnregisteredMasterWatch(address, async () => registered);
  const poll = () => watch.poll(t).then(watch.list);
  await admin.acl('LOG', 'RESET');
  await poll();
  for (let i = 0; i < 3; i++) await request();
  registered.pop();
  assert.deepEqual(await poll(), []);

  for (let i = 0; i < 3; i++) {
    await request();
    for (const name of ['a-password-in-the-wrong-place', masterRedisUser('lost')])
      await assert.rejects(master.auth(name, 'wrong'), /WRONGPASS/u);
  }
  assert.deepEqual(await poll(), [
    { master: 'm1', has_login: true },
    { master: 'lost', has_login: false },
  ]);
  await assert.rejects(master.fcall('colonnade_bridge_counts', 0), /ACL|permission|can't run/u);
  registered.push({ id: 'm1' }, { id: 'lost' });
  assert.deepEqual(await poll(), []);
});
