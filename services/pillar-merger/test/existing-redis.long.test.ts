// Runs a merger against Redis servers that are set up the way a company or a provider would run them.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile, readFile } from 'node:fs/promises';
import net from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, test } from 'node:test';
import { BRIDGE_ALIVE_KEY, buildMergerAclRules, GET_PILLAR_EVENT } from '@colonnade/contracts';
import { connectBridge, type ServiceProcess } from '@colonnade/embedded';
import { createTestAuthority } from '@colonnade/test-support/certificates';
import { findFreePort } from '@colonnade/test-support/free-port';
import { startTestRedis } from '@colonnade/test-support/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import {
  BRIDGE_PUBLIC_KEY,
  type MergerTestWorld,
  rootTarget,
  startWorld,
  type TestMaster,
  toPillarOrCode,
} from './support.ts';

type Server = AsyncDisposable & { port: number; admin: Redis; env: Record<string, string> };

const host = '127.0.0.1';
const username = 'colonnade-admin';
const password = 'of-the-company';

let world: MergerTestWorld;
let master: TestMaster;

before(async () => {
  world = await startWorld();
  master = await world.addMaster('salt-1');
  await world.addMinion('salt-1', 'web-1');
  await world.addPillar(rootTarget, 'role', 'any');
});
after(() => world?.[Symbol.asyncDispose]());

async function startServer(...config: string[]): Promise<Server> {
  const server = await startTestRedis({
    adminPassword: password,
    aclUsers: [`user pillar-merger ${buildMergerAclRules(password).join(' ')}`],
    extraConfig: config.join('\n'),
  });
  const admin = new Redis({ host, port: server.port, username, password, protocol: 2 }).on('error', () => {});
  return {
    port: server.port,
    admin,
    env: { REDIS_URL: server.url, REDIS_PASSWORD: password },
    async [Symbol.asyncDispose]() {
      admin.disconnect();
      await server[Symbol.asyncDispose]();
    },
  };
}

/** Starts a primary and a replica behind one address. Like DNS, a failover redirects only new connections. */
async function startPair() {
  const resources = new AsyncDisposableStack();
  const common = [`masteruser ${username}`, `masterauth ${password}`, 'repl-diskless-sync-delay 0'];
  const first = resources.use(await startServer(...common));
  const second = resources.use(await startServer(...common, `replicaof ${host} ${first.port}`));
  let target = first;
  const proxy = net.createServer((client) =>
    pipeline(client, net.connect(target.port, host), client, () => {}),
  );
  resources.defer(() => void proxy.close());
  await once(proxy.listen(0, host), 'listening');
  return Object.assign(resources, {
    first,
    second,
    url: `redis://${host}:${(proxy.address() as net.AddressInfo).port}`,
    async failOver() {
      await waitFor('a failover', () => first.admin.call('FAILOVER'));
      await waitFor('the promotion', async () => (await second.admin.role())[0] === 'master');
    },
    moveAddress() {
      target = second;
    },
  });
}

const waitForLogLine = ({ logFile }: ServiceProcess, pattern: RegExp): Promise<string> =>
  waitFor(`${pattern} in the log`, async () =>
    (await readFile(logFile, 'utf8')).split('\n').find((line) => pattern.test(line)),
  );

async function waitUntilAnswered({ port }: Server): Promise<void> {
  await using client = connectBridge({
    ...master.login,
    port,
    username,
    password,
    bridgeKey: BRIDGE_PUBLIC_KEY,
  });
  await waitFor('a pillar', async () => {
    assert.deepEqual(toPillarOrCode(await client.requestPillar({ minionId: 'web-1', pillarenv: 'auto' })), {
      role: 'any',
    });
    return true;
  });
}

test("names every problem at once, and leaves another application's functions alone", async () => {
  await using redis = await startServer();
  const load = (library: string, name: string) =>
    redis.admin.function(
      'LOAD',
      `#!lua name=${library}\nredis.register_function('${name}', function() return 1 end)`,
    );
  await load('colonnade_replies', 'shop_reply');
  await load('shop', 'colonnade_bridge_guard');
  const listFunctions = () => redis.admin.call('FUNCTION', 'LIST', 'WITHCODE');
  const existingFunctions = await listFunctions();
  await using merger = await world.startMerger(redis.env);
  const refusal = await waitForLogLine(merger, /does not work with this Redis/u);
  assert.deepEqual([await listFunctions(), await redis.admin.dbsize()], [existingFunctions, 0]);
  assert.match(refusal, /library colonnade_replies belongs to another application/u);
  assert.match(refusal, /library shop .* colonnade_bridge_guard/u);

  await redis.admin.config('SET', 'maxmemory-policy', 'allkeys-lru', 'proto-max-bulk-len', '1mb');
  await redis.admin.acl('SETUSER', 'pillar-merger', '-xack', '-hset', '-xclaim');
  await waitForLogLine(merger, /maxmemory-policy.*library shop.*\+hset \+xack/u);

  await redis.admin.config('SET', 'maxmemory-policy', 'noeviction');
  await redis.admin.acl('SETUSER', 'pillar-merger', '+xack', '+hset');
  await redis.admin.function('FLUSH');
  await waitUntilAnswered(redis);
  await waitForLogLine(merger, /warn.*proto-max-bulk-len is 1048576/u);
  await waitForLogLine(merger, /warn.*\+xclaim/u);
});

test('a Redis without CONFIG works only if the bridge must be sealed', async () => {
  await using redis = await startServer('rename-command CONFIG ""');
  await using sealed = await world.startMerger({
    ...redis.env,
    REDIS_URL: `redis://:in-the-url@${host}:${redis.port}/3`,
    BRIDGE_REQUIRE_SEALED: 'true',
  });
  await waitUntilAnswered(redis);
  await waitForLogLine(sealed, /warn.*REDIS_URL.*database 0/u);
  await waitForLogLine(sealed, /warn.*REDIS_URL.*REDIS_PASSWORD_FILE/u);
  assert.doesNotMatch(await readFile(sealed.logFile, 'utf8'), /in-the-url/u);

  await using cluster = await startServer(
    'rename-command CONFIG ""',
    'maxmemory-policy volatile-lru',
    'cluster-enabled yes',
    `cluster-port ${await findFreePort()}`,
  );
  await using plain = await world.startMerger(cluster.env);
  await waitForLogLine(plain, /cluster mode.*volatile-lru.*BRIDGE_REQUIRE_SEALED/u);
});

test("the bridge and Salt.Box's channel follow a failover behind one address", async () => {
  await using tokens = await tempDir('tokens');
  await using bridge = await startPair();
  await using saltBox = await startPair();
  await using merger = await world.startMerger({
    ...bridge.first.env,
    REDIS_URL: bridge.url,
    SALT_BOX_REDIS_URL: saltBox.url,
    SALT_BOX_REDIS_USER: username,
    SALT_BOX_REDIS_PASSWORD: password,
    SALT_BOX_TOKENS_DIR: tokens.path,
  });
  const waitUntilSubscribed = ({ admin }: Server) =>
    waitFor('a subscriber', async () => (await admin.pubsub('NUMSUB', GET_PILLAR_EVENT))[1] === 1);
  await Promise.all([waitUntilAnswered(bridge.first), waitUntilSubscribed(saltBox.first)]);
  await Promise.all([bridge.failOver(), saltBox.failOver()]);
  await waitForLogLine(merger, /replica.*(?:does not work with this Redis|bridge stopped)/u);
  bridge.moveAddress();
  saltBox.moveAddress();
  await Promise.all([waitUntilAnswered(bridge.second), waitUntilSubscribed(saltBox.second)]);
});

test('presents a client certificate, and picks up its replacement', async () => {
  await using dir = await tempDir('certificates');
  const ca = await createTestAuthority(dir.path, 'ca');
  const nextCa = await createTestAuthority(dir.path, 'next');
  const server = await ca.issue('redis');
  const clientCert = await ca.issue('merger');
  const port = await findFreePort();
  await using redis = await startServer(
    `tls-port ${port}`,
    `tls-cert-file ${server.certFile}`,
    `tls-key-file ${server.keyFile}`,
    `tls-ca-cert-file ${ca.certFile}`,
    'tls-auth-clients yes',
  );
  await using _merger = await world.startMerger({
    ...redis.env,
    REDIS_URL: `rediss://${host}:${port}`,
    REDIS_CA_FILE: ca.certFile,
    REDIS_CERT_FILE: clientCert.certFile,
    REDIS_KEY_FILE: clientCert.keyFile,
  });
  await waitUntilAnswered(redis);
  const reconnect = async () => {
    await redis.admin.call('CLIENT', 'KILL', 'USER', 'pillar-merger');
    await redis.admin.del(BRIDGE_ALIVE_KEY);
    await waitUntilAnswered(redis);
  };
  const renewed = await nextCa.issue('merger');
  // Until the key is replaced too, the earlier pair stays in use.
  await copyFile(renewed.certFile, clientCert.certFile);
  await reconnect();
  await copyFile(renewed.keyFile, clientCert.keyFile);
  await redis.admin.config('SET', 'tls-ca-cert-file', nextCa.certFile);
  await reconnect();
});
