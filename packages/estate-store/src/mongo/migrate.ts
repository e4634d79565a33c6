import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { Long } from 'mongodb';
import { EXPECTED_SERVICE_PREFIX } from '../metadata.ts';
import { MIGRATIONS, SCHEMA_VERSION } from '../migrations/mongo.ts';
import { RECORD_TABLES } from '../records/records.ts';
import { INCARNATION_JUMP } from '../rules/clock.ts';
import { assertSchemaSupported } from '../rules/schema-number.ts';
import type { ClockDocument, Connection } from './connection.ts';
import { isUnauthorized } from './errors.ts';
import { acquireMigrationLock } from './migration-lock.ts';
import { describeForeignPillarsUse } from './ownership.ts';
import { INDEX } from './schema.ts';
import type { SharedTransaction } from './transaction.ts';

const LOCK_POLL_MS = 100;

export type MigrateOptions = {
  /** Allows creating an estate in a database that already holds another program's pillars. Only adoption sets this. */
  allowForeignPillars: boolean;
  onMigrate?: ((schema: number) => void) | undefined;
};

/**
 * Migrates the database to the current schema. A lock ensures that one process migrates while the others wait. Every
 * step is safe to rerun after an interruption.
 * @throws ColonnadeError `misconfigured` for a newer schema, another program's pillars or an unfinished copy
 */
export async function migrate(connection: Connection, options: MigrateOptions): Promise<void> {
  let version = await readSchemaVersion(connection, options);
  await assertRoleCoversRecords(connection);
  while (version < SCHEMA_VERSION) {
    await using lock = await acquireMigrationLock(connection);
    if (lock === undefined) await delay(LOCK_POLL_MS);
    else await runMigrations(connection, options);
    version = await readSchemaVersion(connection, options);
  }
}

/**
 * Otherwise, a role that lacks a collection would fail only later, in the middle of a write or a migration.
 * @throws ColonnadeError `misconfigured`
 */
async function assertRoleCoversRecords({ db, tables, limit }: Connection): Promise<void> {
  for (const table of RECORD_TABLES) {
    try {
      await tables[table].findOne({ _id: '' }, limit);
    } catch (error) {
      if (!isUnauthorized(error)) throw error;
      const name = tables[table].collectionName;
      const advice = `run the commands that "node lib/provision.cjs mongo-roles ${db.databaseName}" prints, with updateRole instead of createRole`;
      throw new ColonnadeError('misconfigured', `the MongoDB user lacks a privilege on ${name}: ${advice}`);
    }
  }
}

async function runMigrations(connection: Connection, options: MigrateOptions): Promise<void> {
  const fromVersion = await readSchemaVersion(connection, options);
  if (fromVersion < SCHEMA_VERSION) options.onMigrate?.(SCHEMA_VERSION);
  for (const [version, step] of Object.entries(MIGRATIONS)) {
    if (Number(version) <= fromVersion) continue;
    await step(connection.db);
    // A new estate has no clock until it is complete.
    const reached = { $max: { schema_version: Number(version) } };
    await connection.tables.meta.updateOne({ _id: 'clock' }, reached, connection.limit);
  }
  const zero = Long.fromNumber(0);
  const initialClock = { incarnation: randomUUID(), tick: zero, changes_floor: zero };
  await connection.tables.meta.updateOne(
    { _id: 'clock' },
    { $max: { schema_version: SCHEMA_VERSION }, $setOnInsert: initialClock },
    { upsert: true, ...connection.limit },
  );
}

/**
 * Returns 0 for a database without an estate.
 * @throws ColonnadeError `misconfigured`
 */
async function readSchemaVersion(connection: Connection, options: MigrateOptions): Promise<number> {
  const { meta } = connection.tables;
  const documents = await meta.find({}, { hint: INDEX.id, ...connection.limit }).toArray();
  if (documents.some(({ _id }) => _id === 'copy')) {
    throw new ColonnadeError('misconfigured', 'a copy into this database did not finish: copy again');
  }
  const clock = documents.find(({ _id }) => _id === 'clock') as ClockDocument | undefined;
  if (clock !== undefined) {
    assertSchemaSupported(clock.schema_version, SCHEMA_VERSION);
    return clock.schema_version;
  }
  const foreignUse = await describeForeignPillarsUse(connection, options.allowForeignPillars);
  if (foreignUse === undefined) return 0;
  throw new ColonnadeError('misconfigured', foreignUse);
}

/** Whether the database holds an estate whose schema is below today's. */
export async function hasOlderEstate({ tables, limit }: Connection): Promise<boolean> {
  const clock = await tables.meta.findOne<ClockDocument>({ _id: 'clock' }, limit);
  return clock !== null && clock.schema_version < SCHEMA_VERSION;
}

/** Invalidates all caches, leases and expected services from before a restore. */
export async function renewClockAfterRestore({
  tables,
  queryOptions,
  clock,
}: SharedTransaction): Promise<void> {
  const tick = Long.fromNumber(clock.tick + INCARNATION_JUMP);
  const renewed = { incarnation: randomUUID(), tick, changes_floor: tick };
  await tables.changes.deleteMany({ tick: { $lte: tick } }, queryOptions);
  await tables.leases.updateMany(
    {},
    { $set: { expires_at: new Date(0) } },
    { ...queryOptions, hint: INDEX.id },
  );
  await tables.meta.updateMany(
    { _id: { $regex: `^${EXPECTED_SERVICE_PREFIX}` } },
    { $unset: { value: true } },
    { ...queryOptions, hint: INDEX.id },
  );
  await tables.meta.updateOne({ _id: 'clock' }, { $set: renewed }, queryOptions);
}
