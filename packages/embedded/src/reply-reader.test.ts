import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { startTestRedis } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import { createRedisReplyReader, type RedisReplyReader } from './reply-reader.ts';
import type { RedisServer } from './servers/index.ts';

let server: RedisServer;
let pusher: Redis;
let connections: Redis[];
let reader: RedisReplyReader;

const open = (): Redis => {
  const { host, port, adminUser: username, adminPassword: password } = server;
  return new Redis({ host, port, username, password, maxRetriesPerRequest: 0 }).on('error', () => {});
};
const buildKeys = (name: string, count: number) => Array.from({ length: count }, (_, i) => `${name}:${i}`);
const isSettled = async (promise: Promise<unknown>): Promise<boolean> =>
  (await Promise.race([promise, Promise.resolve('not yet')])) !== 'not yet';

before(async () => {
  server = await startTestRedis();
  pusher = open();
});
beforeEach(() => {
  connections = [];
  reader = createRedisReplyReader(() => {
    const connection = open();
    connections.push(connection);
    return connection;
  });
});
after(async () => {
  pusher.disconnect();
  await server[Symbol.asyncDispose]();
});

test('routes each reply to its caller over one connection, in any order', async () => {
  const keys = buildKeys('own', 300);
  const replies = keys.map((key) => reader.receive(key, 20_000));
  const isLate = (i: number) => i % 7 === 0;
  const order = [...keys.filter((_, i) => !isLate(i)).reverse(), ...keys.filter((_, i) => isLate(i))];
  await Promise.all(order.map((key) => pusher.rpush(key, `reply to ${key}`)));
  assert.deepEqual(
    (await Promise.all(replies)).map(String),
    keys.map((key) => `reply to ${key}`),
  );
  assert.ok(connections.length <= 2);
  reader.close();
});

test('does not let many missing replies block other callers', async () => {
  const lost = Promise.all(buildKeys('lost', 100).map((key) => reader.receive(key, 4000)));
  const behind = reader.receive('behind', 20_000);
  await pusher.rpush('behind', 'here');
  assert.equal(String(await behind), 'here');
  // A new request is not blocked either, even while the missing replies are still pending.
  const newcomer = reader.receive('newcomer', 20_000);
  await pusher.rpush('newcomer', 'here too');
  assert.equal(String(await newcomer), 'here too');
  assert.equal(await isSettled(lost), false, 'the lost ones were not waited for to the end');
  assert.deepEqual(new Set(await lost), new Set([undefined]));
  reader.close();
});

test('delivers a delayed reply when it arrives', async () => {
  const replies = buildKeys('slow', 20).map((key) => reader.receive(key, 20_000));
  await waitFor('the second connection', () => connections.length === 2);
  for (const key of buildKeys('slow', 20)) await pusher.rpush(key, key);
  assert.deepEqual((await Promise.all(replies)).map(String), buildKeys('slow', 20));
  const next = reader.receive('next', 20_000);
  await pusher.rpush('next', 'x');
  assert.equal(String(await next), 'x');
  reader.close();
});

test('fails pending requests when the connection is lost, but not later ones', async () => {
  // Each earlier pop takes 100 ms, so this request is still on the first connection when that connection is killed.
  for (const key of buildKeys('ahead', 200)) reader.receive(key, 20_000).catch(() => {});
  const waiting = reader.receive('never', 20_000);
  await waitFor('the connection', () => connections[0]?.status === 'ready');
  const rejected = assert.rejects(waiting);
  const blocked = await waitFor(
    'its read',
    async () => /id=(\d+) [^\n]*cmd=blpop/u.exec(String(await pusher.call('CLIENT', 'LIST')))?.[1],
  );
  await pusher.call('CLIENT', 'KILL', 'ID', blocked);
  await rejected;
  await waitFor('the connection again', () => connections[0]?.status === 'ready');
  const next = reader.receive('again', 20_000);
  await pusher.rpush('again', 'x');
  assert.equal(String(await next), 'x');
  reader.close();
});
