import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { LIMITS, masterRedisUser } from '@colonnade/contracts';
import { connectBridge } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';

/**
 * Requests a pillar over Redis. It keeps trying, because a new master's Redis user takes a moment to appear.
 * @param credentialsDir the folder from `master create --save`, named after the master
 */
export async function requestPillar(credentialsDir: string, port: number, minionId: string): Promise<Value> {
  const read = async (name: string) => (await readFile(path.join(credentialsDir, name), 'utf8')).trim();
  const master = path.basename(credentialsDir);
  const login = { username: masterRedisUser(master), password: await read('redis-password') };
  const token = await read('token');
  const attempt = async () => {
    await using bridge = connectBridge({ host: '127.0.0.1', port, ...login, master, token });
    const reply = await bridge.requestPillar({ minionId, pillarenv: 'auto', ttlMs: LIMITS.bridgeTtlMaxMs });
    return reply.ok ? (reply.pillar as Value) : assert.fail(reply.error.message);
  };
  return await waitFor(`the pillar of ${minionId}`, attempt, { limitMs: 120_000, everyMs: 500 });
}
