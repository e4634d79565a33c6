import { ColonnadeError } from '@colonnade/contracts';
import type { Db, IndexDescriptionInfo, IndexOptions, IndexSpecification } from 'mongodb';
import type { RecordDocument, Tables } from '../mongo/connection.ts';
import { INDEX_CONFLICT_MESSAGE } from '../mongo/errors.ts';
import { BACKFILL_CHUNK, backfillKids, INDEX, type IndexKeys } from '../mongo/schema.ts';
import { COLLECTION_NAME_BY_TABLE } from '../mongo/table-names.ts';
import { UNINDEXED_PROPOSALS } from '../records/kept-places.ts';
import { getPillarMaster } from '../rules/pillar-target.ts';
import { moveHiddenData } from './mongo-12.ts';
import { addAbsentGrains } from './mongo-absent-grains.ts';
import { noteExtendedTokens } from './mongo-extended-tokens.ts';
import { addHistoryIndexes } from './mongo-history-indexes.ts';
import { noteRankClock } from './mongo-secrets-rank.ts';

/** How long the record of an unclosed writer session is kept. A running writer keeps renewing its record. */
const WRITER_TTL_SECONDS = 24 * 60 * 60;

type IndexPlan = { table: keyof Tables; keys: IndexKeys; options?: IndexOptions };

const INITIAL_INDEXES: readonly IndexPlan[] = [
  { table: 'pillars', keys: INDEX.pillarKey, options: { unique: true } },
  // Sparse, because another program's pillars have no pid until they are adopted.
  { table: 'pillars', keys: INDEX.pillarPid, options: { unique: true, sparse: true } },
  { table: 'pillars', keys: INDEX.pillarEnv },
  { table: 'pillars', keys: INDEX.pillarName },
  { table: 'versions', keys: INDEX.version, options: { unique: true } },
  { table: 'collections', keys: INDEX.collectionParent },
  { table: 'minions', keys: INDEX.minion, options: { unique: true } },
  { table: 'minions', keys: INDEX.minionCollections },
  { table: 'changes', keys: INDEX.change, options: { unique: true } },
  { table: 'outbox', keys: INDEX.outbox, options: { unique: true } },
  { table: 'answers', keys: INDEX.answerExpiry, options: { expireAfterSeconds: 0 } },
  { table: 'writers', keys: INDEX.writerSeen, options: { expireAfterSeconds: WRITER_TTL_SECONDS } },
];

const TASK_INDEXES: readonly IndexPlan[] = [
  { table: 'tasks', keys: INDEX.taskTemplate },
  { table: 'tasks', keys: INDEX.taskState },
];

const IMPORT_INDEXES: readonly IndexPlan[] = [
  { table: 'imports', keys: INDEX.importRow, options: { unique: true } },
  { table: 'imports', keys: INDEX.importTouched, options: { sparse: true } },
];

const INVENTORY_INDEXES: readonly IndexPlan[] = [
  { table: 'inventories', keys: INDEX.minion, options: { unique: true } },
  { table: 'inventories', keys: INDEX.inventoryState },
];

/**
 * Each entry leads to the schema of its number, and must be safe to rerun after an interruption. The number is stored
 * after each entry, and locks out the releases that don't know it, so never move data in a release's first entry. Never
 * change a released entry; add a new one instead.
 */
export const MIGRATIONS: Readonly<Record<number, (db: Db) => Promise<void>>> = {
  1: async (db) => {
    for (const table of Object.keys(COLLECTION_NAME_BY_TABLE) as (keyof Tables)[])
      await ensureCollection(db, table);
    for (const plan of INITIAL_INDEXES) await ensureIndex(db, plan);
  },
  2: async (db) => {
    for (const table of ['templates', 'tasks'] as const) await ensureCollection(db, table);
    for (const plan of TASK_INDEXES) await ensureIndex(db, plan);
  },
  3: async (db) => {
    await ensureCollection(db, 'imports');
    for (const plan of IMPORT_INDEXES) await ensureIndex(db, plan);
  },
  4: async (db) => {
    await ensureCollection(db, 'inventories');
    for (const plan of INVENTORY_INDEXES) await ensureIndex(db, plan);
  },
  5: async (db) => {
    await ensureIndex(db, { table: 'versions', keys: INDEX.versionEnv });
    await ensureIndex(db, { table: 'pillars', keys: INDEX.pillarMaster, options: { sparse: true } });
    await backfillMasters(db);
  },
  6: async (db) => {
    for (const table of ['pillars', 'versions'] as const) {
      await ensureIndex(db, { table, keys: INDEX.sealed });
      await backfillKids(db.collection(COLLECTION_NAME_BY_TABLE[table], { promoteValues: false }));
    }
    await ensureIndex(db, { table: 'imports', keys: INDEX.importKid, options: { sparse: true } });
  },
  7: (db) => ensureCollection(db, 'services'),
  // 8 to 10 are skipped. Up to 0.7.0, turning reviews on made 7 into 9, and those releases open anything up to 10.
  // They also added the following without raising the number, so an estate may have any part of it.
  11: async (db) => {
    for (const table of [
      'former',
      'notes',
      'repositories',
      'schemas',
      'protections',
      'proposals',
      'proposed',
      'minion_states',
      'reports',
    ] as const)
      await ensureCollection(db, table);
    await ensureIndex(db, { table: 'proposals', keys: INDEX.proposalState });
    for (const keys of [INDEX.minionState, INDEX.minionRejected, INDEX.minionRekeyed])
      await ensureIndex(db, { table: 'minion_states', keys });
    const pillars = db.collection(COLLECTION_NAME_BY_TABLE.pillars);
    if (!(await pillars.indexes()).some(({ key }) => 'has_outline' in key))
      await pillars.createIndex(INDEX.pillarOutline, { partialFilterExpression: { has_outline: true } });
    await addHistoryIndexes(db);
  },
  12: moveHiddenData,
  13: addAbsentGrains,
  14: noteRankClock,
  15: async (db) => {
    await ensureCollection(db, 'secret_uses');
    for (const keys of [INDEX.useEpoch, INDEX.useNames, INDEX.useUnchecked])
      await ensureIndex(db, { table: 'secret_uses', keys });
  },
  16: noteExtendedTokens,
  17: async (db) => {
    await ensureCollection(db, 'kept_places');
    for (const keys of [INDEX.keptKey, INDEX.keptProposal])
      await ensureIndex(db, { table: 'kept_places', keys });
    const open = (table: keyof Tables) => db.collection<RecordDocument>(COLLECTION_NAME_BY_TABLE[table]);
    if ((await open('proposed').findOne({}, { sort: INDEX.id, projection: INDEX.id })) === null) return;
    const { id, proposalId, key } = UNINDEXED_PROPOSALS;
    await open('kept_places').replaceOne({ _id: id }, { proposal_id: proposalId, key }, { upsert: true });
  },
};

/** The schema that this release reads and writes. */
export const SCHEMA_VERSION = Math.max(...Object.keys(MIGRATIONS).map(Number));

/** Backfills `of_master` on pillars written before the field existed. Skips unadopted pillars, which have no pid. */
async function backfillMasters(db: Db): Promise<void> {
  const pillars = db.collection(COLLECTION_NAME_BY_TABLE.pillars);
  let after = '';
  for (;;) {
    const documents = await pillars
      .find({ pid: { $gt: after } }, { hint: INDEX.pillarPid, sort: { pid: 1 }, limit: BACKFILL_CHUNK })
      .toArray();
    const updates = documents.flatMap(({ _id, tgt_type, tgt_id, pillarenv }) => {
      const master = getPillarMaster(tgt_type, tgt_id, pillarenv);
      return master === undefined
        ? []
        : [{ updateOne: { filter: { _id }, update: { $set: { of_master: master } } } }];
    });
    if (updates.length > 0) await pillars.bulkWrite(updates);
    if (documents.length < BACKFILL_CHUNK) return;
    after = String(documents.at(-1)?.pid);
  }
}

async function ensureCollection(db: Db, table: keyof Tables): Promise<void> {
  const name = COLLECTION_NAME_BY_TABLE[table];
  const exists = await db.listCollections({ name }, { nameOnly: true }).hasNext();
  if (!exists) await db.createCollection(name).catch(ignoreNamespaceExists);
}

function ignoreNamespaceExists(error: { code?: unknown }): void {
  const NAMESPACE_EXISTS = 48;
  if (error.code !== NAMESPACE_EXISTS) throw error;
}

/**
 * Reuses an equivalent index that another program created under a different name, because two indexes on the same keys
 * would make our hints ambiguous.
 * @throws ColonnadeError `misconfigured` if the existing index has different options
 */
async function ensureIndex(db: Db, { table, keys, options = {} }: IndexPlan): Promise<void> {
  const collection = db.collection(COLLECTION_NAME_BY_TABLE[table]);
  const indexes = await collection.indexes();
  const existing = indexes.find((index) => JSON.stringify(index.key) === JSON.stringify(keys));
  if (existing === undefined) await collection.createIndex(keys as IndexSpecification, options);
  else if (!hasSameOptions(existing, options))
    throw new ColonnadeError('misconfigured', INDEX_CONFLICT_MESSAGE);
}

/** Whether an index on `pillars` would keep the first migration from creating one of ours. */
export function isConflictingIndex(existing: IndexDescriptionInfo): boolean {
  return INITIAL_INDEXES.some(
    ({ table, keys, options = {} }) =>
      table === 'pillars' &&
      JSON.stringify(existing.key) === JSON.stringify(keys) &&
      !hasSameOptions(existing, options),
  );
}

/** Compares the options that affect which documents a query finds. */
function hasSameOptions(existing: IndexDescriptionInfo, options: IndexOptions): boolean {
  const isPlain = [existing.partialFilterExpression, existing.collation].every(
    (option) => option === undefined,
  );
  const unique = existing.unique === true;
  const sparse = existing.sparse === true;
  return (
    isPlain &&
    existing.hidden !== true &&
    unique === (options.unique ?? false) &&
    sparse === (options.sparse ?? false)
  );
}
