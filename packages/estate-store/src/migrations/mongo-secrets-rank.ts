import type { Db } from 'mongodb';
import type { Connection, RecordDocument } from '../mongo/connection.ts';
import { toNumber } from '../mongo/documents.ts';
import { readPages } from '../mongo/rows.ts';
import { BACKFILL_CHUNK, INDEX } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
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
  const readAll = async <T extends keyof RankInputs>(table: T) => {
    const rows: RowByTable[T][] = [];
    for await (const page of readPages(connection, table, { key: INDEX.id, batchSize: BACKFILL_CHUNK }))
      rows.push(...page);
    return rows;
  };
  const fleet = { collections: await readAll('collections'), masters: await readAll('masters') };
  if (!hasSecretsCollection(fleet)) return { ...fleet, minions: [], pillars: [] };
  return { ...fleet, minions: await readAll('minions'), pillars: await readAll('pillars') };
}
