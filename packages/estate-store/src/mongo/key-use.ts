import { splitKeyOrder } from '@colonnade/contracts';
import type { Collection, Document } from 'mongodb';
import { Long } from 'mongodb';
import {
  type KeyRotationWrites,
  type RewrapProgress,
  SEALED_PAGE_BYTES,
  type SealedRow,
} from '../port-keys.ts';
import { packValueAsText } from '../records/value-text.ts';
import { keyInUseError } from '../rules/key-use.ts';
import { formatSealedValuesCursor, parseSealedValuesCursor } from '../rules/sealed-cursor.ts';
import type { ClockDocument, RewrapProgressDocument, Tables } from './connection.ts';
import { toPillar } from './documents.ts';
import { backfillKids, INDEX, NO_KID } from './schema.ts';
import { packStoredValue } from './stored-value.ts';
import { flushBufferedInserts, type SharedTransaction } from './transaction.ts';

type QueryOptions = object;

const COUNT_STEP = 20_000;

/** Fills in the key ID of secrets that another program stored without one. */
export async function backfillAllKids(tables: Tables, queryOptions: QueryOptions): Promise<void> {
  for (const table of [tables.pillars, tables.versions])
    await backfillKids(table as unknown as Collection<Document>, queryOptions);
}

/** @param step the maximum number of index entries per query, so that no query times out in a large estate */
export async function countKeyUse(
  tables: Tables,
  queryOptions: QueryOptions,
  step = COUNT_STEP,
): Promise<ReadonlyMap<string, number>> {
  await backfillAllKids(tables, queryOptions);
  const counts = new Map<string, number>();
  const add = (kid: string, count: number) => {
    if (count > 0) counts.set(kid, (counts.get(kid) ?? 0) + count);
  };
  for (const table of [tables.pillars, tables.versions] as unknown as Collection<Document>[]) {
    for (const kid of await table.distinct('kid', { is_secret: true, kid: { $gt: NO_KID } }, queryOptions))
      add(kid, await countSealed(table, queryOptions, kid, step));
  }
  const pipeline = [{ $match: { kid: { $gt: NO_KID } } }, { $group: { _id: '$kid', n: { $sum: 1 } } }];
  for await (const { _id, n } of tables.imports.aggregate(pipeline, {
    ...queryOptions,
    hint: INDEX.importKid,
  }))
    add(String(_id), Number(n));
  return counts;
}

async function countSealed(
  table: Collection<Document>,
  queryOptions: QueryOptions,
  kid: string,
  step: number,
) {
  const options = { ...queryOptions, hint: INDEX.sealed };
  const lastOfStep = {
    ...options,
    sort: INDEX.sealed,
    skip: step - 1,
    projection: { _id: 0, pid: 1, tick: 1 },
  };
  const count = async (filter: object) =>
    Number(await table.countDocuments({ is_secret: true, kid, ...filter }, options));
  let total = 0;
  for (let pid = { $gt: '' }; ;) {
    const last = await table.findOne({ is_secret: true, kid, pid }, lastOfStep);
    // Another program's pillars have no pid until they are adopted.
    if (last === null) return total + (await count({ pid })) + (await count({ pid: null }));
    total += step + (await count({ pid: last.pid, tick: { $gt: last.tick } }));
    pid = { $gt: last.pid };
  }
}

export async function listSealed(
  tables: Tables,
  queryOptions: QueryOptions,
  kid: string,
  { after, limit }: { after: string | undefined; limit: number },
): Promise<{ rows: SealedRow[]; next: string | undefined }> {
  const { table, pid, tick } = parseSealedValuesCursor(after);
  const collection = tables[table] as unknown as Collection<Document>;
  // The range lets the index seek to the position, and the `$or` makes the condition exact.
  const filter = {
    is_secret: true,
    kid,
    pid: { $gte: pid },
    $or: [{ pid: { $gt: pid } }, { pid, tick: { $gt: Long.fromNumber(tick) } }],
  };
  const sort = { pid: 1, tick: 1 } as const;
  const cursor = collection.find(filter, { ...queryOptions, hint: INDEX.sealed, sort, limit, batchSize: 50 });
  const rows: SealedRow[] = [];
  let last: { pid: string; tick: number } | undefined;
  let bytes = 0;
  for await (const document of cursor) {
    const { pid: rowPid, tgtType, tgtId, pillarenv, name, value, tick: rowTick } = toPillar(document);
    bytes += packValueAsText(value).length;
    if (rows.length > 0 && bytes > SEALED_PAGE_BYTES)
      return { rows, next: formatSealedValuesCursor(table, last) };
    rows.push({ pid: rowPid, tgtType, tgtId, pillarenv, name, value: splitKeyOrder(value).value });
    last = { pid: rowPid, tick: rowTick };
  }
  return { rows, next: formatSealedValuesCursor(table, rows.length < limit ? undefined : last) };
}

/**
 * Replaces encrypted values in the documents that still have the old value. Each table is updated with one statement,
 * which reports only a document count, so the matching swaps are looked up first.
 */
export async function swapSealed(
  group: SharedTransaction,
  swaps: Parameters<KeyRotationWrites['swapSealed']>[0],
): Promise<number> {
  if (swaps.length === 0) return 0;
  // An earlier write of the same transaction may have appended a version with one of the values.
  await flushBufferedInserts(group);
  const { tables, queryOptions } = group;
  const before = swaps.map(({ pid, from }) => {
    const { value = null, value_json = null }: Document = packStoredValue(from);
    return [pid, value, value_json];
  });
  // Inside an array expression, a missing field evaluates to null.
  const swapIndex = { $indexOfArray: [{ $literal: before }, ['$pid', '$value', '$value_json']] };
  const pid = { $in: swaps.map((swap) => swap.pid) };
  const filter = { pid, is_secret: true, $expr: { $gte: [swapIndex, 0] } };
  const after = { $arrayElemAt: [{ $literal: swaps.map(({ to }) => packStoredValue(to)) }, swapIndex] };
  const matchedSwaps = new Set<number>();
  for (const [table, hint] of [
    [tables.pillars, INDEX.pillarPid],
    [tables.versions, INDEX.version],
  ] as const) {
    const collection = table as unknown as Collection<Document>;
    const options = { ...queryOptions, hint };
    if (matchedSwaps.size < swaps.length) {
      for await (const document of collection.find(filter, { ...options, projection: { swapIndex } }))
        matchedSwaps.add(Number(document.swapIndex));
    }
    await collection.updateMany(filter, [{ $replaceWith: { $mergeObjects: ['$$ROOT', after] } }], options);
  }
  return matchedSwaps.size;
}

/** Like every write, this runs in a transaction that updates the clock, so it cannot race with another write. */
export async function closeKids(group: SharedTransaction, kids: readonly string[]): Promise<void> {
  await flushBufferedInserts(group);
  const { tables, queryOptions, clock } = group;
  for (const kid of kids.filter((candidate) => !clock.closedKids.includes(candidate))) {
    const sealedFilter = { is_secret: true, kid };
    const document =
      (await tables.pillars.findOne(sealedFilter, { ...queryOptions, hint: INDEX.sealed })) ??
      (await tables.versions.findOne(sealedFilter, { ...queryOptions, hint: INDEX.sealed })) ??
      (await tables.imports.findOne({ kid }, { ...queryOptions, hint: INDEX.importKid }));
    if (document !== null) throw keyInUseError(kid);
  }
  await tables.meta.updateOne({ _id: 'clock' }, { $set: { closed_kids: [...kids] } }, queryOptions);
  group.clock = { ...clock, closedKids: kids };
}

export async function readClosedKids(tables: Tables, queryOptions: QueryOptions): Promise<readonly string[]> {
  const clock = (await tables.meta.findOne({ _id: 'clock' }, queryOptions)) as ClockDocument | null;
  return clock?.closed_kids ?? [];
}

export async function readRewrap(
  tables: Tables,
  queryOptions: QueryOptions,
): Promise<RewrapProgress | undefined> {
  const document = (await tables.meta.findOne(
    { _id: 'rewrap' },
    queryOptions,
  )) as RewrapProgressDocument | null;
  return document === null ? undefined : { finishedAtMs: undefined, ...JSON.parse(document.progress) };
}

export async function writeRewrap(
  tables: Tables,
  queryOptions: QueryOptions,
  progress: RewrapProgress,
): Promise<void> {
  const change = { $set: { progress: JSON.stringify(progress) } };
  await tables.meta.updateOne({ _id: 'rewrap' }, change, { ...queryOptions, upsert: true, hint: INDEX.id });
}
