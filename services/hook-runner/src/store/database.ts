import { closeSync, openSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';
import { ColonnadeError } from '@colonnade/contracts';
import { MIGRATIONS } from './schema.ts';

/** The file of the runner. What SQLite says is `unavailable`, whatever it is. */
export type Database = Disposable & {
  get<T>(sql: string, ...params: SQLInputValue[]): T | undefined;
  all<T>(sql: string, ...params: SQLInputValue[]): T[];
  run(sql: string, ...params: SQLInputValue[]): void;
  transaction<T>(work: () => T, durability?: Durability): T;
};

/** `unsynced` outlasts this process, but a loss of power only after the next synced transaction. */
export type Durability = 'synced' | 'unsynced';

/** A transaction that only the leader may make. @throws ColonnadeError `conflict`: another leads now */
export type Write = (work: () => void, durability?: Durability) => void;

/**
 * Opens or makes the file (mode 0600) and brings it to this program's schema.
 * @throws ColonnadeError `misconfigured` for the file of a newer program, `unavailable`
 */
export function openDatabase(file: string): Database {
  return guard(() => {
    closeSync(openSync(file, 'a', 0o600));
    const raw = new DatabaseSync(file, { timeout: 5000, enableForeignKeyConstraints: true });
    // An accepted policy may hold a value that is sealed later, so free pages are overwritten.
    raw.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON');
    const database = wrap(raw);
    migrate(raw, database);
    return database;
  });
}

function wrap(raw: DatabaseSync): Database {
  const statements = new Map<string, StatementSync>();
  const prepare = (sql: string): StatementSync => {
    const known = statements.get(sql) ?? raw.prepare(sql);
    statements.set(sql, known);
    return known;
  };
  return {
    get: <T>(sql: string, ...params: SQLInputValue[]) =>
      guard(() => prepare(sql).get(...params) as T | undefined),
    all: <T>(sql: string, ...params: SQLInputValue[]) => guard(() => prepare(sql).all(...params) as T[]),
    run: (sql, ...params) => void guard(() => prepare(sql).run(...params)),
    transaction: (work, durability = 'synced') =>
      guard(() => {
        raw.exec(`PRAGMA synchronous = ${durability === 'synced' ? 'FULL' : 'NORMAL'}; BEGIN IMMEDIATE`);
        try {
          const result = work();
          raw.exec('COMMIT');
          return result;
        } catch (thrown) {
          if (raw.isTransaction) raw.exec('ROLLBACK');
          throw thrown;
        }
      }),
    [Symbol.dispose]: () => raw.close(),
  };
}

/**
 * The last release refuses a file with a higher `user_version`, and it must open this one after a downgrade. So the number
 * stays, later migrations only add, and the table `migrated` counts them.
 */
const USER_VERSION = 6;

function migrate(raw: DatabaseSync, database: Database): void {
  database.transaction(() => {
    const from = database.get<{ user_version: number }>('PRAGMA user_version')?.user_version ?? 0;
    if (from > MIGRATIONS.length) {
      throw new ColonnadeError('misconfigured', 'the database of hook-runner was written by a newer program');
    }
    raw.exec('CREATE TABLE IF NOT EXISTS migrated (count INTEGER PRIMARY KEY) STRICT');
    const done = database.get<{ count: number | null }>('SELECT max(count) AS count FROM migrated')?.count;
    for (const sql of MIGRATIONS.slice(done ?? from)) raw.exec(sql);
    database.run('INSERT OR IGNORE INTO migrated VALUES (?)', MIGRATIONS.length);
    raw.exec(`PRAGMA user_version = ${USER_VERSION}`);
  });
}

function guard<T>(work: () => T): T {
  try {
    return work();
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) throw thrown;
    throw new ColonnadeError('unavailable', 'the database of hook-runner cannot be used', {
      cause: thrown,
    });
  }
}
