// Keeps Colonnade out of another program's `pillars`, the only collection whose name lacks our prefix.

import { isConflictingIndex } from '../migrations/mongo.ts';
import type { Connection } from './connection.ts';
import { INDEX } from './schema.ts';

const OUR_FIELDS: ReadonlySet<string> = new Set(Object.values(INDEX).flatMap(Object.keys));
const ADVICE = 'choose another database';

/**
 * Describes why an estate must not be created in this database, without writing anything.
 * @param isAdopting whether the operator has asked to take over the collection
 * @returns undefined if the collection is unused, or already belongs to an estate
 */
export async function describeForeignPillarsUse(
  connection: Connection,
  isAdopting = false,
): Promise<string | undefined> {
  const { meta, pillars } = connection.tables;
  const usage = await describeUse(connection, isAdopting);
  // The clock is read last, because another process may be creating the estate and its first pillars.
  if (usage === undefined || (await meta.findOne({ _id: 'clock' }, connection.limit)) !== null)
    return undefined;
  return `${pillars.namespace} ${usage}`;
}

async function describeUse(
  { db, tables, limit }: Connection,
  isAdopting: boolean,
): Promise<string | undefined> {
  const name = tables.pillars.collectionName;
  const [collectionInfo] = await db.listCollections({ name }, { nameOnly: false }).toArray();
  if (collectionInfo === undefined) return undefined;
  if (collectionInfo.type !== 'collection') return `is another program's ${collectionInfo.type}: ${ADVICE}`;
  const pillars = db.collection(name);
  const isCopy = (await tables.meta.findOne({ _id: 'copy' }, limit)) !== null;
  // Every pillar that an interrupted copy left behind has a pid. No index finds the others, so there is no time limit.
  if (!isAdopting && (await pillars.findOne(isCopy ? { pid: null } : {}, { hint: INDEX.id })) !== null)
    return `holds another program's documents: ${ADVICE} or, if they are Salt pillars, adopt them first`;
  const indexes = await pillars.indexes();
  const conflict = indexes.find(isConflictingIndex);
  if (conflict)
    return `has another program's index ${conflict.name}, whose options differ from ours: ${ADVICE}, or ask its owner to change the index`;
  // An empty collection that was prepared for pillars, as Salt.Box's is, can be shared.
  if (isAdopting || indexes.some(({ key }) => 'tgt_type' in key)) return undefined;
  const foreign = indexes.find(({ key }) => !Object.keys(key).some((field) => OUR_FIELDS.has(field)));
  if (foreign) return `has another program's index ${foreign.name}: ${ADVICE}`;
  const validator = JSON.stringify(collectionInfo.options?.validator ?? {});
  return validator === '{}' || validator.includes('tgt_type')
    ? undefined
    : `has another program's validator: ${ADVICE}`;
}
