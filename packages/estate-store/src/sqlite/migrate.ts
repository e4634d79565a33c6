import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { ColonnadeError } from '@colonnade/contracts/basics';
import { RECORD_TABLES } from '../records/records.ts';
import { INCARNATION_JUMP } from '../rules/clock.ts';
import { assertSchemaSupported } from '../rules/schema-number.ts';
import { type Db, openConnection } from './connection.ts';
import { withStoreErrors } from './errors.ts';
import { MIGRATIONS, SCHEMA_ADDITIONS, SCHEMA_VERSION } from './schema.ts';

/**
 * Migrates the file to the current schema. The write lock ensures that only one process does the work. With
 * `newIncarnation`, the clock gets a new incarnation in the same transaction.
 * @throws ColonnadeError `misconfigured` for a newer schema or a file that is not an estate
 */
export function migrate(db: Db, options: { newIncarnation: boolean }, additions = SCHEMA_ADDITIONS): void {
  const isCurrent =
    readSchemaVersion(db) >= SCHEMA_VERSION && findMissingAdditions(db, additions).length === 0;
  if (isCurrent && !options.newIncarnation) return;
  db.exec('BEGIN IMMEDIATE');
  try {
    const fromVersion = readSchemaVersion(db);
    for (const [index, sql] of MIGRATIONS.entries()) {
      if (index >= fromVersion) db.exec(sql);
    }
    for (const sql of findMissingAdditions(db, additions)) db.exec(sql);
    if (fromVersion === 0) {
      db.run(
        'INSERT INTO meta (id, schema_version, incarnation, tick, changes_floor) VALUES (1, ?, ?, 0, 0)',
        SCHEMA_VERSION,
        randomUUID(),
      );
    } else {
      db.run('UPDATE meta SET schema_version = ?', Math.max(fromVersion, SCHEMA_VERSION));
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

/**
 * Lets a read-only connection read a file from an earlier release. Missing tables appear empty, and missing columns
 * NULL.
 */
export function emulateAddedColumns(db: Db): void {
  const missing = findMissingAdditions(db, SCHEMA_ADDITIONS);
  for (const table of RECORD_TABLES) {
    const create = missing.find((sql) => sql === SCHEMA_ADDITIONS[table]);
    const added = Object.entries(SCHEMA_ADDITIONS).filter(
      ([name, sql]) => name.startsWith(`${table}.`) && missing.includes(sql),
    );
    if (create !== undefined) {
      db.exec(create.replace('CREATE TABLE', 'CREATE TEMP TABLE'));
      for (const [, sql] of added) db.exec(sql);
      continue;
    }
    const columns = added.map(([name]) => `NULL AS ${name.slice(table.length + 1)}`);
    if (columns.length > 0) db.exec(`CREATE TEMP VIEW ${table} AS SELECT *, ${columns} FROM main.${table}`);
  }
}

/** Returns the statements for the additions that the file does not have yet. */
function findMissingAdditions(db: Db, additions: typeof SCHEMA_ADDITIONS): readonly string[] {
  const rows = db.all<{ name: string }>(`
    SELECT name FROM sqlite_schema WHERE type IN ('table', 'index')
    UNION ALL SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table'`);
  const names = new Set(rows.map(({ name }) => name));
  return Object.entries(additions).flatMap(([name, sql]) => (names.has(name) ? [] : [sql]));
}

/** Invalidates all caches and leases from before a restore. */
function renewIncarnation(db: Db): void {
  db.run('UPDATE meta SET incarnation = ?, tick = tick + ?', randomUUID(), INCARNATION_JUMP);
  db.run('UPDATE meta SET changes_floor = tick');
  db.run('DELETE FROM changes');
  db.run('UPDATE leases SET expires_at_ms = 0');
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
