import type { AnyBulkWriteOperation, Db } from 'mongodb';
import type { RecordDocument } from '../mongo/connection.ts';
import { BACKFILL_CHUNK, INDEX } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
import { listReportedGrains } from '../records/master-hosts.ts';
import { packValueAsText, unpackValueText } from '../records/value-text.ts';
import { createAbsentGrainMigration } from './absent-grains.ts';

/** No update overwrites a newer one, because a process that has lost the lock may still be running this. */
export async function addAbsentGrains(db: Db): Promise<void> {
  const open = (table: keyof typeof COLLECTION_NAME_BY_TABLE) =>
    db.collection<RecordDocument>(COLLECTION_NAME_BY_TABLE[table]);
  const inventories = open('inventories');
  for (const { _id: master } of await open('masters').find({}, { hint: INDEX.id }).toArray()) {
    const report = await open('reports').findOne({ _id: `master:${master}` });
    const migration = createAbsentGrainMigration(listReportedGrains({ hosts: report?.hosts ?? undefined }));
    const readAll = () => inventories.find({ master }, { hint: INDEX.minion });
    for await (const { facts, received_at } of readAll())
      migration.collect(unpackValueText(facts), Number(received_at));
    const updates: AnyBulkWriteOperation<RecordDocument>[] = [];
    for await (const { _id, facts, received_at } of readAll()) {
      const completed = migration.complete(unpackValueText(facts), Number(received_at));
      if (completed === undefined) continue;
      const update = { $set: { facts: packValueAsText(completed) } };
      updates.push({ updateOne: { filter: { _id, facts }, update, hint: INDEX.id } });
      if (updates.length >= BACKFILL_CHUNK) await inventories.bulkWrite(updates.splice(0));
    }
    if (updates.length > 0) await inventories.bulkWrite(updates);
  }
}
