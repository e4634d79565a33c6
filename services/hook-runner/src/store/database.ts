import { closeSync, openSync } from 'node:fs';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';
import { ColonnadeError } from '@colonnade/contracts';
import { migrate } from './migrations.ts';

/** The runner's SQLite database. Every SQLite error is reported as `unavailable`. */
export type Database = Disposable & {
  get<T>(sql: string, ...params: SQLInputValue[]): T | undefined;
  all<T>(sql: string, ...params: SQLInputValue[]): T[];
  run(sql: string, ...params: SQLInputValue[]): void;
  transaction<T>(work: () => T, durability?: Durability): T;
};

/**
 * An `unsynced` transaction survives a process crash, but can be lost in a power failure until the next synced
 * transaction commits.
 */
export type Durability = 'synced' | 'unsynced';

/**
 * Runs a transaction that only the leader may commit.
 * @throws ColonnadeError `conflict` if another runner is now the leader
 */
export type FencedWrite = (work: () => void, durability?: Durability) => void;

/**
 * Opens or creates the database (mode 0600), and migrates it to the current schema.
 * @throws ColonnadeError `misconfigured` if a newer release wrote it, `unavailable`
 */
export function openDatabase(file: string): Database {
  return translateErrors(() => {
    closeSync(openSync(file, 'a', 0o600));
    const raw = new DatabaseSync(file, { timeout: 5000, enableForeignKeyConstraints: true });
    // An accepted policy may contain a value that is encrypted later, so overwrite freed pages.
    raw.exec('PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA secure_delete = ON');
    const database = wrapDatabase(raw);
    database.transaction(() => migrate(raw));
    return database;
  });
}

function wrapDatabase(raw: DatabaseSync): Database {
  const statements = new Map<string, StatementSync>();
  const prepare = (sql: string): StatementSync => {
    const statement = statements.get(sql) ?? raw.prepare(sql);
    statements.set(sql, statement);
    return statement;
  };
  return {
    get: <T>(sql: string, ...params: SQLInputValue[]) =>
      translateErrors(() => prepare(sql).get(...params) as T | undefined),
    all: <T>(sql: string, ...params: SQLInputValue[]) =>
      translateErrors(() => prepare(sql).all(...params) as T[]),
    run: (sql, ...params) => void translateErrors(() => prepare(sql).run(...params)),
    transaction: (work, durability = 'synced') =>
      translateErrors(() => {
        raw.exec(`PRAGMA synchronous = ${durability === 'synced' ? 'FULL' : 'NORMAL'}; BEGIN IMMEDIATE`);
        try {
          const result = work();
          raw.exec('COMMIT');
          return result;
        } catch (error) {
          if (raw.isTransaction) raw.exec('ROLLBACK');
          throw error;
        }
      }),
    [Symbol.dispose]: () => raw.close(),
  };
}

function translateErrors<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof ColonnadeError) throw error;
    throw new ColonnadeError('unavailable', "cannot use hook-runner's database", {
      cause: error,
    });
  }
}
