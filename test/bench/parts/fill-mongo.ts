import { randomUUID } from 'node:crypto';
import { minionTarget } from '@colonnade/contracts';
import { type Collection, MongoClient } from 'mongodb';
import { toDocument } from '../../../packages/estate-store/src/mongo/rows.ts';
import { packStoredValue } from '../../../packages/estate-store/src/mongo/stored-value.ts';
import { TABLE_NAMES } from '../../../packages/estate-store/src/mongo/table-names.ts';
import { FILLED_VALUE } from './fill.ts';

const MINIONS_AT_ONCE = 500;
const NAMES = Array.from({ length: 9 }, (_, n) => `pillar_${n}`);
/** The number of pillars per minion, including `own`, which holds the minion's ID. */
export const OWN_PILLARS = NAMES.length + 1;

type Filled = 'minions' | 'pillars' | 'versions';
export type FilledMinion = { master: string; id: string; collections: readonly string[] };

/**
 * Adds minions to an estate on MongoDB, each with its own pillars and their first versions. The documents are built by
 * the store's code and indexed as usual, but are inserted without transactions or events.
 */
export async function fillMongo(
  place: string,
  minions: readonly FilledMinion[],
  report: (text: string) => void,
): Promise<void> {
  await using client = new MongoClient(place);
  const of = (table: Filled) => client.db().collection(TABLE_NAMES[table]);
  const insert = (table: Filled, rows: readonly object[]) =>
    of(table).insertMany(
      rows.map((row) => toDocument(table, row)),
      { ordered: false },
    );
  const rebuilds = [await dropIndexes(of('pillars')), await dropIndexes(of('versions'))];
  const atMs = Date.now();
  const made = { createdBy: 'bench', updatedBy: 'bench', createdAtMs: atMs, updatedAtMs: atMs, tick: 1 };
  const pillarsOf = ({ master, id }: FilledMinion) =>
    [['own', id] as const, ...NAMES.map((name) => [name, FILLED_VALUE] as const)].map(([name, value]) => ({
      ...minionTarget(id, master),
      ...made,
      pid: randomUUID(),
      name,
      value: packStoredValue(value),
      isSecret: false,
    }));
  for (let at = 0; at < minions.length; at += MINIONS_AT_ONCE) {
    const some = minions.slice(at, at + MINIONS_AT_ONCE);
    const records = some.map((minion) => ({ ...minion, registeredBy: 'bench', tick: 1 }));
    const pillars = some.flatMap(pillarsOf);
    const versions = pillars.map((pillar) => ({ ...pillar, op: 'create', purged: false }));
    await Promise.all([insert('minions', records), insert('pillars', pillars), insert('versions', versions)]);
    if ((at + MINIONS_AT_ONCE) % 10_000 === 0) report(`stored ${at + some.length} minions`);
  }
  await Promise.all(rebuilds.map((rebuild) => rebuild()));
}

/**
 * MongoDB builds an index much faster in one pass than entry by entry.
 * @returns a function that rebuilds the indexes
 */
async function dropIndexes(collection: Collection): Promise<() => Promise<unknown>> {
  const indexes = (await collection.indexes()).filter(({ name }) => name !== '_id_');
  await collection.dropIndexes();
  return () => collection.createIndexes(indexes);
}

/**
 * Returns the bytes that the estate's documents and indexes occupy on one member's disk, excluding the oplog and
 * journal.
 */
export async function diskOfMongo(place: string): Promise<number> {
  await using client = new MongoClient(place);
  await client.db('admin').command({ fsync: 1 });
  return (await client.db().stats()).totalSize;
}
