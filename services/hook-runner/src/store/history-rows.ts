import type { SQLInputValue } from 'node:sqlite';
import { deserialize, serialize } from 'node:v8';
import type { Database, FencedWrite } from './database.ts';

/**
 * The columns to copy, which hold the data that a new host cannot recompute. Process IDs are left out, because they
 * would refer to unrelated processes there.
 */
const COLUMNS: Readonly<Record<string, string>> = {
  runs: 'id, event, subject, begun_ms, ended_ms, status, fault, not_run',
  results: 'run, hook, position, result',
  generations: 'id, record',
  refreshes: 'generation, outcome, at_ms',
  retries: 'run, subject, seq, payload, tries, since_ms, due_ms',
  unpublished: 'generation',
  accepted: 'minion, packed',
  reported: 'minion, digest',
};
/**
 * Columns that a row in the stream may lack. They are named properties on its array of values, and a runner ignores
 * those that it doesn't know. Add any new column here.
 */
const NAMED_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  runs: ['event_id', 'plan', 'pillar_name'],
  retries: ['is_asked', 'trace'],
};
export const COPIED_TABLES: readonly string[] = Object.keys(COLUMNS);
/**
 * The tables that hold history. The remaining copied tables are valid only for the state folder that wrote them and its
 * replicas.
 */
const HISTORY_TABLES = ['runs', 'results', 'generations', 'refreshes', 'retries'];
export const CREATE_UNCOPIED_TABLE_SQL =
  'CREATE TABLE uncopied (name TEXT NOT NULL, id INTEGER NOT NULL) STRICT';

/** The payload of a deleted row. */
export const TOMBSTONE_PAYLOAD = Buffer.from('deleted');

export type HistoryRow = { table: string; id: number; payload: Uint8Array };
export type HistoryReplicationStore = ReturnType<typeof createHistoryReplicationStore>;

type ChangeRow = { place: number; name: string; id: number };

/**
 * Gives row-level access to the history so that it can be copied. Each change is logged in the `uncopied` table, in the
 * same transaction.
 */
export function createHistoryReplicationStore(db: Database, write: FencedWrite) {
  let sentCount = 0;
  /** The changes up to this row ID have been sent, but a full disk has kept them from being deleted. */
  let sentRowId = 0;
  const read = (table: string, id: number): HistoryRow => {
    const row = db.get<Record<string, unknown>>(`SELECT * FROM ${table} WHERE rowid = ?`, id);
    if (row === undefined) return { table, id, payload: TOMBSTONE_PAYLOAD };
    const values = (COLUMNS[table] ?? '').split(', ').map((column) => row[column]);
    const namedValues = Object.fromEntries(
      (NAMED_COLUMNS[table] ?? []).map((column) => [column, row[column]]),
    );
    return { table, id, payload: serialize(Object.assign(values, namedValues)) };
  };
  return {
    /** Starts tracking changes. A database that has never been copied first imports the rows from `readCopy`. */
    async track(readCopy: () => AsyncIterable<readonly HistoryRow[]>): Promise<void> {
      if (!db.get("SELECT 1 FROM sqlite_schema WHERE name = 'uncopied'"))
        await mergeCopy(db, write, readCopy());
      // Without this, a row that REPLACE deletes does not fire the trigger.
      db.run('PRAGMA recursive_triggers = ON');
      for (const table of COPIED_TABLES) {
        for (const [verb, row] of Object.entries({ INSERT: 'new', UPDATE: 'new', DELETE: 'old' })) {
          db.run(`CREATE TEMP TRIGGER ${table}_${verb} AFTER ${verb} ON ${table}
            BEGIN INSERT INTO uncopied VALUES ('${table}', ${row}.rowid); END`);
        }
      }
    },
    /**
     * Passes the oldest changed rows to `send`, and marks them as copied if it succeeds.
     * @returns whether there were any
     */
    async sendChanged(
      limit: number,
      send: (rows: HistoryRow[]) => Promise<unknown>,
      maxBytes = Number.POSITIVE_INFINITY,
    ): Promise<boolean> {
      const sql = 'SELECT rowid AS place, * FROM uncopied WHERE rowid > ? ORDER BY rowid LIMIT ?';
      const changes = db.all<ChangeRow>(sql, sentRowId, limit);
      const rows = new Map<string, HistoryRow>();
      let count = 0;
      let bytes = 0;
      let lastRowId = 0;
      for (const { name, id, place } of changes) {
        if (bytes >= maxBytes) break;
        const key = `${name}.${id}`;
        const row = rows.get(key) ?? read(name, id);
        // Order each row by its most recent change.
        if (!rows.delete(key)) bytes += row.payload.length;
        rows.set(key, row);
        count = count + 1;
        lastRowId = place;
      }
      if (count === 0) return false;
      await send([...rows.values()]);
      sentCount = sentCount + count;
      sentRowId = lastRowId;
      // If a power loss undoes this, the rows are simply sent again.
      write(() => db.run('DELETE FROM uncopied WHERE rowid <= ?', lastRowId), 'unsynced');
      // An empty table numbers its rows from 1 again.
      sentRowId = 0;
      return true;
    },
    /** @returns a function that tells whether all changes made so far have been sent */
    watchChanges(): () => boolean {
      const sql = `SELECT (SELECT max(rowid) FROM uncopied)
        - (SELECT min(rowid) FROM uncopied WHERE rowid > ?) + 1 AS n`;
      const targetCount = sentCount + (db.get<{ n: number | null }>(sql, sentRowId)?.n ?? 0);
      return () => sentCount >= targetCount;
    },
    pruneOldest: (bytes: number) => pruneOldest(db, write, bytes),
    /** Stops tracking, so that the next `track` copies the whole history. */
    untrack: () => write(() => db.run('DROP TABLE IF EXISTS uncopied')),
    /** Applies rows from the copy to a replica. Nothing is synced, because a replica is rebuilt after a restart. */
    apply(rows: readonly HistoryRow[]): void {
      const copiedRows = rows.filter(({ table }) => COPIED_TABLES.includes(table));
      if (copiedRows.length === 0) return;
      // Replacing a run must not delete its results.
      db.run('PRAGMA foreign_keys = OFF');
      using _restoreForeignKeys = { [Symbol.dispose]: () => db.run('PRAGMA foreign_keys = ON') };
      write(() => {
        for (const row of copiedRows) {
          if (TOMBSTONE_PAYLOAD.equals(row.payload))
            db.run(`DELETE FROM ${row.table} WHERE rowid = ?`, row.id);
          else insert(db, row, 'REPLACE');
        }
      }, 'unsynced');
    },
    /**
     * Extracts the accepted policies, keyed by minion, from rows that have not been applied yet. Deleted policies are
     * undefined.
     */
    extractPolicies(rows: readonly HistoryRow[]): Map<string, Uint8Array | undefined> {
      const policies = new Map<string, Uint8Array | undefined>();
      for (const { id, payload } of rows.filter(({ table }) => table === 'accepted')) {
        const [minion, packed] = TOMBSTONE_PAYLOAD.equals(payload)
          ? [db.get<{ minion: string }>('SELECT minion FROM accepted WHERE id = ?', id)?.minion]
          : deserialize(payload);
        if (minion !== undefined) policies.set(minion, packed);
      }
      return policies;
    },
  };
}

/**
 * Selects the oldest history. It excludes unfinished runs, and also the newest generation, because the next ID is
 * derived from it.
 */
const OLDEST_HISTORY_SQL = `
  SELECT * FROM (SELECT 'runs' AS name, rowid AS place, begun_ms AS ms,
      100 + ifnull(length(plan), 0) + (SELECT total(length(result)) FROM results WHERE run = runs.id) AS bytes
    FROM runs WHERE ended_ms IS NOT NULL ORDER BY begun_ms LIMIT 100)
  UNION ALL
  SELECT * FROM (SELECT 'generations', rowid, unixepoch(id) * 1000, length(record)
    FROM generations WHERE rowid < (SELECT max(rowid) FROM generations) ORDER BY id LIMIT 100)
  ORDER BY ms LIMIT 100`;

/**
 * Deletes about `bytesToFree` of the oldest history, but at most 100 runs and generations.
 * @returns the deleted rows
 */
function pruneOldest(db: Database, write: FencedWrite, bytesToFree: number): HistoryRow[] {
  const newestRowId =
    db.get<{ place: number | null }>('SELECT max(rowid) AS place FROM uncopied')?.place ?? 0;
  write(() => {
    let remainingBytes = bytesToFree;
    for (const { name, place, bytes } of db.all<{ name: string; place: number; bytes: number }>(
      OLDEST_HISTORY_SQL,
    )) {
      if (remainingBytes <= 0) break;
      db.run(`DELETE FROM ${name} WHERE rowid = ?`, place);
      remainingBytes -= bytes;
    }
  });
  const changes = db.all<ChangeRow>('SELECT * FROM uncopied WHERE rowid > ?', newestRowId);
  return changes.map(({ name: table, id }) => ({ table, id, payload: TOMBSTONE_PAYLOAD }));
}

/** Merges the copy into this database. It is safe to interrupt, because `uncopied` is created last. */
async function mergeCopy(
  db: Database,
  write: FencedWrite,
  copy: AsyncIterable<readonly HistoryRow[]>,
): Promise<void> {
  const nonEmptyTables = HISTORY_TABLES.filter((table) => db.get(`SELECT 1 FROM ${table}`));
  // A run's results can be copied before the run's final row.
  db.run('PRAGMA foreign_keys = OFF');
  for await (const rows of copy) {
    const historyRows = rows.filter(
      ({ table, payload }) => HISTORY_TABLES.includes(table) && !TOMBSTONE_PAYLOAD.equals(payload),
    );
    write(() => {
      for (const row of historyRows) insert(db, row, 'IGNORE');
    });
  }
  db.run('PRAGMA foreign_keys = ON');
  write(() => {
    db.run('DELETE FROM results WHERE run NOT IN (SELECT id FROM runs)');
    db.run(CREATE_UNCOPIED_TABLE_SQL);
    for (const table of nonEmptyTables) db.run(`INSERT INTO uncopied SELECT '${table}', rowid FROM ${table}`);
  });
}

function insert(db: Database, { table, id, payload }: HistoryRow, onConflict: 'IGNORE' | 'REPLACE'): void {
  const row = deserialize(payload);
  // The stream may hold a row without values.
  if (row[0] === undefined) return;
  const namedColumns = (NAMED_COLUMNS[table] ?? []).filter((column) => column in row);
  const values: SQLInputValue[] = [id, ...row, ...namedColumns.map((column) => row[column])];
  const placeholders = values.map(() => '?').join();
  db.run(
    `INSERT OR ${onConflict} INTO ${table} (${['rowid', COLUMNS[table], ...namedColumns].join()}) VALUES (${placeholders})`,
    ...values,
  );
}
