import { ColonnadeError } from '@colonnade/contracts';
import type { ClientSession } from 'mongodb';
import { SCHEMA_VERSION } from '../migrations/mongo.ts';
import { UNMIGRATED_SCHEMA } from '../migrations/unmigrated.ts';
import type { Clock } from '../records/bookkeeping.ts';
import type { ClockState } from '../rules/clock.ts';
import { assertSchemaSupported, notMigratedError } from '../rules/schema-number.ts';
import type { LastClaimTicks } from '../rules/write-conflict-claims.ts';
import type { ClockDocument, Connection, Tables } from './connection.ts';
import { toNumber } from './documents.ts';

/** Every MongoDB writer updates the clock, so state that all writers must respect is stored in the same document. */
export type MongoClockState = ClockState &
  LastClaimTicks & { closedKids: readonly string[]; schemaVersion: number };

/**
 * Reads the clock in a session. As a transaction's first read, this fixes the transaction's snapshot.
 * @throws ColonnadeError
 */
export async function readClock(
  tables: Tables,
  queryOptions: { session?: ClientSession },
): Promise<MongoClockState> {
  return toClock(await tables.meta.findOne({ _id: 'clock' }, queryOptions));
}

/**
 * Reads the clock the way that single records are read: confirmed by a majority, but without asking it again.
 * @throws ColonnadeError
 */
export async function readConfirmedClock({ tables, limit }: Connection): Promise<MongoClockState> {
  return toClock(await tables.meta.findOne({ _id: 'clock' }, limit));
}

/**
 * Reads a clock that includes every write acknowledged before this call. The server confirms with a majority that it is
 * still the primary.
 * @throws ColonnadeError `unavailable`, also when there is no estate yet
 */
export async function readNewestClock({ tables, limit }: Connection): Promise<MongoClockState> {
  const options = { readConcern: { level: 'linearizable' }, ...limit } as const;
  return toClock(await tables.meta.findOne({ _id: 'clock' }, options));
}

function toClock(raw: unknown): MongoClockState {
  if (raw === null) throw new ColonnadeError('unavailable', 'the database holds no estate yet');
  const document = raw as ClockDocument;
  assertSchemaSupported(document.schema_version, SCHEMA_VERSION);
  if (document.schema_version < UNMIGRATED_SCHEMA.mongodb) throw notMigratedError();
  return {
    incarnation: document.incarnation,
    tick: toNumber(document.tick),
    changesFloor: toNumber(document.changes_floor),
    claimedTick: toNumber(document.claimed_tick ?? 0),
    linkedTick: toNumber(document.linked_tick ?? 0),
    closedKids: document.closed_kids ?? [],
    schemaVersion: document.schema_version,
    isUnmigrated: document.schema_version < SCHEMA_VERSION,
  };
}

/**
 * Whether `clock` is at least as new as `other`. Clocks of different incarnations cannot be compared, and always pass.
 */
export function isAtLeastAsNew(clock: Clock, other: Clock): boolean {
  return clock.incarnation !== other.incarnation || clock.tick >= other.tick;
}
