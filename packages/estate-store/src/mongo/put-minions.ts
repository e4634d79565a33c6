import type { Document } from 'mongodb';
import type { MinionPut } from '../mutations/import.ts';
import { applyMutation } from '../mutations/mutations.ts';
import type { Tx } from '../mutations/tx.ts';
import type { Table } from '../records/records.ts';
import type { Rows } from '../records/rows.ts';
import { minionCursor } from '../rules/page.ts';
import { collectionOf, toDocument } from './rows.ts';
import { INDEX } from './schema.ts';
import type { Group } from './transaction.ts';

/**
 * Applies `minion.put` to many minions, with a few queries for all: its reads come first, and its writes last.
 * @throws what `minion.put` throws
 */
export async function putMinions(
  { tables, within }: Group,
  tx: Tx,
  puts: readonly MinionPut[],
): Promise<void> {
  const keys = puts.map(({ record }) => minionCursor(record));
  const masters = await tx.rows.getAll('masters', [...new Set(puts.map(({ record }) => record.master))]);
  const minions = await tx.rows.getAll('minions', keys);
  const memberships = new Set([
    ...puts.flatMap(({ record, byRule = [] }) => [...record.collections, ...byRule]),
    ...[...minions.values()].flatMap((minion) => minion?.byRule ?? []),
  ]);
  const collections = await tx.rows.getAll('collections', [...memberships]);
  const notAccepted: Document = { _id: { $in: keys }, accepted: false };
  const found = await collectionOf(tables, 'inventories')
    .find(notAccepted, { ...within, hint: INDEX.id, projection: { _id: 1 } })
    .toArray();
  const pending = new Set(found.map(({ _id }) => String(_id)));

  const known: Partial<Record<Table, Map<string, unknown>>> = { masters, minions, collections };
  const read = (table: Table, key: string) => {
    if (!known[table]?.has(key)) throw new Error(`a row of ${table} was not read ahead`);
    return known[table]?.get(key) as never;
  };
  const documents: Document[] = [];
  const former: Document[] = [];
  const rows: Rows = {
    ...tx.rows,
    get: read,
    getTick: read,
    getAll: (table, ids) => new Map(ids.map((id) => [id, read(table, id)] as const)),
    async put(table, record) {
      if (table === 'former') return void former.push(toDocument(table, record));
      if (table !== 'minions') throw new Error(`a row of ${table} cannot be written with minions`);
      const document = toDocument(table, record);
      known.minions?.set(document._id, record);
      documents.push(document);
    },
    async set(table, key, change, where) {
      const isNeedless = table === 'inventories' && !pending.has(key);
      if (!isNeedless) await tx.rows.set(table, key, change, where);
    },
  };
  for (const put of puts) await applyMutation({ ...tx, rows }, put);
  const writes = documents.map((replacement) => ({
    replaceOne: { filter: { _id: replacement._id }, replacement, upsert: true },
  }));
  await collectionOf(tables, 'minions').bulkWrite(writes, within);
  if (former.length > 0) await collectionOf(tables, 'former').insertMany(former, within);
}
