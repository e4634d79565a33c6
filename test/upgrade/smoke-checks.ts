import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { LIMITS } from '@colonnade/contracts';
import type { ApiClient, BridgeClient } from '@colonnade/embedded';
import { waitFor } from '@colonnade/test-support/wait-for';

/** Read requests that make pillar-api call another service. */
const READS = [
  '/explain?master=m1&minion_id=web',
  '/keys',
  '/hooks',
  '/hooks/runs',
  '/generations',
  '/.well-known/jwks.json',
];

/**
 * Exercises the features that the background load omits. `writer` pillar-api writes, and the `reader` reads and deletes.
 */
export async function exerciseApis(writer: ApiClient, reader: ApiClient): Promise<void> {
  for (const route of READS) await writer.call('GET', route);
  const creations = {
    '/tokens': { sub: 'ann', roles: ['admin'] },
    '/masters': { id: randomUUID(), envs: [] },
  };
  for (const [route, body] of Object.entries(creations)) {
    const { id } = (await writer.call('POST', route, body)).value as { id: string };
    await reader.call('GET', route);
    await reader.call('DELETE', `${route}/${id}`, undefined, { 'if-match': '*' });
  }
}

/**
 * Keeps requesting data that only the leading hook-runner has, until `handover` finishes. Every request must succeed.
 */
export async function pollDuringHandover(handover: Promise<void>, api: ApiClient): Promise<void> {
  const ended = handover.then(() => true);
  try {
    while (!(await Promise.race([ended, delay(50, false)]))) await api.call('GET', '/generations?limit=1');
  } finally {
    await ended;
  }
}

/** Registers a new minion through a merge, and gives it a task with a secret and an identity. */
export async function runTask(api: ApiClient, bridge: BridgeClient, master: string): Promise<void> {
  const id = randomUUID();
  const reply = await bridge.requestPillar({ minionId: id, pillarenv: 'auto', ttlMs: LIMITS.bridgeTtlMaxMs });
  assert.partialDeepStrictEqual(reply, { ok: true });
  await api.call('POST', '/tasks/templates', { id, name: id, schema: { type: 'object' } });
  const pillars = [{ name: 'password', value: 'correct horse', is_secret: true }];
  const task = await api.call('POST', '/tasks', {
    tpl_id: id,
    minions: [{ master, minion_id: id }],
    pillars,
  });
  await api.call('POST', `/tasks/${(task.value as { id: string }).id}/token`);
}

type Generation = { id: string; status: string; failed_count: bigint };

/** Requests a generation and waits for one to succeed, which requires hook-runner, pillar-api and a merger. */
export async function runGeneration(api: ApiClient): Promise<void> {
  const list = async () => ((await api.call('GET', '/generations')).value as { items: Generation[] }).items;
  const previousIds = new Set((await list()).map(({ id }) => id));
  await api.call('POST', '/generations', { all: true });
  const hasSucceeded = async () => {
    const newest = (await list()).find(({ id }) => !previousIds.has(id));
    assert.partialDeepStrictEqual(newest, { status: 'finished', failed_count: 0n });
    return newest;
  };
  const { id } = await waitFor('a generation', hasSucceeded, { limitMs: 90_000, everyMs: 250 });
  await api.call('GET', `/generations/${id}`);
}
