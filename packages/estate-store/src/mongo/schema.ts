import { ColonnadeError } from '@colonnade/contracts';
import type { Collection, CreateIndexesOptions, Db, Document, IndexSpecification } from 'mongodb';
import { getKid } from '../rules/key-use.ts';
import { getPillarMaster } from '../rules/pillar-target.ts';
import type { Tables } from './connection.ts';
import { INDEX_CONFLICT_MESSAGE, isUnauthorized } from './errors.ts';
import { readStoredValue } from './stored-value.ts';
import { COLLECTION_NAME_BY_TABLE, EVIDENCE_TABLES, isEvidenceTable } from './table-names.ts';

type IndexKeys = Record<string, 1 | -1>;

/**
 * Every query with more than one equality or list condition passes one of these indexes as a hint. If the index is
 * missing, the query then fails instead of scanning the whole collection.
 */
export const INDEX = {
  id: { _id: 1 },
  /** The unique key of a pillar, as defined by Salt.Box. */
  pillarKey: { tgt_type: 1, tgt_id: 1, name: 1, pillarenv: 1 },
  pillarPid: { pid: 1 },
  pillarEnv: { pillarenv: 1, name: 1, pid: 1 },
  pillarName: { name: 1, pid: 1 },
  version: { pid: 1, tick: 1 },
  versionEnv: { pillarenv: 1, pid: 1, tick: 1 },
  versionTick: { pillarenv: 1, tick: 1, pid: -1 },
  versionTime: { pillarenv: 1, updated_at: 1 },
  versionOutline: { has_outline: 1, pid: 1 },
  relocationTick: { tick: 1, pid: -1 },
  relocationTime: { updated_at: 1 },
  deletion: { op: 1, pid: 1, name: 1 },
  formerTick: { tick: 1 },
  pillarOutlineEnv: { pillarenv: 1, tick: 1 },
  pillarMaster: { of_master: 1, pid: 1 },
  pillarOutline: { has_outline: 1, pid: 1 },
  collectionParent: { parent_id: 1 },
  minion: { master: 1, id: 1 },
  minionCollections: { collections: 1, master: 1, id: 1 },
  minionState: { state: 1, incarnation: 1, fault: 1, master: 1, id: 1, failed_at: 1 },
  minionRejected: { is_rejected: 1, incarnation: 1, master: 1, id: 1 },
  minionRekeyed: { rekeyed_at: 1 },
  change: { tick: 1 },
  outbox: { tick: 1, index: 1 },
  answerExpiry: { expires_at: 1 },
  writerSeen: { seen_at: 1 },
  taskTemplate: { template_id: 1, state: 1, _id: 1 },
  taskState: { state: 1, _id: 1 },
  proposalState: { state: 1, _id: 1 },
  importRow: { import_id: 1, seq: 1 },
  importTouched: { touched_at: 1 },
  inventoryState: { accepted: 1, master: 1, id: 1 },
  sealed: { is_secret: 1, kid: 1, pid: 1, tick: 1 },
  importKid: { kid: 1 },
} as const satisfies Record<string, IndexKeys>;

/** Matches `move` and `restore`. It is a range because a partial index in MongoDB 5.0 cannot have a list. */
export const IS_RELOCATION = { op: { $gte: 'move', $lte: 'restore' } };

/** How long the record of an unclosed writer session is kept. A running writer keeps renewing its record. */
const WRITER_TTL_SECONDS = 24 * 60 * 60;

type IndexPlan = { table: keyof Tables; keys: IndexKeys; options?: CreateIndexesOptions };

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

/** The number of documents backfilled at a time. */
const BACKFILL_CHUNK = 500;

/** The `kid` of a secret that is not encrypted with any key. */
export const NO_KID = '';

/**
 * Entry i migrates the schema from version i to i + 1, and must be safe to rerun after an interruption. Never change a
 * released entry; add a new one instead.
 */
export const MIGRATIONS: readonly ((db: Db) => Promise<void>)[] = [
  async (db) => {
    for (const table of Object.keys(COLLECTION_NAME_BY_TABLE) as (keyof Tables)[])
      if (!isEvidenceTable(table)) await ensureCollection(db, table);
    for (const plan of INITIAL_INDEXES) await ensureIndex(db, plan);
  },
  async (db) => {
    for (const table of ['templates', 'tasks'] as const) await ensureCollection(db, table);
    for (const plan of TASK_INDEXES) await ensureIndex(db, plan);
  },
  async (db) => {
    await ensureCollection(db, 'imports');
    for (const plan of IMPORT_INDEXES) await ensureIndex(db, plan);
  },
  async (db) => {
    await ensureCollection(db, 'inventories');
    for (const plan of INVENTORY_INDEXES) await ensureIndex(db, plan);
  },
  async (db) => {
    await ensureIndex(db, { table: 'versions', keys: INDEX.versionEnv });
    await ensureIndex(db, { table: 'pillars', keys: INDEX.pillarMaster, options: { sparse: true } });
    await backfillMasters(db);
  },
  async (db) => {
    for (const table of ['pillars', 'versions'] as const) {
      await ensureIndex(db, { table, keys: INDEX.sealed });
      await backfillKids(db.collection(COLLECTION_NAME_BY_TABLE[table], { promoteValues: false }));
    }
    await ensureIndex(db, { table: 'imports', keys: INDEX.importKid, options: { sparse: true } });
  },
  (db) => ensureCollection(db, 'services'),
];

/**
 * The schema version that this release reads and writes. It must stay at 7, because earlier releases refuse a higher
 * version and run alongside this one during an upgrade. A new collection or field needs no migration, because MongoDB
 * creates it with the first document.
 */
export const SCHEMA_VERSION = MIGRATIONS.length;

/**
 * Creates the collections added after schema 7, and checks that they are accessible. Otherwise every change to a minion
 * would fail later.
 * @throws ColonnadeError `misconfigured` if the user still has the role of an earlier release
 */
export async function ensureAddedCollections(db: Db): Promise<void> {
  for (const table of [
    'former',
    'notes',
    'repositories',
    'schemas',
    'protections',
    'proposals',
    'proposed',
  ] as const) {
    const name = COLLECTION_NAME_BY_TABLE[table];
    try {
      await ensureCollection(db, table);
      await db.collection(name).findOne({ _id: '' as never });
    } catch (error) {
      if (!isUnauthorized(error)) throw error;
      const advice = `run the commands that "node lib/provision.cjs mongo-roles ${db.databaseName}" prints, with updateRole instead of createRole`;
      throw new ColonnadeError('misconfigured', `the MongoDB user lacks a privilege on ${name}: ${advice}`);
    }
  }
}

/**
 * Creates the collections and indexes for the evidence about minions.
 * @returns false if the user's role doesn't cover them
 */
export async function tryAddEvidenceCollections(db: Db): Promise<boolean> {
  try {
    for (const table of EVIDENCE_TABLES) {
      await ensureCollection(db, table);
      await db.collection(COLLECTION_NAME_BY_TABLE[table]).findOne({ _id: '' as never });
    }
    await ensureIndex(db, { table: 'minion_states', keys: INDEX.minionState });
    await ensureIndex(db, { table: 'minion_states', keys: INDEX.minionRejected });
    await ensureIndex(db, { table: 'minion_states', keys: INDEX.minionRekeyed });
    return true;
  } catch (error) {
    if (!isUnauthorized(error)) throw error;
    return false;
  }
}

/** Creates the indexes added after schema 7. MongoDB keeps them up to date even when an earlier release writes. */
export async function ensureAddedIndexes(db: Db): Promise<void> {
  await ensureIndex(db, { table: 'proposals', keys: INDEX.proposalState });
  const pillars = db.collection(COLLECTION_NAME_BY_TABLE.pillars);
  const indexes = await pillars.indexes();
  if (indexes.some(({ key }) => 'has_outline' in key)) return;
  await pillars.createIndex(INDEX.pillarOutline, { partialFilterExpression: { has_outline: true } });
}

/**
 * Backfills `kid` on secrets written before the field existed, or by another program. Purged or unencrypted values get
 * `NO_KID`.
 */
export async function backfillKids(table: Collection<Document>, queryOptions: object = {}): Promise<void> {
  for (;;) {
    const options = { ...queryOptions, hint: INDEX.sealed, limit: BACKFILL_CHUNK } as const;
    const documents = await table.find({ is_secret: true, kid: null }, options).toArray();
    const updates = documents.map((document) => {
      const kid = getKid(readStoredValue(document as Document)) ?? NO_KID;
      return { updateOne: { filter: { _id: document._id, kid: null }, update: { $set: { kid } } } };
    });
    if (updates.length > 0) await table.bulkWrite(updates, queryOptions);
    if (documents.length < BACKFILL_CHUNK) return;
  }
}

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

/** The index options that affect which documents a query finds. */
type ExistingIndex = Pick<CreateIndexesOptions, 'unique' | 'sparse' | 'hidden'> &
  Pick<CreateIndexesOptions, 'partialFilterExpression' | 'collation'> & { key: object };

/**
 * Reuses an equivalent index that another program created under a different name, because two indexes on the same keys
 * would make our hints ambiguous.
 * @throws ColonnadeError `misconfigured` if the existing index has different options
 */
async function ensureIndex(db: Db, { table, keys, options = {} }: IndexPlan): Promise<void> {
  const collection = db.collection(COLLECTION_NAME_BY_TABLE[table]);
  const indexes = (await collection.indexes()) as unknown as ExistingIndex[];
  const existing = indexes.find((index) => JSON.stringify(index.key) === JSON.stringify(keys));
  if (existing === undefined) await collection.createIndex(keys as IndexSpecification, options);
  else if (!hasSameOptions(existing, options))
    throw new ColonnadeError('misconfigured', INDEX_CONFLICT_MESSAGE);
}

/** Whether an index on `pillars` would keep the first migration from creating one of ours. */
export function isConflictingIndex(existing: ExistingIndex): boolean {
  return INITIAL_INDEXES.some(
    ({ table, keys, options = {} }) =>
      table === 'pillars' &&
      JSON.stringify(existing.key) === JSON.stringify(keys) &&
      !hasSameOptions(existing, options),
  );
}

function hasSameOptions(existing: ExistingIndex, options: CreateIndexesOptions): boolean {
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
