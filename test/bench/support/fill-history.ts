import { randomUUID } from 'node:crypto';
import { collectionTarget, rootTarget } from '@colonnade/contracts';
import type { ImportChange } from '@colonnade/estate-store';
import { FILLER_VALUE, openBenchStore } from './fill-store.ts';

/** Well over a year of 50 writes a day, all in the scopes of one minion. */
export const OLD_VERSIONS = 25_000;
const PILLARS = 100;
const ROUND_MS = 2 * 86_400_000;

/**
 * Adds 100 pillars to the estate of `fillBenchEstate`, and rewrites them every other day until today. Only the length of
 * the history depends on `versions`.
 */
export async function fillHistory(storeLocation: string, versions: number): Promise<void> {
  await using store = await openBenchStore(storeLocation);
  const role = collectionTarget('role', (await store.getCollection('role'))?.owner ?? '');
  const content = { value: FILLER_VALUE, isSecret: false };
  const records = Array.from({ length: PILLARS }, (_, i) => ({
    ...(i % 2 === 0 ? rootTarget : role),
    ...content,
    pid: randomUUID(),
    name: `setting_${i}`,
  }));
  const rounds = versions / PILLARS;
  for (let round = 1; round <= rounds; round++) {
    const id = randomUUID();
    const changes = records.map(
      (record): ImportChange =>
        round === 1
          ? { kind: 'pillar.create', record }
          : { kind: 'pillar.update', pid: record.pid, expectTick: undefined, ...content },
    );
    await store.stageImport(id, changes);
    const atMs = Date.now() - (rounds - round) * ROUND_MS;
    await store.applyImport(id, { by: 'bench', atMs, events: [], changes: PILLARS });
  }
}
