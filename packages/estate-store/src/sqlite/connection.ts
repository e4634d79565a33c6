import { chmodSync, closeSync, mkdirSync, openSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { DatabaseSync, type SQLInputValue, type StatementSync } from 'node:sqlite';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { stringifyCanonical } from '@colonnade/value';
import { unpackValueText } from '../records/value-text.ts';

/** A connection with its prepared statements. It offers no iterators, because an open iterator pins an old snapshot. */
export type Db = {
  get<T>(sql: string, ...params: SQLInputValue[]): T | undefined;
  all<T>(sql: string, ...params: SQLInputValue[]): T[];
  /** Returns the rows as arrays, which takes half the time of `all`. */
  allAsArrays(sql: string, ...params: SQLInputValue[]): unknown[][];
  /** Returns the number of rows changed. */
  run(sql: string, ...params: SQLInputValue[]): number;
  /** Runs statements that take no parameters and return no rows. */
  exec(sql: string): void;
  readonly inTransaction: boolean;
  /** Throws `unavailable` when the path no longer leads to the file this connection has open. */
  checkFile(): void;
  close(): void;
};

/**
 * Opens the estate file. A connection stays attached to the file even if its path is replaced or removed. Reading or
 * writing the old file would be wrong, so `checkFile` detects that case.
 */
export function openConnection(path: string, options: { readOnly: boolean; busyTimeoutMs: number }): Db {
  const initialIdentity = readFileIdentity(path);
  const raw = new DatabaseSync(path, {
    readOnly: options.readOnly,
    timeout: options.busyTimeoutMs,
    enableForeignKeyConstraints: true,
  });
  raw.function('sorted_text', { deterministic: true }, (text) =>
    stringifyCanonical(unpackValueText(String(text))),
  );
  const statements = new Map<string, StatementSync>();
  const arrayStatements = new Map<string, StatementSync>();
  const prepare = (sql: string, cache = statements): StatementSync => {
    const cached = cache.get(sql);
    if (cached !== undefined) return cached;
    const statement = raw.prepare(sql);
    if (cache === arrayStatements) statement.setReturnArrays(true);
    cache.set(sql, statement);
    return statement;
  };
  const db: Db = {
    get: <T>(sql: string, ...params: SQLInputValue[]) => prepare(sql).get(...params) as T | undefined,
    all: <T>(sql: string, ...params: SQLInputValue[]) => prepare(sql).all(...params) as T[],
    allAsArrays: (sql, ...params) => prepare(sql, arrayStatements).all(...params) as unknown as unknown[][],
    run: (sql, ...params) => Number(prepare(sql).run(...params).changes),
    exec: (sql) => raw.exec(sql),
    get inTransaction() {
      return raw.isTransaction;
    },
    checkFile() {
      if (readFileIdentity(path) !== initialIdentity) {
        throw new ColonnadeError(
          'unavailable',
          'the estate file was replaced while it was open. If the new file is the right one, restart pillar-api',
        );
      }
    },
    close() {
      statements.clear();
      arrayStatements.clear();
      if (raw.isOpen) raw.close();
    },
  };
  try {
    db.checkFile();
  } catch (error) {
    db.close();
    throw error;
  }
  return db;
}

function readFileIdentity(path: string): string {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined)
    throw new ColonnadeError(
      'unavailable',
      'the estate file does not exist. If it was lost, keep pillar-api running, and run "colonnade status" to see how to recover it',
    );
  return `${stat.dev}:${stat.ino}`;
}

/**
 * Creates the directory (0700) and an empty file (0600). SQLite gives `-wal` and `-shm` the same mode as the file. An
 * existing file only has its mode set and is never opened here, because closing any descriptor of a file drops the
 * POSIX locks that this process's other connections hold on it.
 * @param assertIsEstate called before the mode of an existing file is changed
 */
export function createEstateFile(path: string, assertIsEstate: () => void): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  try {
    closeSync(openSync(path, 'wx', 0o600));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    if ((statSync(path).mode & 0o777) === 0o600) return;
    assertIsEstate();
    for (const suffix of ['-wal', '-shm', '']) makePrivate(path + suffix);
  }
}

function makePrivate(path: string): void {
  try {
    chmodSync(path, 0o600);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}
