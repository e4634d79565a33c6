import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { applyBatch, packBatch } from '../../mutations/batch.ts';
import type { Mutation } from '../../mutations/mutations.ts';
import type { PillarRecord } from '../../records/pillars.ts';
import { CHANGE_TICKS_KEPT } from '../../rules/clock.ts';
import { assertNoClosedKids, getKid } from '../../rules/key-use.ts';
import { notMigratedError } from '../../rules/schema-number.ts';
import { openConnection } from '../connection.ts';
import { fromPillar, type PillarDocument, type PillarVersionDocument } from '../documents.ts';
import { hasOlderEstate, migrate } from '../migrate.ts';
import { createRowStore } from '../rows.ts';
import { packStoredValue } from '../stored-value.ts';
import { createTransaction } from '../tick-transaction.ts';
import type { SharedTransaction } from '../transaction.ts';
import { createWriteQueue, type WriteQueue } from '../write-queue.ts';
import { type ForeignDocument, formatDocumentId } from './fields.ts';
import { type AdoptionPlan, buildAdoptionPlan, hashRecord, serializeRecord } from './plan.ts';
import { type AdoptionSource, type AdoptOptions, openAdoptionSource } from './source.ts';
import { validateDocument } from './validate-document.ts';

export type AdoptionReport = { adopted: number; leftOut: number };

export type ConfirmedAdoptOptions = AdoptOptions & {
  /** The `confirm` digest of the plan to carry out. */
  confirm: string;
  /** Skips the documents that do not fit. Only allowed when adopting into another collection. */
  leaveOut?: boolean;
};

type AcceptedDocument = { id: unknown; record: PillarRecord };

/** How long an adoption's write waits for other writers. */
const WRITE_TIMEOUT_MS = 30_000;
/** The number of targets created per batch. */
const TARGETS_PER_BATCH = 100;

/**
 * Turns the documents that `planAdoption` accepted into pillars, each with a first version. Also creates their targets,
 * and the estate if there is none. A document adopted in place keeps its fields and gains the missing ones. To resume
 * an interrupted adoption, plan and confirm again.
 * @throws ColonnadeError `conflict` (the collection differs from the confirmed plan, or a document does not fit) |
 * `unavailable` | `misconfigured`
 */
export async function adoptPillarDocuments(options: ConfirmedAdoptOptions): Promise<AdoptionReport> {
  await using connection = openConnection(options);
  // Only pillar-api knows when it is safe to migrate.
  if (await connection.use(() => hasOlderEstate(connection))) throw notMigratedError();
  const source = openAdoptionSource(connection, options, Date.now());
  const { plan, confirmed } = await connection.use(() => buildAdoptionPlan(connection, source));
  checkPlan(plan, options);
  await connection.use(() => migrate(connection, { allowForeignPillars: source.inPlace }));
  const rows = createRowStore(connection.tables, connection.limit);
  for (const table of ['protections', 'schemas', 'repositories'] as const)
    if (await connection.use(async () => rows.has(table, {})))
      throw new ColonnadeError(
        'conflict',
        `this estate has ${table}, so only pillar-api may write to it; adopt with --from`,
      );
  const queue = createWriteQueue(connection, {
    changeTicksKept: CHANGE_TICKS_KEPT,
    writeTimeoutMs: WRITE_TIMEOUT_MS,
  });
  await using _closed = { [Symbol.asyncDispose]: () => queue.close() };
  await createTargets(queue, plan.missing, source);
  let adopted = 0;
  for await (const chunk of source.read()) adopted += await adoptChunk(queue, source, chunk, confirmed);
  if (confirmed.size > 0) throw collectionChangedError();
  return { adopted, leftOut: plan.misfits.count };
}

function checkPlan(plan: AdoptionPlan, { confirm, leaveOut = false }: ConfirmedAdoptOptions): void {
  if (plan.confirm !== confirm) {
    throw new ColonnadeError(
      'conflict',
      'the collection has changed since the plan was confirmed: plan again',
    );
  }
  if (plan.misfits.count === 0 || (leaveOut && !plan.inPlace)) return;
  // In place, skipped documents would stay in the collection and make their scopes unreadable.
  const advice = plan.inPlace ? 'correct or remove them first' : 'correct them, or leave them out';
  throw new ColonnadeError(
    'conflict',
    `${formatQuantity(plan.misfits.count, 'document does', 'documents do')} not fit: ${advice}`,
  );
}

async function createTargets(
  queue: WriteQueue,
  missing: AdoptionPlan['missing'],
  { by, atMs }: AdoptionSource,
): Promise<void> {
  const expect = 'absent';
  const mutations: Mutation[] = [
    ...missing.collections.map(({ id, owner }): Mutation => {
      return { kind: 'collection.put', expect, record: { id, name: id, parentId: undefined, owner } };
    }),
    ...missing.masters.map((id): Mutation => {
      const record = { id, envs: [], tokenIds: [], onUnknownMinion: 'register' } as const;
      return { kind: 'master.put', expect, record };
    }),
    ...missing.minions.map((key): Mutation => {
      const [master = '', id = ''] = key.split('/');
      return { kind: 'minion.put', expect, record: { master, id, collections: [], registeredBy: by } };
    }),
  ];
  for (let offset = 0; offset < mutations.length; offset += TARGETS_PER_BATCH) {
    const chunk = mutations.slice(offset, offset + TARGETS_PER_BATCH);
    const batch = packBatch({ mutations: chunk, events: [], by, atMs }, packStoredValue);
    await queue.run((group) => applyBatch(createTransaction(group), batch));
  }
}

/**
 * Adopts the confirmed documents in a chunk, and removes their hashes from `confirmed`.
 * @returns the number of documents that became pillars
 */
async function adoptChunk(
  queue: WriteQueue,
  source: AdoptionSource,
  chunk: readonly ForeignDocument[],
  confirmed: Set<string>,
): Promise<number> {
  const unadopted = chunk.filter((document) => !source.isAdopted(document));
  const accepted = unadopted.flatMap((document): AcceptedDocument[] => {
    const result = validateDocument(document, source);
    const isConfirmed = 'record' in result && confirmed.delete(hashRecord(result.record, source.atMs));
    return isConfirmed ? [{ id: document._id, record: result.record }] : [];
  });
  if (source.inPlace && accepted.length < unadopted.length) throw collectionChangedError();
  if (accepted.length > 0) await queue.run((group) => writePillars(group, source, accepted));
  return accepted.length;
}

async function writePillars(
  group: SharedTransaction,
  source: AdoptionSource,
  accepted: readonly AcceptedDocument[],
): Promise<void> {
  assertNoClosedKids(
    accepted.flatMap(({ record }) => getKid(record.value) ?? []),
    group.clock.closedKids,
  );
  const { tables, queryOptions, appended } = group;
  await createTransaction(group).writeTick({ ...source, events: [] }, async ({ tick, markChanged }) => {
    const documents = accepted.map(({ record }) =>
      fromPillar({ ...record, tick }, packStoredValue(record.value)),
    );
    if (source.inPlace) await addMissingFields(group, source, accepted, documents);
    else await tables.pillars.insertMany(documents, queryOptions);
    for (const { _id, ...version } of documents) {
      appended.versions.push({ ...version, op: 'create', purged: false } as PillarVersionDocument);
      markChanged(`scope:${version.pillarenv}`);
    }
  });
}

/** Adds the missing fields to the documents, provided that they have not changed since they were checked. */
async function addMissingFields(
  { tables, queryOptions }: SharedTransaction,
  source: AdoptionSource,
  accepted: readonly AcceptedDocument[],
  documents: readonly PillarDocument[],
): Promise<void> {
  const filter = { _id: { $in: accepted.map(({ id }) => id) } } as object;
  const currentDocuments = await tables.pillars.find(filter, queryOptions).toArray();
  const currentById = new Map(
    currentDocuments.map((document) => [
      formatDocumentId(document._id),
      document as unknown as ForeignDocument,
    ]),
  );
  const updates = accepted.map(({ id, record }, i) => {
    const document = currentById.get(formatDocumentId(id));
    if (document === undefined || source.isAdopted(document)) throw collectionChangedError();
    if (serializeDocument(document, source) !== serializeRecord(record, source.atMs))
      throw collectionChangedError();
    const { _id, ...ourFields } = documents[i] as PillarDocument;
    const missingFields = Object.entries(ourFields).filter(
      ([name]) => (document[name] ?? undefined) === undefined,
    );
    return { updateOne: { filter: { _id: id }, update: { $set: Object.fromEntries(missingFields) } } };
  });
  await tables.pillars.bulkWrite(updates as never, queryOptions);
}

function serializeDocument(document: ForeignDocument, source: AdoptionSource): string {
  const result = validateDocument(document, source);
  return 'record' in result ? serializeRecord(result.record, source.atMs) : '';
}

function collectionChangedError(): ColonnadeError {
  return new ColonnadeError('conflict', 'the collection changed during the adoption: plan and confirm again');
}
