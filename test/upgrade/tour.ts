import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { ApiClient } from '@colonnade/embedded';
import { waitFor } from '../support/wait-for.ts';

/** Reads for which pillar-api asks another service. */
const READS = [
  '/explain?master=m1&minion_id=web',
  '/keys',
  '/hooks',
  '/generations',
  '/.well-known/jwks.json',
];

/** Uses what the load leaves out. What `one` pillar-api writes, the `other` one reads and deletes. */
export async function tour(one: ApiClient, other: ApiClient): Promise<void> {
  for (const where of READS) await one.call('GET', where);
  const creations = {
    '/tokens': { sub: 'ann', roles: ['admin'] },
    '/masters': { id: randomUUID(), envs: [] },
  };
  for (const [where, body] of Object.entries(creations)) {
    const { id } = (await one.call('POST', where, body)).value as { id: string };
    await other.call('GET', where);
    await other.call('DELETE', `${where}/${id}`, undefined, { 'if-match': '*' });
  }
}

type Generation = { id: string; status: string; failed_count: bigint };

/** Asks for a generation, and waits until one has succeeded: hook-runner needs pillar-api and a merger for it. */
export async function generate(api: ApiClient): Promise<void> {
  const list = async () => ((await api.call('GET', '/generations')).value as { items: Generation[] }).items;
  const known = new Set((await list()).map(({ id }) => id));
  await api.call('POST', '/generations', { all: true });
  const find = async () => (await list()).find(({ id }) => !known.has(id));
  const generation = await waitFor('a generation', find, { limitMs: 90_000, everyMs: 250 });
  assert.partialDeepStrictEqual(generation, { status: 'finished', failed_count: 0n });
  await api.call('GET', `/generations/${generation.id}`);
}
