import { ColonnadeError, LOOKUP_ENV_SEPARATOR } from '@colonnade/contracts';
import type { Db } from 'mongodb';
import type { Connection, RecordDocument } from '../mongo/connection.ts';
import { toNumber, toPillar } from '../mongo/documents.ts';
import { readPages } from '../mongo/rows.ts';
import { BACKFILL_CHUNK, INDEX } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
import type { PillarRecord } from '../records/pillars.ts';
import type { RowByTable } from '../records/records.ts';
import { hasSecretsCollection, RANKED_SINCE_KEY, type RankInputs } from './secrets-rank.ts';

export async function noteRankClock(db: Db): Promise<void> {
  const meta = db.collection<RecordDocument>(COLLECTION_NAME_BY_TABLE.meta);
  const clock = await meta.findOne({ _id: 'clock' });
  // A new estate has no clock yet.
  if (clock === null) return;
  const note = { $setOnInsert: { value: String(toNumber(clock.tick)) } };
  await meta.updateOne({ _id: RANKED_SINCE_KEY }, note, { upsert: true, hint: INDEX.id });
}

export async function readRankInputsFromDatabase(connection: Connection): Promise<RankInputs> {
  const readAll = async <T extends 'collections' | 'masters' | 'minions'>(table: T) => {
    const rows: RowByTable[T][] = [];
    for await (const page of readPages(connection, table, { key: INDEX.id, batchSize: BACKFILL_CHUNK }))
      rows.push(...page);
    return rows;
  };
  const fleet = { collections: await readAll('collections'), masters: await readAll('masters') };
  if (!hasSecretsCollection(fleet))
    return {
      ...fleet,
      minions: [],
      pillars: await readPillars(connection, { name: { $regex: LOOKUP_ENV_SEPARATOR } }),
    };
  return { ...fleet, minions: await readAll('minions'), pillars: await readPillars(connection) };
}

/** Skips the values that another program wrote and no merger can read, because they must not prevent the migration. */
function readPillars({ tables, use }: Connection, filter = {}): Promise<PillarRecord[]> {
  return use(async () => {
    const pillars: PillarRecord[] = [];
    for await (const document of tables.pillars.find(filter, { hint: INDEX.id, batchSize: BACKFILL_CHUNK })) {
      try {
        pillars.push(toPillar(document));
      } catch (error) {
        if (!(error instanceof ColonnadeError)) throw error;
      }
    }
    return pillars;
  });
}
