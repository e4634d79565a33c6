import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { EXPECTED_SERVICE_PREFIX } from '../metadata.ts';
import { runMigrations, SCHEMA_VERSION } from '../migrations/sqlite.ts';
import { INCARNATION_JUMP } from '../rules/clock.ts';
import { assertSchemaSupported } from '../rules/schema-number.ts';
import { type Db, openConnection } from './connection.ts';
import { withStoreErrors } from './errors.ts';

/**
 * Migrates the file to the current schema. The write lock ensures that only one process does the work. With
 * `newIncarnation`, the clock gets a new incarnation in the same transaction.
 * @throws ColonnadeError `misconfigured` for a newer schema or a file that is not an estate
 */
export function migrate(db: Db, options: { newIncarnation: boolean }): void {
  if (readSchemaVersion(db) === SCHEMA_VERSION && !options.newIncarnation) return;
  db.exec('BEGIN IMMEDIATE');
  try {
    const fromVersion = readSchemaVersion(db);
    runMigrations(db, fromVersion);
    if (fromVersion === 0) {
      db.run(
        'INSERT INTO meta (id, schema_version, incarnation, tick, changes_floor) VALUES (1, ?, ?, 0, 0)',
        SCHEMA_VERSION,
        randomUUID(),
      );
    } else {
      db.run('UPDATE meta SET schema_version = ?', SCHEMA_VERSION);
      if (options.newIncarnation) renewIncarnation(db);
    }
    db.exec('COMMIT');
  } catch (error) {
    if (db.inTransaction) db.exec('ROLLBACK');
    throw error;
  }
}

/** @throws ColonnadeError `unavailable` | `misconfigured` */
export function needsSqliteMigration(path: string): boolean {
  if (!existsSync(path)) return false;
  return withStoreErrors(() => {
    const db = openConnection(path, { readOnly: true, busyTimeoutMs: 1000 });
    try {
      const version = readSchemaVersion(db);
      return version > 0 && version < SCHEMA_VERSION;
    } finally {
      db.close();
    }
  });
}

/** Invalidates all caches, leases and expected services from before a restore. */
function renewIncarnation(db: Db): void {
  db.run('UPDATE meta SET incarnation = ?, tick = tick + ?', randomUUID(), INCARNATION_JUMP);
  db.run('UPDATE meta SET changes_floor = tick');
  db.run('DELETE FROM changes');
  db.run('UPDATE leases SET expires_at_ms = 0');
  db.run('DELETE FROM metadata WHERE instr(name, ?) = 1', EXPECTED_SERVICE_PREFIX);
}

/**
 * Returns the file's schema version, or 0 if it is empty.
 * @throws ColonnadeError `misconfigured` for a newer schema or a file that is not an estate
 */
export function readSchemaVersion(db: Db): number {
  const tables = db.all<{ name: string }>("SELECT name FROM sqlite_schema WHERE type = 'table'");
  if (tables.length === 0) return 0;
  if (!tables.some(({ name }) => name === 'meta')) throw notAnEstateError();
  // Other programs have a table named meta too, with other columns.
  const row = db.get<{ schema_version: number; incarnation?: string }>('SELECT * FROM meta LIMIT 1');
  if (row?.incarnation === undefined) throw notAnEstateError();
  assertSchemaSupported(row.schema_version, SCHEMA_VERSION);
  return row.schema_version;
}

function notAnEstateError(): ColonnadeError {
  return new ColonnadeError('misconfigured', 'the file holds a database, but not an estate');
}
