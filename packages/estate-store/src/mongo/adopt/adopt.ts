import { ColonnadeError, quantity } from '@colonnade/contracts';
import { applyBatch, packBatch } from '../../mutations/batch.ts';
import type { Mutation } from '../../mutations/mutations.ts';
import type { PillarRecord } from '../../records/pillars.ts';
import { CHANGE_TICKS_KEPT } from '../../rules/clock.ts';
import { kidOf, refuseClosed } from '../../rules/key-use.ts';
import { openConnection } from '../connection.ts';
import { fromPillar, type PillarDocument, type VersionDocument } from '../documents.ts';
import { createTransaction } from '../make-tick.ts';
import { migrate } from '../migrate.ts';
import { createRows } from '../rows.ts';
import { packStoredValue } from '../stored-value.ts';
import type { Group } from '../transaction.ts';
import { createWriteQueue, type WriteQueue } from '../write-queue.ts';
import { type ForeignDocument, idText } from './fields.ts';
import { judge } from './judge.ts';
import { type AdoptOptions, type AdoptPlace, openPlace } from './place.ts';
import { type AdoptionPlan, makePlan, recordHash, recordText } from './plan.ts';

export type AdoptionReport = { adopted: number; leftOut: number };

export type ConfirmedAdoption = AdoptOptions & {
  /** The `confirm` digest of the plan to carry out. */
  confirm: string;
  /** Skips the documents that do not fit. Only allowed when adopting into another collection. */
  leaveOut?: boolean;
};

type Fitting = { id: unknown; record: PillarRecord };

/** How long an adoption's write waits for other writers. */
const WRITE_TIMEOUT_MS = 30_000;
/** The number of targets created per batch. */
const TARGETS = 100;

/**
 * Turns the documents that `planAdoption` accepted into pillars, each with a first version. Also creates their targets,
 * and the estate if there is none. A document adopted in place keeps its fields and gains the missing ones. To resume
 * an interrupted adoption, plan and confirm again.
 * @throws ColonnadeError `conflict` (the collection differs from the confirmed plan, or a document does not fit) |
 * `unavailable` | `misconfigured`
 */
export async function adopt(options: ConfirmedAdoption): Promise<AdoptionReport> {
  await using connection = openConnection(options);
  const place = openPlace(connection, options, Date.now());
  const { plan, confirmed } = await connection.use(() => makePlan(connection, place));
  checkPlan(plan, options);
  await connection.use(() => migrate(connection, { overForeignPillars: place.inPlace }));
  if (await connection.use(() => createRows(connection.tables, connection.limit).hasReviews()))
    throw new ColonnadeError(
      'conflict',
      'reviews are enabled for this estate, so only pillar-api may write to it; adopt with --from',
    );
  const queue = createWriteQueue(connection, {
    changeTicksKept: CHANGE_TICKS_KEPT,
    writeTimeoutMs: WRITE_TIMEOUT_MS,
  });
  await using _closed = { [Symbol.asyncDispose]: () => queue.close() };
  await makeTargets(queue, plan.missing, place);
  let adopted = 0;
  for await (const chunk of place.read()) adopted += await adoptChunk(queue, place, chunk, confirmed);
  if (confirmed.size > 0) throw changed();
  return { adopted, leftOut: plan.misfits.count };
}

function checkPlan(plan: AdoptionPlan, { confirm, leaveOut = false }: ConfirmedAdoption): void {
  if (plan.confirm !== confirm) {
    throw new ColonnadeError(
      'conflict',
      'the collection has changed since the plan was confirmed: plan again',
    );
  }
  if (plan.misfits.count === 0 || (leaveOut && !plan.inPlace)) return;
  // In place, skipped documents would stay in the collection and make their scopes unreadable.
  const why = plan.inPlace ? 'correct or remove them first' : 'correct them, or leave them out';
  throw new ColonnadeError(
    'conflict',
    `${quantity(plan.misfits.count, 'document does', 'documents do')} not fit: ${why}`,
  );
}

async function makeTargets(
  queue: WriteQueue,
  missing: AdoptionPlan['missing'],
  { by, atMs }: AdoptPlace,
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
  for (let from = 0; from < mutations.length; from += TARGETS) {
    const part = mutations.slice(from, from + TARGETS);
    const batch = packBatch({ mutations: part, events: [], by, atMs }, packStoredValue);
    await queue.run((group) => applyBatch(createTransaction(group), batch));
  }
}

/**
 * Adopts the confirmed documents in a chunk, and removes their hashes from `confirmed`.
 * @returns the number of documents that became pillars
 */
async function adoptChunk(
  queue: WriteQueue,
  place: AdoptPlace,
  chunk: readonly ForeignDocument[],
  confirmed: Set<string>,
): Promise<number> {
  const fresh = chunk.filter((document) => !place.isAdopted(document));
  const chosen = fresh.flatMap((document): Fitting[] => {
    const one = judge(document, place);
    const isMeant = 'record' in one && confirmed.delete(recordHash(one.record, place.atMs));
    return isMeant ? [{ id: document._id, record: one.record }] : [];
  });
  if (place.inPlace && chosen.length < fresh.length) throw changed();
  if (chosen.length > 0) await queue.run((group) => write(group, place, chosen));
  return chosen.length;
}

async function write(group: Group, place: AdoptPlace, chosen: readonly Fitting[]): Promise<void> {
  refuseClosed(
    chosen.flatMap(({ record }) => kidOf(record.value) ?? []),
    group.clock.closedKids,
  );
  const { tables, within, appended } = group;
  await createTransaction(group).makeTick({ ...place, events: [] }, async ({ tick, change }) => {
    const documents = chosen.map(({ record }) =>
      fromPillar({ ...record, tick }, packStoredValue(record.value)),
    );
    if (place.inPlace) await complete(group, place, chosen, documents);
    else await tables.pillars.insertMany(documents, within);
    for (const { _id, ...version } of documents) {
      appended.versions.push({ ...version, op: 'create', purged: false } as VersionDocument);
      change(`scope:${version.pillarenv}`);
    }
  });
}

/** Adds the missing fields to the documents, provided that they have not changed since they were checked. */
async function complete(
  { tables, within }: Group,
  place: AdoptPlace,
  chosen: readonly Fitting[],
  documents: readonly PillarDocument[],
): Promise<void> {
  const wanted = { _id: { $in: chosen.map(({ id }) => id) } } as object;
  const found = await tables.pillars.find(wanted, within).toArray();
  const now = new Map(found.map((one) => [idText(one._id), one as unknown as ForeignDocument]));
  const updates = chosen.map(({ id, record }, i) => {
    const document = now.get(idText(id));
    if (document === undefined || place.isAdopted(document)) throw changed();
    if (recordTextOf(document, place) !== recordText(record, place.atMs)) throw changed();
    const { _id, ...ours } = documents[i] as PillarDocument;
    const lacking = Object.entries(ours).filter(([name]) => (document[name] ?? undefined) === undefined);
    return { updateOne: { filter: { _id: id }, update: { $set: Object.fromEntries(lacking) } } };
  });
  await tables.pillars.bulkWrite(updates as never, within);
}

function recordTextOf(document: ForeignDocument, place: AdoptPlace): string {
  const one = judge(document, place);
  return 'record' in one ? recordText(one.record, place.atMs) : '';
}

function changed(): ColonnadeError {
  return new ColonnadeError('conflict', 'the collection changed during the adoption: plan and confirm again');
}
