import type { Document } from 'mongodb';
import type { PackedMinionChange } from '../mutations/import.ts';
import { applyMutation } from '../mutations/mutations.ts';
import type { Tx } from '../mutations/tx.ts';
import type { Table } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import { toMinionKey } from '../rules/page.ts';
import { getMongoCollection, toDocument } from './rows.ts';
import { INDEX } from './schema.ts';
import type { SharedTransaction } from './transaction.ts';

/**
 * Changes many minions with a few bulk queries: all reads first, then all writes.
 * @throws any error that a change throws
 */
export async function putMinions(
  { tables, queryOptions }: SharedTransaction,
  tx: Tx,
  changes: readonly PackedMinionChange[],
): Promise<void> {
  const records = changes.map((change) => (change.kind === 'minion.put' ? change.record : change));
  const keys = records.map(toMinionKey);
  const masters = await tx.rows.getAll('masters', [...new Set(records.map(({ master }) => master))]);
  const minions = await tx.rows.getAll('minions', keys);
  const memberships = new Set([
    ...records.flatMap(({ collections }) => collections),
    ...changes.flatMap((change) => (change.kind === 'minion.put' && change.byRule) || []),
    ...[...minions.values()].flatMap((minion) => minion?.collections ?? []),
  ]);
  const collections = await tx.rows.getAll('collections', [...memberships]);
  const notAccepted: Document = { _id: { $in: keys }, accepted: false };
  const pendingInventories = await getMongoCollection(tables, 'inventories')
    .find(notAccepted, { ...queryOptions, hint: INDEX.id, projection: { _id: 1 } })
    .toArray();
  const pending = new Set(pendingInventories.map(({ _id }) => String(_id)));

  const prefetched: Partial<Record<Table, Map<string, unknown>>> = { masters, minions, collections };
  const read = (table: Table, key: string) => {
    if (!prefetched[table]?.has(key)) throw new Error(`a row of ${table} was not prefetched`);
    return prefetched[table]?.get(key) as never;
  };
  const documents: Document[] = [];
  const previousStates: Document[] = [];
  const rows: RowStore = {
    ...tx.rows,
    get: read,
    getTick: read,
    getAll: (table, ids) => new Map(ids.map((id) => [id, read(table, id)] as const)),
    async put(table, record) {
      if (table === 'former') return void previousStates.push(toDocument(table, record));
      if (table !== 'minions') throw new Error(`a row of ${table} cannot be written with minions`);
      const document = toDocument(table, record);
      prefetched.minions?.set(document._id, record);
      documents.push(document);
    },
    async set(table, key, change, where) {
      const canSkip = table === 'inventories' && !pending.has(key);
      if (!canSkip) await tx.rows.set(table, key, change, where);
    },
  };
  for (const change of changes) await applyMutation({ ...tx, rows }, change);
  const writes = documents.map((replacement) => ({
    replaceOne: { filter: { _id: replacement._id }, replacement, upsert: true },
  }));
  await getMongoCollection(tables, 'minions').bulkWrite(writes, queryOptions);
  if (previousStates.length > 0)
    await getMongoCollection(tables, 'former').insertMany(previousStates, queryOptions);
}
