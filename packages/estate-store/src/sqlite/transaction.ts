import { ColonnadeError } from '@colonnade/contracts/basics';
import type { Transaction } from '../mutations/batch.ts';
import type { Tx } from '../mutations/tx.ts';
import type { ChangeKey, Clock } from '../records/traces.ts';
import type { Db } from './connection.ts';
import { readClosedKids } from './key-use.ts';
import { createPillars } from './pillars.ts';
import { createRows } from './rows.ts';

/**
 * The open transaction of the writer. What runs in it waits for nothing but SQLite, which answers at once, so that no other
 * job comes in between.
 */
export function createTransaction(db: Db, changeTicksKept: number): Transaction {
  const rows = createRows(db);
  return {
    rows,
    readClock: () => checkClock(db.get<Clock>('SELECT incarnation, tick FROM meta')),
    readClosedKids: () => readClosedKids(db),
    readProtections: () => rows.find('protections'),
    async makeTick({ by, atMs, events }, run) {
      const clock = checkClock(db.get<Clock>('UPDATE meta SET tick = tick + 1 RETURNING incarnation, tick'));
      const { tick } = clock;
      const changed = new Set<ChangeKey>();
      const change: Tx['change'] = (key) => void changed.add(key);
      await run({ tick, by, atMs, change, rows, pillars: createPillars(db, { tick, by, atMs }) });
      for (const key of changed) db.run('INSERT INTO changes VALUES (?, ?)', tick, key);
      for (const [index, { type, subject, data }] of events.entries()) {
        db.run('INSERT INTO outbox VALUES (?, ?, ?, ?, ?, ?)', tick, index, atMs, type, subject, data);
      }
      trimChanges(db, tick - changeTicksKept);
      db.run('DELETE FROM idempotency WHERE expires_at_ms <= ?', Date.now());
      return clock;
    },
  };
}

function checkClock(clock: Clock | undefined): Clock {
  if (clock === undefined) throw new ColonnadeError('unavailable', 'the estate has no clock');
  return { incarnation: clock.incarnation, tick: clock.tick };
}

/** Readers behind the floor are told `all`. */
function trimChanges(db: Db, floor: number): void {
  if (db.run('UPDATE meta SET changes_floor = ?1 WHERE changes_floor < ?1', floor) === 0) return;
  db.run('DELETE FROM changes WHERE tick <= ?', floor);
}
