// Reads and copies an estate of 0.7.0 before pillar-api has migrated it. pillar-merger serves from it, because it is
// upgraded first. A copy keeps its format, because the backup before an upgrade is the way back to 0.7.0.
// The next release replaces this file, with the numbers of this one.
import { readInstallationMark } from '../mutations/installation-mark.ts';
import type { RowStore } from '../records/rows.ts';
import { notMigratedError } from '../rules/schema-number.ts';
import type { Db } from '../sqlite/connection.ts';
import { INSTALLATION_NOTE_ID } from './hidden-data.ts';
import { runMigrations } from './sqlite.ts';
import { listMissingParts } from './sqlite-14.ts';

/** 0.7.0's schema numbers. No later migration changes the shape of a table that pillar-merger reads. */
export const UNMIGRATED_SCHEMA = { sqlite: 10, mongodb: 7 } as const;
const REVIEWS_OFFSET = 2;
/** The later SQLite migrations that change the shape of tables, and move no data. */
const SQLITE_SHAPE_MIGRATIONS = [14, 15, 19, 20];

type StoreKind = keyof typeof UNMIGRATED_SCHEMA;

/** Gives a copy the same format in either kind of store. */
export type UnmigratedFormat = { hasReviews: boolean };

/** @throws ColonnadeError `unavailable` for a schema that is older still, or a migration that has not finished */
export function toUnmigratedFormat(kind: StoreKind, version: number): UnmigratedFormat {
  const offset = version - UNMIGRATED_SCHEMA[kind];
  if (offset !== 0 && offset !== REVIEWS_OFFSET) throw notMigratedError();
  return { hasReviews: offset === REVIEWS_OFFSET };
}

export function toUnmigratedSchema(kind: StoreKind, { hasReviews }: UnmigratedFormat): number {
  return UNMIGRATED_SCHEMA[kind] + (hasReviews ? REVIEWS_OFFSET : 0);
}

/** Files from before 0.7.0 have the same number, but lack columns. */
export function canMergeFromFile(db: Db, version: number): boolean {
  return version >= UNMIGRATED_SCHEMA.sqlite && listMissingParts(db).length === 0;
}

/** Gives a private copy of a file today's tables, so that its rows can be read. They stay as they are. */
export function addTodaysTables(db: Db): void {
  for (const version of SQLITE_SHAPE_MIGRATIONS) runMigrations(db, version - 1, version);
}

/** Turns a new file that has been filled with unmigrated rows into one that 0.7.0 could have written. */
export function removeTodaysTables(db: Db, format: UnmigratedFormat): void {
  db.exec('DROP TABLE metadata; DROP TABLE secret_uses; ALTER TABLE outbox DROP COLUMN trace');
  db.exec('DROP TABLE kept_places; ALTER TABLE repositories DROP COLUMN hidden_pids');
  db.run('UPDATE meta SET schema_version = ?', toUnmigratedSchema('sqlite', format));
}

/** Reads the ID of the installation that an estate belongs to, whether or not it has been migrated. */
export async function readInstallationId(rows: RowStore): Promise<string | undefined> {
  const mark = (await readInstallationMark(rows)) ?? (await rows.get('notes', INSTALLATION_NOTE_ID))?.reason;
  return JSON.parse(mark ?? '{}').installation;
}

/** Like `readInstallationId`, for a file that may lack today's tables. */
export function readInstallationIdFromFile(db: Db): string | undefined {
  const select = (table: string, sql: string) =>
    db.get('SELECT 1 FROM sqlite_schema WHERE name = ?', table) === undefined
      ? undefined
      : db.get<{ mark: string }>(sql, INSTALLATION_NOTE_ID)?.mark;
  const mark =
    select('metadata', 'SELECT value AS mark FROM metadata WHERE name = ?') ??
    select('notes', 'SELECT reason AS mark FROM notes WHERE id = ?');
  return JSON.parse(mark ?? '{}').installation;
}
