import { setImmediate } from 'node:timers/promises';
import type { EstateView, ViewRows } from '../port-bulk.ts';
import { createPickReads } from '../reads/picks.ts';
import { guard } from './errors.ts';
import { openReadOnly, readClock } from './read-connection.ts';
import { createRows, readPages } from './rows.ts';

const PAGE_ROWS = 100;

/** Pillars come by what makes them unique, everything else by its key. */
const PILLAR_ORDER = ['tgtType', 'tgtId', 'name', 'pillarenv'];

/**
 * A read transaction on a connection of its own, which sees one moment. The WAL grows while it is open, so the caller
 * must end it.
 */
export function openView(path: string, busyTimeoutMs: number): EstateView {
  const db = guard(() => openReadOnly(path, busyTimeoutMs));
  const clock = guard(() => {
    db.exec('BEGIN');
    return readClock(db);
  });
  const { incarnation, tick } = clock;
  const rows = createRows(db);
  return {
    ...createPickReads(async (run) => guard(() => run(rows))),
    clock: { incarnation, tick },
    async *pages<K extends keyof ViewRows>(table: K) {
      const pages = readPages(db, table, PAGE_ROWS, table === 'pillars' ? PILLAR_ORDER : undefined);
      for (;;) {
        const { value: page, done } = guard(() => pages.next());
        if (done) return;
        yield page as ViewRows[K][];
        // A page is read at once; between two of them others get their turn.
        await setImmediate();
      }
    },
    async [Symbol.asyncDispose]() {
      db.close();
    },
  };
}
