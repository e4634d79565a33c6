import { ColonnadeError } from '@colonnade/contracts';
import { BSON, type Db, type Document, type FindOptions, MongoServerError, ObjectId } from 'mongodb';
import { openConnection } from '../connection.ts';
import { toMongoStoreError } from '../errors.ts';
import type { MongoOptions } from '../options.ts';
import type {
  SaltBoxCollection,
  SaltBoxData,
  SaltBoxPillar,
  SaltBoxTask,
  SaltBoxTemplate,
} from './documents.ts';
import { readRawBsonField } from './exact-value.ts';
import { convertDates, findQueryProblem, listTopLevelFields } from './query.ts';

/** The server-side time limit for one query. */
const QUERY_TIMEOUT_MS = 60_000;
const ENDED_STATUSES: ReadonlySet<string> = new Set(['stopping', 'stopped', 'finished']);
/** Numbers and patterns keep their BSON types, so that a stored query can be sent back. */
const KEEP_BSON_TYPES = { promoteValues: false, bsonRegExp: true } as const;

/**
 * Reads a Salt.Box database without writing to it. The server need not be in a replica set.
 * @throws ColonnadeError `unavailable` | `misconfigured`, also if it is not a Salt.Box database
 */
export async function readSaltBox(options: MongoOptions): Promise<SaltBoxData> {
  await using connection = openConnection({ operationTimeoutMs: QUERY_TIMEOUT_MS, ...options });
  const { db } = connection;
  try {
    await checkDatabase(db);
    return {
      masters: await find(db, 'master', ['master_id', 'status'])
        .map((master) => ({ name: toText(master.master_id), status: toText(master.status) }))
        .toArray(),
      minions: await find(db, 'minions', ['master', 'minion_id'])
        .map((minion) => ({
          id: toText(minion._id),
          master: toText(minion.master),
          name: toText(minion.minion_id),
        }))
        .toArray(),
      collections: await readCollections(db),
      templates: await findRaw(db, 'task_templates', toTemplate),
      tasks: await readTasks(db),
      pillars: await findRaw(db, 'pillars', toPillar),
    };
  } catch (error) {
    throw toMongoStoreError(error);
  }
}

/** MongoDB treats a database that does not exist as an empty one. */
async function checkDatabase(db: Db): Promise<void> {
  const collections = await db.listCollections({}, { nameOnly: true, authorizedCollections: true }).toArray();
  if (collections.some(({ name }) => name === 'minion_collections')) return;
  const reason =
    collections.length === 0
      ? 'is empty or does not exist'
      : 'does not belong to Salt.Box (it has no collection "minion_collections")';
  throw new ColonnadeError('misconfigured', `the database ${db.databaseName} ${reason}: check its name`);
}

function find(db: Db, name: string, fields: readonly string[], filter: Document = {}) {
  const projection = Object.fromEntries(fields.map((field) => [field, 1]));
  const options: FindOptions = {
    ...KEEP_BSON_TYPES,
    projection,
    sort: { _id: 1 },
    maxTimeMS: QUERY_TIMEOUT_MS,
  };
  return db.collection(name).find(filter, options);
}

function findRaw<T>(db: Db, name: string, read: (document: Document, bytes: Buffer) => T): Promise<T[]> {
  return db
    .collection(name)
    .find<Buffer>({}, { raw: true, sort: { _id: 1 }, maxTimeMS: QUERY_TIMEOUT_MS })
    .map((bytes) => read(BSON.deserialize(bytes, KEEP_BSON_TYPES), bytes))
    .toArray();
}

function toText(field: unknown): string {
  if (field instanceof ObjectId) return field.toHexString();
  return typeof field === 'string' ? field : '';
}

function toEpochMs(field: unknown): number {
  return field instanceof Date ? field.getTime() : 0;
}

function toTemplate({ _id, title, name }: Document, bytes: Buffer): SaltBoxTemplate {
  const id = toText(_id);
  return { id, title: toText(title) || toText(name) || id, schema: readRawBsonField(bytes, 'json_schema') };
}

function toPillar(document: Document, bytes: Buffer): SaltBoxPillar {
  return {
    id: toText(document._id),
    tgtType: toText(document.tgt_type),
    tgtId: toText(document.tgt_id),
    pillarenv: toText(document.pillarenv),
    name: toText(document.name),
    isSecret: document.is_secret === true,
    value: readRawBsonField(bytes, 'value'),
    createdMs: toEpochMs(document.created),
    modifiedMs: toEpochMs(document.modified),
  };
}

async function readCollections(db: Db): Promise<SaltBoxCollection[]> {
  const documents = await find(db, 'minion_collections', ['title', 'slug', 'parent_id', 'query']).toArray();
  return await Array.fromAsync(documents, async ({ _id, title, slug, parent_id, query }) => ({
    id: toText(_id),
    title: toText(title) || toText(slug),
    parentId: toText(parent_id),
    matches: await matchMinions(db, query ?? {}),
  }));
}

async function matchMinions(db: Db, query: Document): Promise<SaltBoxCollection['matches']> {
  const skipped = findQueryProblem(query);
  if (skipped !== undefined) return { skipped };
  try {
    const minions = await find(db, 'minions', ['_id'], convertDates(query) as Document).toArray();
    const unknownField = await findUnknownField(db, query);
    if (unknownField !== undefined)
      return { skipped: `its query uses "${unknownField}", which no minion has` };
    return { minions: new Set(minions.map(({ _id }) => toText(_id))) };
  } catch (error) {
    // An outage or a missing privilege does not mean that the query is invalid.
    if (!(error instanceof MongoServerError) || toMongoStoreError(error).code !== 'internal') throw error;
    return { skipped: `MongoDB rejected its query (${error.codeName})` };
  }
}

/** Finds a field that a later Salt.Box may compute. In MongoDB, a negated condition on it would match every minion. */
async function findUnknownField(db: Db, query: Document): Promise<string | undefined> {
  const hasMinion = async (filter: Document) =>
    (await find(db, 'minions', ['_id'], filter).limit(1).toArray()).length > 0;
  for (const field of listTopLevelFields(query))
    if (!(await hasMinion({ [field]: { $exists: true } })) && (await hasMinion({}))) return field;
  return undefined;
}

async function readTasks(db: Db): Promise<SaltBoxTask[]> {
  const latestStatuses = new Map<string, { status: string; atMs: number }>();
  for await (const { task_id, type, created } of find(db, 'task_statuses', ['task_id', 'type', 'created'])) {
    const id = toText(task_id);
    const atMs = toEpochMs(created);
    if (atMs >= (latestStatuses.get(id)?.atMs ?? 0)) latestStatuses.set(id, { status: toText(type), atMs });
  }
  const documents = await find(db, 'tasks', ['task_template_id']).toArray();
  const getStatus = (id: unknown) => latestStatuses.get(toText(id))?.status ?? '';
  const openTaskFilter = {
    task_id: { $in: documents.map(({ _id }) => _id).filter((id) => !ENDED_STATUSES.has(getStatus(id))) },
  };
  const targets = await find(db, 'task_minions', ['task_id', 'minion_inner_id'], openTaskFilter).toArray();
  const byTask = Map.groupBy(targets, ({ task_id }) => toText(task_id));
  return documents.map(({ _id, task_template_id }) => ({
    id: toText(_id),
    templateId: toText(task_template_id),
    status: getStatus(_id),
    hasEnded: ENDED_STATUSES.has(getStatus(_id)),
    minions: (byTask.get(toText(_id)) ?? []).map(({ minion_inner_id }) => toText(minion_inner_id)),
  }));
}
