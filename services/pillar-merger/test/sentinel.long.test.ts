import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { BRIDGE_ALIVE_KEY } from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import { findFreePort } from '@colonnade/test-support/free-port';
import { findTestServer, startTestRedis } from '@colonnade/test-support/servers';
import { type TempDir, tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { Redis } from 'ioredis';
import {
  BRIDGE_PUBLIC_KEY,
  type MergerTestWorld,
  rootTarget,
  startWorld,
  toPillarOrCode,
  waitForFirstReply,
} from './support.ts';

const NAME = 'colonnade-bridge';
let dir: TempDir;
let world: MergerTestWorld;
let sentinel: ChildProcess;
let port: number;

beforeEach(async () => {
  dir = await tempDir('sentinel');
  world = await startWorld();
  port = await findFreePort();
  sentinel = await startSentinel();
});
afterEach(async () => {
  sentinel?.kill('SIGKILL');
  await world?.[Symbol.asyncDispose]();
  await dir[Symbol.asyncDispose]();
});

async function startSentinel(): Promise<ChildProcess> {
  const { host, port: redisPort, adminUser, adminPassword } = world.redis;
  const file = path.join(dir.path, 'sentinel.conf');
  const lines = [
    `port ${port}`,
    'bind 127.0.0.1',
    `dir ${dir.path}`,
    `sentinel monitor ${NAME} ${host} ${redisPort} 1`,
    `sentinel auth-user ${NAME} ${adminUser}`,
    `sentinel auth-pass ${NAME} ${adminPassword}`,
  ];
  await writeFile(file, `${lines.join('\n')}\n`, { mode: 0o600 });
  const { path: binary } = await findTestServer('redis');
  const child = spawn(binary, [file, '--sentinel'], { stdio: 'ignore' });
  await once(child, 'spawn');
  return child;
}

test('a merger finds Redis through Sentinels while one is down, and follows a failover', () =>
  assertFollowsFailover('SIGKILL'));

test('a merger abandons a hung Redis when the Sentinels promote another', () =>
  assertFollowsFailover('SIGSTOP'));

async function assertFollowsFailover(signal: 'SIGKILL' | 'SIGSTOP'): Promise<void> {
  const master = await world.addMaster('salt-1');
  await world.addMinion('salt-1', 'web-1');
  await world.addPillar(rootTarget, 'role', 'any');
  const merger = await world.startMerger({
    REDIS_URL: 'redis://nowhere.invalid:1',
    REDIS_SENTINELS: `127.0.0.1:${await findFreePort()}, 127.0.0.1:${port}`,
  });
  await waitFor('ready', async () => (await fetch(`${merger.url}/readyz`)).ok);
  const reply = await waitForFirstReply(() =>
    master.sealed.requestPillar({ minionId: 'web-1', pillarenv: 'auto' }),
  );
  assert.deepEqual(toPillarOrCode(reply), { role: 'any' });

  await using newPrimary = await startTestRedis({
    aclUsers: [await readAclLine('pillar-merger'), await readAclLine(master.login.username)],
  });
  const sentinelClient = new Redis({ port, host: '127.0.0.1' });
  await sentinelClient.call('SENTINEL', 'REMOVE', NAME);
  await sentinelClient.call('SENTINEL', 'MONITOR', NAME, newPrimary.host, newPrimary.port, '1');
  sentinelClient.disconnect();
  await world.redis.kill(signal);
  const { host, port: otherPort, adminUser: username, adminPassword: password } = newPrimary;
  const admin = new Redis({ host, port: otherPort, username, password });
  try {
    await waitFor('the merger at the other', async () => (await admin.exists(BRIDGE_ALIVE_KEY)) === 1, {
      limitMs: 60_000,
    });
    await using newPrimaryClient = connectBridge({
      ...master.login,
      port: otherPort,
      bridgeKey: BRIDGE_PUBLIC_KEY,
    });
    const next = await waitForFirstReply(() =>
      newPrimaryClient.requestPillar({ minionId: 'web-1', pillarenv: 'auto' }),
    );
    assert.deepEqual(toPillarOrCode(next), { role: 'any' });
  } finally {
    admin.disconnect();
    // A frozen Redis would never respond to a client that is disconnecting.
    if (signal === 'SIGSTOP') await world.redis.kill('SIGCONT');
  }
}

/** Returns a user's line for an ACL file. */
async function readAclLine(user: string): Promise<string> {
  const lines = (await world.admin.call('ACL', 'LIST')) as string[];
  const line = lines.find((candidate) => candidate.startsWith(`user ${user} `));
  assert.ok(line);
  return line;
}
