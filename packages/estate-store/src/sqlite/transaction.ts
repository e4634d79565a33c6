import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Transaction } from '../mutations/transaction.ts';
import type { Tx } from '../mutations/tx.ts';
import type { ChangeKey, Clock } from '../records/bookkeeping.ts';
import type { ClockState } from '../rules/clock.ts';
import {
  assertNoRacingWrites,
  getClaimsToStore,
  type LastClaimTicks,
  updateLastClaimTicks,
} from '../rules/write-conflict-claims.ts';
import type { Db } from './connection.ts';
import { readClosedKids } from './key-use.ts';
import { createPillarWriter } from './pillars.ts';
import { createRowStore, insertRow } from './rows.ts';

const NEXT_TICK = `UPDATE meta SET tick = tick + 1 RETURNING incarnation, tick, changes_floor AS "changesFloor",
  ifnull(claimed_tick, 0) AS "claimedTick", ifnull(linked_tick, 0) AS "linkedTick"`;

/**
 * The writer's open transaction. Code that runs in it awaits only SQLite, which is synchronous, so no other job can
 * interleave.
 */
export function createTransaction(db: Db, changeTicksKept: number): Transaction {
  const rows = createRowStore(db);
  return {
    rows,
    readClock: () => ({ ...requireClock(db.get<Clock>('SELECT incarnation, tick FROM meta')) }),
    readClosedKids: () => readClosedKids(db),
    readProtections: () => rows.find('protections'),
    async writeTick({ by, atMs, events, basis }, run) {
      const clock = requireClock(db.get<ClockState & LastClaimTicks>(NEXT_TICK));
      const { incarnation, tick } = clock;
      if (basis !== undefined) await assertNoRacingWrites(basis, clock, (since) => readClaims(db, since));
      const changedKeys = new Set<ChangeKey>();
      const markChanged: Tx['markChanged'] = (key) => void changedKeys.add(key);
      await run({ tick, by, atMs, markChanged, rows, pillars: createPillarWriter(db, { tick, by, atMs }) });
      for (const key of changedKeys) db.run('INSERT INTO changes VALUES (?, ?)', tick, key);
      for (const [index, event] of events.entries())
        insertRow(db, 'outbox', { ...event, tick, index, timeMs: atMs });
      storeClaims(db, getClaimsToStore(basis), clock);
      trimChanges(db, tick - changeTicksKept);
      db.run('DELETE FROM idempotency WHERE expires_at_ms <= ?', Date.now());
      return { incarnation, tick };
    },
  };
}

function requireClock<C extends Clock>(clock: C | undefined): C {
  if (clock === undefined) throw new ColonnadeError('unavailable', 'the estate has no clock');
  return clock;
}

function readClaims(db: Db, since: number): string[] {
  return db
    .all<{ claim: string }>('SELECT claim FROM claims WHERE tick > ?', since)
    .map(({ claim }) => claim);
}

function storeClaims(db: Db, claims: readonly string[], clock: Clock & LastClaimTicks): void {
  if (claims.length === 0) return;
  for (const claim of claims) db.run('INSERT INTO claims VALUES (?, ?)', clock.tick, claim);
  const { claimedTick, linkedTick } = updateLastClaimTicks(clock, claims, clock.tick);
  db.run('UPDATE meta SET claimed_tick = ?, linked_tick = ?', claimedTick, linkedTick);
}

/** Deletes old changes and claims. Readers whose clock is below the floor are told that `all` changed. */
function trimChanges(db: Db, floor: number): void {
  if (db.run('UPDATE meta SET changes_floor = ?1 WHERE changes_floor < ?1', floor) === 0) return;
  db.run('DELETE FROM changes WHERE tick <= ?', floor);
  db.run('DELETE FROM claims WHERE tick <= ?', floor);
}
