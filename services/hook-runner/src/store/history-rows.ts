import type { SQLInputValue } from 'node:sqlite';
import { deserialize, serialize } from 'node:v8';
import type { Database } from './database.ts';

/** What a new host cannot compute again. Process ids stay out: there they would name other processes. */
const COLUMNS: Readonly<Record<string, string>> = {
  runs: 'id, event, subject, begun_ms, ended_ms, status, fault, not_run',
  results: 'run, hook, position, result',
  generations: 'id, record',
  refreshes: 'generation, outcome, at_ms',
  retries: 'run, subject, seq, payload, tries, since_ms, due_ms',
};
/**
 * A copied row is an array of the values above, and the last release refuses a longer one. So later columns are named
 * properties of that array, which it ignores.
 */
const NAMED_COLUMNS: Readonly<Record<string, readonly string[]>> = {
  runs: ['event_id'],
  retries: ['is_asked'],
};
const TABLES = Object.keys(COLUMNS);

/** The payload of a deleted row. */
export const DELETED = Buffer.from('deleted');

export type HistoryRow = { table: string; id: number; payload: Uint8Array };
export type HistoryRows = ReturnType<typeof createHistoryRows>;

type Write = (work: () => void) => void;

/** The history row by row, for its copy. The table `uncopied` notes each change in the transaction that makes it. */
export function createHistoryRows(db: Database, write: Write) {
  const read = (table: string, id: number): HistoryRow => {
    const row = db.get<Record<string, unknown>>(`SELECT * FROM ${table} WHERE rowid = ?`, id);
    if (row === undefined) return { table, id, payload: DELETED };
    const values = (COLUMNS[table] ?? '').split(', ').map((column) => row[column]);
    const named = Object.fromEntries((NAMED_COLUMNS[table] ?? []).map((column) => [column, row[column]]));
    return { table, id, payload: serialize(Object.assign(values, named)) };
  };
  return {
    /** Notes changes from now on. A file without a copy so far first takes the rows of `readCopy`. */
    async track(readCopy: () => AsyncIterable<readonly HistoryRow[]>): Promise<void> {
      if (!db.get("SELECT 1 FROM sqlite_schema WHERE name = 'uncopied'")) await join(db, write, readCopy());
      // Without this, REPLACE deletes a row unnoticed.
      db.run('PRAGMA recursive_triggers = ON');
      for (const table of TABLES) {
        for (const [verb, row] of Object.entries({ INSERT: 'new', UPDATE: 'new', DELETE: 'old' })) {
          db.run(`CREATE TEMP TRIGGER ${table}_${verb} AFTER ${verb} ON ${table}
            BEGIN INSERT INTO uncopied VALUES ('${table}', ${row}.rowid); END`);
        }
      }
    },
    /** Gives the oldest changed rows to `send`, and forgets them if it succeeds. @returns whether there were any */
    async sendChanged(limit: number, send: (rows: HistoryRow[]) => Promise<unknown>): Promise<boolean> {
      const notes = db.all<{ name: string; id: number; last: number }>(
        `SELECT name, id, max(place) AS last FROM (SELECT rowid AS place, * FROM uncopied ORDER BY rowid LIMIT ?)
         GROUP BY name, id ORDER BY last`,
        limit,
      );
      const last = notes.at(-1)?.last;
      if (last === undefined) return false;
      await send(notes.map(({ name, id }) => read(name, id)));
      write(() => db.run('DELETE FROM uncopied WHERE rowid <= ?', last));
      return true;
    },
  };
}

/** Can be interrupted: `uncopied` is created last. */
async function join(db: Database, write: Write, copy: AsyncIterable<readonly HistoryRow[]>): Promise<void> {
  const filled = TABLES.filter((table) => db.get(`SELECT 1 FROM ${table}`));
  // The results of a run are copied before its end.
  db.run('PRAGMA foreign_keys = OFF');
  for await (const rows of copy) write(() => insert(db, rows));
  db.run('PRAGMA foreign_keys = ON');
  write(() => {
    db.run('DELETE FROM results WHERE run NOT IN (SELECT id FROM runs)');
    db.run('CREATE TABLE uncopied (name TEXT NOT NULL, id INTEGER NOT NULL) STRICT');
    for (const table of filled) db.run(`INSERT INTO uncopied SELECT '${table}', rowid FROM ${table}`);
  });
}

function insert(db: Database, rows: readonly HistoryRow[]): void {
  for (const { table, id, payload } of rows) {
    if (DELETED.equals(payload) || !TABLES.includes(table)) continue;
    const row = deserialize(payload);
    const named = (NAMED_COLUMNS[table] ?? []).filter((column) => column in row);
    const values: SQLInputValue[] = [id, ...row, ...named.map((column) => row[column])];
    const marks = values.map(() => '?').join();
    db.run(
      `INSERT OR IGNORE INTO ${table} (${['rowid', COLUMNS[table], ...named].join()}) VALUES (${marks})`,
      ...values,
    );
  }
}
