import { randomUUID } from 'node:crypto';
import { minionTarget } from '@colonnade/contracts';
import { type Collection, MongoClient } from 'mongodb';
import { toDocument } from '../../../packages/estate-store/src/mongo/rows.ts';
import { packStoredValue } from '../../../packages/estate-store/src/mongo/stored-value.ts';
import { COLLECTION_NAME_BY_TABLE } from '../../../packages/estate-store/src/mongo/table-names.ts';
import { FILLER_VALUE } from './fill-store.ts';

const MINION_BATCH_SIZE = 500;
const NAMES = Array.from({ length: 9 }, (_, i) => `pillar_${i}`);
/** The number of pillars per minion, including `own`, which holds the minion's ID. */
export const MONGO_PILLARS_PER_MINION = NAMES.length + 1;

type FilledTable = 'minions' | 'pillars' | 'versions';
export type FillerMinion = { master: string; id: string; collections: readonly string[] };

/**
 * Adds minions to an estate on MongoDB, each with its own pillars and their first versions. The documents are built by
 * the store's code and indexed as usual, but are inserted without transactions or events.
 */
export async function fillMongo(
  mongoUrl: string,
  minions: readonly FillerMinion[],
  report: (text: string) => void,
): Promise<void> {
  await using client = new MongoClient(mongoUrl);
  const getCollection = (table: FilledTable) => client.db().collection(COLLECTION_NAME_BY_TABLE[table]);
  const insert = (table: FilledTable, rows: readonly object[]) =>
    getCollection(table).insertMany(
      rows.map((row) => toDocument(table, row)),
      { ordered: false },
    );
  const rebuilds = [
    await dropIndexes(getCollection('pillars')),
    await dropIndexes(getCollection('versions')),
  ];
  const atMs = Date.now();
  const metadata = { createdBy: 'bench', updatedBy: 'bench', createdAtMs: atMs, updatedAtMs: atMs, tick: 1 };
  const buildPillars = ({ master, id }: FillerMinion) =>
    [['own', id] as const, ...NAMES.map((name) => [name, FILLER_VALUE] as const)].map(([name, value]) => ({
      ...minionTarget(id, master),
      ...metadata,
      pid: randomUUID(),
      name,
      value: packStoredValue(value),
      isSecret: false,
    }));
  for (let offset = 0; offset < minions.length; offset += MINION_BATCH_SIZE) {
    const batch = minions.slice(offset, offset + MINION_BATCH_SIZE);
    const records = batch.map((minion) => ({ ...minion, registeredBy: 'bench', tick: 1 }));
    const pillars = batch.flatMap(buildPillars);
    const versions = pillars.map((pillar) => ({ ...pillar, op: 'create', purged: false }));
    await Promise.all([insert('minions', records), insert('pillars', pillars), insert('versions', versions)]);
    if ((offset + MINION_BATCH_SIZE) % 10_000 === 0) report(`stored ${offset + batch.length} minions`);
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
export async function readMongoDiskBytes(mongoUrl: string): Promise<number> {
  await using client = new MongoClient(mongoUrl);
  await client.db('admin').command({ fsync: 1 });
  return (await client.db().stats()).totalSize;
}
