import { CLOCK_JUMP_LIMITS } from '@colonnade/contracts/basics';
import { stringifyCanonical } from '@colonnade/value';
import { type ClientSession, type Collection, type Document, Long, ObjectId } from 'mongodb';
import type { ChangeKey } from '../records/bookkeeping.ts';
import type { PillarRecord } from '../records/pillars.ts';
import { getRowKey, type RowByTable, type Table } from '../records/records.ts';
import type { RowQuery, RowStore } from '../records/rows.ts';
import type {
  ClockDocument,
  Connection,
  HistoryFloorDocument,
  MetadataDocument,
  Tables,
} from './connection.ts';
import { fromPillar, toNumber, toPillar } from './documents.ts';
import { createVersionQueries } from './history-rows.ts';
import {
  addCursorFilter,
  buildFilter,
  chooseIndex,
  getPrimaryKeyIndex,
  type IndexKeys,
  toDocumentFieldName,
  toDocumentFields,
  toRow,
} from './queries.ts';
import { INDEX } from './schema.ts';
import type { StoredValue } from './stored-value.ts';

/** A batch is decoded without a break, and by default it can hold 16 MiB. */
const BATCH_ROWS = 1000;

/** Builds the document for a complete row whose values are already in stored form. */
export function toDocument(table: Table, row: object): Document {
  if (table === 'pillars')
    return fromPillar(row as RowByTable['pillars'], (row as { value: StoredValue }).value);
  if (table === 'versions') {
    const { op, purged, ...pillar } = row as RowByTable['versions'];
    return { ...toDocument('pillars', pillar), op, purged };
  }
  const id = table === 'outbox' ? { _id: new ObjectId() } : { _id: getRowKey(table, row) };
  return { ...id, ...toDocumentFields(table, row, () => true) };
}

/**
 * Returns the collection that holds a table. `marks` is a partial view of the versions, and `fences` is a partial view
 * of the leases.
 */
export function getMongoCollection(tables: Tables, table: Table): Collection<Document> {
  const name = table === 'marks' ? 'versions' : table === 'fences' ? 'leases' : table;
  return tables[name] as unknown as Collection<Document>;
}

/**
 * Reads a whole table page by page, ordered by its key or another index.
 * @throws ColonnadeError `unavailable`, also when the transaction's snapshot is too old
 */
export async function* readPages<T extends Table>(
  { tables, use }: Pick<Connection, 'tables' | 'use'>,
  table: T,
  {
    filter = {},
    key = getPrimaryKeyIndex(table),
    ...options
  }: { filter?: Document; key?: IndexKeys; batchSize: number; session?: ClientSession },
): AsyncGenerator<RowByTable[T][]> {
  const cursor = getMongoCollection(tables, table).find(filter, { ...options, hint: key, sort: key });
  try {
    while (await use(() => cursor.hasNext()))
      yield await use(async () => cursor.readBufferedDocuments().map((document) => toRow(table, document)));
  } finally {
    await cursor.close().catch(() => undefined);
  }
}

/** @param queryOptions the session and time limit for every operation */
export function createRowStore(tables: Tables, queryOptions: object) {
  const getCollection = (table: Table) => getMongoCollection(tables, table);
  const batchedOptions = { ...queryOptions, batchSize: BATCH_ROWS };
  const keyFilter = (table: Table, key: string): Document => ({ [table === 'pillars' ? 'pid' : '_id']: key });
  return {
    async get<T extends Table>(table: T, key: string): Promise<RowByTable[T] | undefined> {
      const document = await getCollection(table).findOne(keyFilter(table, key), queryOptions);
      return document === null ? undefined : toRow(table, document);
    },
    async getAll<T extends Table>(table: T, keys: readonly string[]) {
      const filter = { _id: { $in: [...keys] } } as Document;
      const documents =
        keys.length === 0 ? [] : await getCollection(table).find(filter, batchedOptions).toArray();
      const rowsByKey = new Map(documents.map((document) => [String(document._id), toRow(table, document)]));
      return new Map(keys.map((key) => [key, rowsByKey.get(key)] as const));
    },
    async filterExistingKeys(table, keys) {
      const filter = { _id: { $in: [...keys] } } as Document;
      const options = { ...queryOptions, projection: { _id: 1 } };
      const documents = keys.length === 0 ? [] : await getCollection(table).find(filter, options).toArray();
      return new Set(documents.map(({ _id }) => String(_id)));
    },
    async getTick(table, key) {
      const document = await getCollection(table).findOne(keyFilter(table, key), {
        ...queryOptions,
        projection: { tick: 1 },
      });
      return document === null ? undefined : { tick: toNumber(document.tick) };
    },
    async find<T extends Table>(table: T, query: RowQuery = {}): Promise<RowByTable[T][]> {
      const { where = {}, after, order = 'first', limit = 0, skip = 0 } = query;
      const filter = buildFilter(table, where);
      const pageFilter = after === undefined ? filter : addCursorFilter(table, filter, after);
      const sort = Object.keys(getPrimaryKeyIndex(table)).map(
        (name) => [name, order === 'first' ? 1 : -1] as const,
      );
      const hint = chooseIndex(table, where, limit > 0);
      const options = {
        ...batchedOptions,
        sort: new Map(sort),
        limit,
        skip,
        // Without a filter, the sort order selects the index, and MongoDB would log a warning for each hint.
        ...(Object.keys(pageFilter).length === 0 ? {} : { hint }),
        // Few indexes order these tables by key, and a page may exceed MongoDB 5.0's limit for sorting in memory.
        ...(table === 'pillars' || table === 'former' ? { allowDiskUse: true } : {}),
        ...(table === 'marks' ? { projection: { value: 0, value_json: 0 } } : {}),
      };
      const cursor = getCollection(table).find(pageFilter, options);
      return await cursor.map((document) => toRow(table, document)).toArray();
    },
    async has(table, where) {
      const options = { ...queryOptions, hint: chooseIndex(table, where), projection: { _id: 1 } };
      return (await getCollection(table).findOne(buildFilter(table, where), options)) !== null;
    },
    async hasMinion({ masters, inEach }) {
      const wheres = [{ master: masters }, ...inEach.map((collections) => ({ collections }))];
      const options = {
        ...queryOptions,
        hint: chooseIndex('minions', wheres.at(-1) ?? {}),
        projection: { _id: 1 },
      };
      const filters = wheres.map((where) => buildFilter('minions', where)).reverse();
      return (await getCollection('minions').findOne({ $and: filters }, options)) !== null;
    },
    async findMinionKeys({ collections, limit = 0 }) {
      // Without a filter, MongoDB would log a warning for each hint, so a sort order selects the index.
      const index = collections === undefined ? { sort: INDEX.minion } : { hint: INDEX.minionCollections };
      const options = { ...queryOptions, ...index, projection: { _id: 1 }, limit };
      const documents = await getCollection('minions')
        .find(buildFilter('minions', { collections }), options)
        .toArray();
      return documents.map(({ _id }) => String(_id));
    },
    async findSecretUseKeys(query) {
      const options = { ...queryOptions, hint: chooseIndex('secret_uses', query), projection: { _id: 1 } };
      const documents = await getCollection('secret_uses')
        .find(buildFilter('secret_uses', query), options)
        .toArray();
      return documents.map(({ _id }) => String(_id));
    },
    async count(table, where, max) {
      const options = {
        ...queryOptions,
        hint: chooseIndex(table, where),
        ...(max !== undefined && { limit: max }),
      };
      return Number(await getCollection(table).countDocuments(buildFilter(table, where), options));
    },
    async put(table, record) {
      const document = toDocument(table, record);
      await getCollection(table).replaceOne({ _id: document._id }, document, {
        ...queryOptions,
        upsert: true,
      });
    },
    async putAll(table, records) {
      const writes = records.map((record) => {
        const replacement = toDocument(table, record);
        return { replaceOne: { filter: { _id: replacement._id }, replacement, upsert: true } };
      });
      if (writes.length > 0) await getCollection(table).bulkWrite(writes, queryOptions);
    },
    async set(table, key, change, where = {}) {
      const set = toDocumentFields(table, change, (name) => name in change);
      const removedFields = Object.keys(change).filter((name) => !(toDocumentFieldName(table, name) in set));
      const unset = Object.fromEntries(
        removedFields.map((name) => [toDocumentFieldName(table, name), true as const]),
      );
      const update = { $set: set, ...(removedFields.length === 0 ? {} : { $unset: unset }) };
      const filter = { ...keyFilter(table, key), ...buildFilter(table, where) };
      await getCollection(table).updateOne(filter, update, { ...queryOptions, hint: INDEX.id });
    },
    async delete(table, key) {
      await getCollection(table).deleteOne(keyFilter(table, key), queryOptions);
    },
    async remove(table, where) {
      const options = { ...queryOptions, hint: chooseIndex(table, where) };
      return Number((await getCollection(table).deleteMany(buildFilter(table, where), options)).deletedCount);
    },
    async readScopes(pillarenvs) {
      const byScope = new Map(pillarenvs.map((scope): [string, PillarRecord[]] => [scope, []]));
      if (pillarenvs.length === 0) return byScope;
      const options = { ...batchedOptions, sort: { pillarenv: 1, name: 1, pid: 1 } } as const;
      const cursor = tables.pillars.find({ pillarenv: { $in: [...pillarenvs] } }, options);
      for (const pillar of await cursor.map(toPillar).toArray()) byScope.get(pillar.pillarenv)?.push(pillar);
      return byScope;
    },
    async readChanges(since, max) {
      const documents = await tables.changes
        .find({ tick: { $gt: Long.fromNumber(since) } }, queryOptions)
        .toArray();
      const keys = new Set(documents.flatMap((change) => change.keys));
      return keys.size > max ? undefined : ([...keys] as ChangeKey[]);
    },
    async readLastChanges(upTo, limit) {
      const changes: { tick: number; key: ChangeKey }[] = [];
      const newestFirst = { ...queryOptions, sort: { tick: -1 }, batchSize: limit } as const;
      for await (const { tick, keys } of tables.changes.find(
        { tick: { $lte: Long.fromNumber(upTo) } },
        newestFirst,
      )) {
        for (const key of keys) changes.push({ tick: toNumber(tick), key: key as ChangeKey });
        if (changes.length >= limit) break;
      }
      const clock = (await tables.meta.findOne({ _id: 'clock' }, queryOptions)) as ClockDocument | null;
      return { changes, floor: clock === null ? upTo : toNumber(clock.changes_floor) };
    },
    async readMetadata(name) {
      return (await tables.meta.findOne<MetadataDocument>({ _id: name }, queryOptions))?.value;
    },
    async writeMetadata(name, value) {
      const change = value === undefined ? ({ $unset: { value: true } } as const) : { $set: { value } };
      await tables.meta.updateOne({ _id: name }, change, { ...queryOptions, upsert: true, hint: INDEX.id });
    },
    async readHistoryFloor() {
      const document = (await tables.meta.findOne(
        { _id: 'history' },
        queryOptions,
      )) as HistoryFloorDocument | null;
      if (document === null) return { tick: 0, atMs: 0 };
      return { tick: toNumber(document.floor), atMs: document.floor_at.getTime() };
    },
    async raiseHistoryFloor({ tick, atMs }) {
      const floor = { $max: { floor: Long.fromNumber(tick), floor_at: new Date(atMs) } };
      await tables.meta.updateOne({ _id: 'history' }, floor, {
        ...queryOptions,
        upsert: true,
        hint: INDEX.id,
      });
    },
    async recordTokenUse(id, atMs) {
      // A time far ahead came from a wrong date, and is replaced.
      const newer = { $gte: new Date(atMs), $lte: new Date(atMs + CLOCK_JUMP_LIMITS.jumpMs) };
      const change = { $set: { last_used_at: new Date(atMs) } };
      await tables.tokens.updateOne({ _id: id, last_used_at: { $not: newer } }, change, {
        ...queryOptions,
        hint: INDEX.id,
      });
    },
    /**
     * Filters by value in this process, because the server does not have the canonical text. The server applies all
     * other filters.
     */
    async search(where, { after, limit, scanLimit }) {
      const orderedOptions = { ...queryOptions, hint: INDEX.pillarPid, sort: INDEX.pillarPid } as const;
      const sliceEndOptions = { ...orderedOptions, skip: scanLimit - 1, limit: 1, projection: { pid: 1 } };
      const [sliceEnd] = await tables.pillars.find({ pid: { $gt: after } }, sliceEndOptions).toArray();
      const pid = { $gt: after, ...(sliceEnd && { $lte: sliceEnd.pid }) };
      const documents = await tables.pillars
        .find({ ...buildFilter('pillars', where), pid }, orderedOptions)
        .toArray();
      const { contains } = where.value as { contains?: string };
      const rows = documents
        .map(toPillar)
        .filter(({ value }) => contains === undefined || stringifyCanonical(value).includes(contains));
      return { rows: rows.slice(0, limit), last: sliceEnd?.pid };
    },
    ...createVersionQueries(tables, queryOptions),
  } satisfies RowStore;
}
