import { Long, ObjectId } from 'mongodb';
import type { Transaction } from '../mutations/transaction.ts';
import type { Tx } from '../mutations/tx.ts';
import type { ChangeKey } from '../records/bookkeeping.ts';
import { MAX_CHANGED_KEYS } from '../rules/clock.ts';
import {
  assertNoRacingWrites,
  getClaimsToStore,
  updateLastClaimTicks,
} from '../rules/write-conflict-claims.ts';
import { createPillarWriter } from './pillars.ts';
import { createRowStore } from './rows.ts';
import type { SharedTransaction } from './transaction.ts';

/**
 * Adapts the open transaction to the interface that mutations use. Each tick's changes and events are appended to the
 * group.
 */
export function createTransaction(group: SharedTransaction): Transaction {
  const baseRows = createRowStore(group.tables, group.queryOptions);
  const rows: typeof baseRows = {
    ...baseRows,
    put(table, record) {
      if (table === 'protections') group.isUnprotected = false;
      return baseRows.put(table, record);
    },
  };
  const { incarnation } = group.clock;
  return {
    rows,
    readClock: () => ({ incarnation, tick: group.tick }),
    readClosedKids: () => group.clock.closedKids,
    async readProtections() {
      if (group.isUnprotected) return [];
      const protections = await rows.find('protections');
      group.isUnprotected = protections.length === 0;
      return protections;
    },
    async writeTick({ by, atMs, events, basis }, run) {
      if (basis !== undefined)
        await assertNoRacingWrites(basis, group.clock, (since) => readClaims(group, since));
      group.tick += 1;
      const { appended, tick } = group;
      const changedKeys = new Set<ChangeKey>();
      const markChanged: Tx['markChanged'] = (key) => void changedKeys.add(key);
      await run({
        tick,
        by,
        atMs,
        markChanged,
        rows,
        pillars: createPillarWriter(group, { tick, by, atMs }),
      });
      const storedTick = Long.fromNumber(tick);
      const claims = getClaimsToStore(basis);
      if (claims.length > 0)
        group.clock = { ...group.clock, ...updateLastClaimTicks(group.clock, claims, tick) };
      // A list this long would be reported as `all` anyway, and might not fit in one document.
      if (changedKeys.size > MAX_CHANGED_KEYS) group.clock = { ...group.clock, changesFloor: tick };
      else if (changedKeys.size + claims.length > 0)
        appended.changes.push({
          _id: new ObjectId(),
          tick: storedTick,
          keys: [...changedKeys],
          ...(claims.length > 0 && { claims }),
        });
      for (const [index, event] of events.entries())
        appended.outbox.push({
          _id: new ObjectId(),
          tick: storedTick,
          index,
          time: new Date(atMs),
          ...event,
        });
      return { incarnation, tick };
    },
  };
}

/** Includes the claims of earlier batches in this transaction, which are not stored yet. */
async function readClaims(
  { tables, queryOptions, appended }: SharedTransaction,
  since: number,
): Promise<string[]> {
  const stored = await tables.changes
    .find({ tick: { $gt: Long.fromNumber(since) } }, { ...queryOptions, projection: { claims: 1 } })
    .toArray();
  return [...stored, ...appended.changes].flatMap(({ claims }) => claims ?? []);
}
