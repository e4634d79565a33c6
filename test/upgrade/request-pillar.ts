import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { LIMITS, masterRedisUser } from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';

/**
 * Requests a pillar over Redis.
 * @param credentialsDir the folder from `master create --save`, named after the master
 * @param secret looks this secret up instead
 */
export async function requestPillarOnce(
  credentialsDir: string,
  port: number,
  minionId: string,
  secret?: string,
): Promise<Value> {
  const read = async (name: string) => (await readFile(path.join(credentialsDir, name), 'utf8')).trim();
  const master = path.basename(credentialsDir);
  const login = { username: masterRedisUser(master), password: await read('redis-password') };
  await using bridge = connectBridge({
    host: '127.0.0.1',
    port,
    ...login,
    master,
    token: await read('token'),
  });
  const reply = await bridge.requestPillar({
    minionId,
    pillarenv: 'auto',
    ttlMs: LIMITS.bridgeTtlMaxMs,
    ...(secret && { secret }),
  });
  return reply.ok ? (reply.pillar as Value) : assert.fail(reply.error.message);
}

/** Keeps trying, because a new master's Redis user takes a moment to appear. */
export function requestPillar(...args: Parameters<typeof requestPillarOnce>): Promise<Value> {
  return waitFor(`the pillar of ${args[2]}`, () => requestPillarOnce(...args), {
    limitMs: 120_000,
    everyMs: 500,
  });
}
