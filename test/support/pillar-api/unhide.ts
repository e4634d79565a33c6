import assert from 'node:assert/strict';
import { joinOutline, readOutline } from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';

/** Makes a lookup secret visible, which the API refuses, although an older store may hold such a pillar. */
export async function unhideInStore(path: string, pid: string): Promise<void> {
  await using store = await openSqliteStore({ path });
  const { tick, value: stored } = (await store.getPillar(pid)) ?? assert.fail(pid);
  const value = joinOutline(stored, { value: readOutline(stored)?.value ?? null, hidden: false });
  const mutations = [{ kind: 'pillar.update', pid, expectTick: tick, value, isSecret: true }] as const;
  await store.write({ by: 'test', atMs: Date.now(), mutations, events: [] });
}
