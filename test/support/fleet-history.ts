import type { HostSetup } from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';
import { readClock } from '../../services/pillar-api/src/minions/states/record.ts';

/** The minions that got a pillar on one day, and those that the master listed with their first key or a new one. */
type Day = { daysAgo: number; served?: string[]; keys?: string[]; newKeys?: string[]; setup?: HostSetup };

/** Stores the evidence that a master would have left over some days, oldest first. */
export async function seedFleetHistory(
  storePath: string,
  master: string,
  days: readonly Day[],
): Promise<void> {
  await using store = await openSqliteStore({ path: storePath });
  const clock = await readClock(store);
  for (const { daysAgo, served = [], keys, newKeys = [], setup } of days) {
    const nowMs = Date.now() - daysAgo * 86_400_000;
    const outcomes = served.map((id) => ({ master, id, at_ms: nowMs, clock: clock.tick }));
    await store.recordMinionEvidence({
      clock,
      nowMs,
      outcomes,
      masters: [{ id: master, servedAtMs: nowMs }],
    });
    if (keys === undefined) continue;
    const accepted = [...keys, ...newKeys]
      .sort()
      .map((id) => ({ id, fingerprint: keys.includes(id) ? 'aa' : 'bb' }));
    await store.recordMinionEvidence({
      clock,
      nowMs,
      status: { master, host: 'a', keys: { accepted }, setup },
    });
  }
}
