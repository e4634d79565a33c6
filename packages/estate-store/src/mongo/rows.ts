import { DATE_LIMITS } from '@colonnade/contracts/basics';
import { canonicalText } from '@colonnade/value';
import { type ClientSession, type Collection, type Document, Long, ObjectId } from 'mongodb';
import type { PillarRecord } from '../records/pillars.ts';
import { keyOf, type RowOf, type Table } from '../records/records.ts';
import type { Query, Rows } from '../records/rows.ts';
import type { ChangeKey } from '../records/traces.ts';
import { REVIEW_STEP } from '../rules/schema-number.ts';
import type { ClockDocument, Connection, HistoryDocument, Tables } from './connection.ts';
import { fromPillar, toNumber, toPillar } from './documents.ts';
import { createHistoryRows } from './history-rows.ts';
import { addAfter, fieldsOf, filterOf, indexFor, type Keys, nameOf, ownIndex, toRow } from './queries.ts';
import { INDEX, SCHEMA_VERSION } from './schema.ts';
import type { StoredValue } from './stored-value.ts';

/** Builds the document for a complete row whose values are already in stored form. */
export function toDocument(table: Table, row: object): Document {
  if (table === 'pillars') return fromPillar(row as RowOf['pillars'], (row as { value: StoredValue }).value);
  if (table === 'versions') {
    const { op, purged, ...pillar } = row as RowOf['versions'];
    return { ...toDocument('pillars', pillar), op, purged };
  }
  const id = table === 'outbox' ? { _id: new ObjectId() } : { _id: keyOf(table, row) };
  return { ...id, ...fieldsOf(table, row, () => true) };
}

/**
 * Returns the collection that holds a table. `marks` is a partial view of the versions, and `fences` is a partial view
 * of the leases.
 */
export function collectionOf(tables: Tables, table: Table): Collection<Document> {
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
    key = ownIndex(table),
    ...options
  }: { filter?: Document; key?: Keys; batchSize: number; session?: ClientSession },
): AsyncGenerator<RowOf[T][]> {
  const cursor = collectionOf(tables, table).find(filter, { ...options, hint: key, sort: key });
  try {
    while (await use(() => cursor.hasNext()))
      yield await use(async () => cursor.readBufferedDocuments().map((found) => toRow(table, found)));
  } finally {
    await cursor.close().catch(() => undefined);
  }
}

/** @param within the session and time limit for every operation */
export function createRows(tables: Tables, within: object) {
  const of = (table: Table) => collectionOf(tables, table);
  const byKey = (table: Table, key: string): Document => ({ [table === 'pillars' ? 'pid' : '_id']: key });
  return {
    async get<T extends Table>(table: T, key: string): Promise<RowOf[T] | undefined> {
      const found = await of(table).findOne(byKey(table, key), within);
      return found === null ? undefined : toRow(table, found);
    },
    async getAll<T extends Table>(table: T, keys: readonly string[]) {
      const wanted = { _id: { $in: [...keys] } } as Document;
      const found = keys.length === 0 ? [] : await of(table).find(wanted, within).toArray();
      const known = new Map(found.map((document) => [String(document._id), toRow(table, document)]));
      return new Map(keys.map((key) => [key, known.get(key)] as const));
    },
    async keepKnown(table, keys) {
      const wanted = { _id: { $in: [...keys] } } as Document;
      const options = { ...within, projection: { _id: 1 } };
      const found = keys.length === 0 ? [] : await of(table).find(wanted, options).toArray();
      return new Set(found.map(({ _id }) => String(_id)));
    },
    async getTick(table, key) {
      const found = await of(table).findOne(byKey(table, key), { ...within, projection: { tick: 1 } });
      return found === null ? undefined : { tick: toNumber(found.tick) };
    },
    async find<T extends Table>(table: T, query: Query = {}): Promise<RowOf[T][]> {
      const { where = {}, after, order = 'first', limit = 0, skip = 0 } = query;
      const filter = filterOf(table, where);
      const wanted = after === undefined ? filter : addAfter(table, filter, after);
      const sort = Object.keys(ownIndex(table)).map((name) => [name, order === 'first' ? 1 : -1] as const);
      const options = {
        ...within,
        sort: new Map(sort),
        limit,
        skip,
        // Without a filter, the sort order selects the index, and MongoDB would log a warning for each hint.
        ...(Object.keys(wanted).length === 0 ? {} : { hint: indexFor(table, where) }),
        // Few indexes order these tables by key, and a page may exceed MongoDB 5.0's limit for sorting in memory.
        ...(table === 'pillars' || table === 'former' ? { allowDiskUse: true } : {}),
        ...(table === 'marks' ? { projection: { value: 0, value_json: 0 } } : {}),
      };
      return (await of(table).find(wanted, options).toArray()).map((document) => toRow(table, document));
    },
    async has(table, where) {
      const options = { ...within, hint: indexFor(table, where), projection: { _id: 1 } };
      return (await of(table).findOne(filterOf(table, where), options)) !== null;
    },
    async hasMinion({ masters, inEach }) {
      const wheres = [{ master: masters }, ...inEach.map((collections) => ({ collections }))];
      const options = { ...within, hint: indexFor('minions', wheres.at(-1) ?? {}), projection: { _id: 1 } };
      const all = wheres.map((where) => filterOf('minions', where)).reverse();
      return (await of('minions').findOne({ $and: all }, options)) !== null;
    },
    async findMinionKeys({ collections, limit = 0 }) {
      // Without a filter, MongoDB would log a warning for each hint, so a sort order selects the index.
      const index = collections === undefined ? { sort: INDEX.minion } : { hint: INDEX.minionCollections };
      const options = { ...within, ...index, projection: { _id: 1 }, limit };
      const found = await of('minions').find(filterOf('minions', { collections }), options).toArray();
      return found.map(({ _id }) => String(_id));
    },
    async count(table, where, max) {
      const options = { ...within, hint: indexFor(table, where), ...(max !== undefined && { limit: max }) };
      return Number(await of(table).countDocuments(filterOf(table, where), options));
    },
    async put(table, record) {
      const document = toDocument(table, record);
      await of(table).replaceOne({ _id: document._id }, document, { ...within, upsert: true });
    },
    async putAll(table, records) {
      const writes = records.map((record) => {
        const replacement = toDocument(table, record);
        return { replaceOne: { filter: { _id: replacement._id }, replacement, upsert: true } };
      });
      if (writes.length > 0) await of(table).bulkWrite(writes, within);
    },
    async set(table, key, change, where = {}) {
      const set = fieldsOf(table, change, (name) => name in change);
      const gone = Object.keys(change).filter((name) => !(nameOf(table, name) in set));
      const unset = Object.fromEntries(gone.map((name) => [nameOf(table, name), true as const]));
      const update = { $set: set, ...(gone.length === 0 ? {} : { $unset: unset }) };
      const filter = { ...byKey(table, key), ...filterOf(table, where) };
      await of(table).updateOne(filter, update, { ...within, hint: INDEX.id });
    },
    async delete(table, key) {
      await of(table).deleteOne(byKey(table, key), within);
    },
    async remove(table, where) {
      const options = { ...within, hint: indexFor(table, where) };
      return Number((await of(table).deleteMany(filterOf(table, where), options)).deletedCount);
    },
    async readScopes(pillarenvs) {
      const byScope = new Map(pillarenvs.map((scope): [string, PillarRecord[]] => [scope, []]));
      if (pillarenvs.length === 0) return byScope;
      const options = { ...within, sort: { pillarenv: 1, name: 1, pid: 1 } } as const;
      const found = await tables.pillars.find({ pillarenv: { $in: [...pillarenvs] } }, options).toArray();
      for (const document of found) byScope.get(document.pillarenv)?.push(toPillar(document));
      return byScope;
    },
    async readChanges(since, max) {
      const found = await tables.changes.find({ tick: { $gt: Long.fromNumber(since) } }, within).toArray();
      const keys = new Set(found.flatMap((change) => change.keys));
      return keys.size > max ? undefined : ([...keys] as ChangeKey[]);
    },
    async readLastChanges(upTo, limit) {
      const changes: { tick: number; key: ChangeKey }[] = [];
      const newest = { ...within, sort: { tick: -1 }, batchSize: limit } as const;
      for await (const { tick, keys } of tables.changes.find(
        { tick: { $lte: Long.fromNumber(upTo) } },
        newest,
      )) {
        for (const key of keys) changes.push({ tick: toNumber(tick), key: key as ChangeKey });
        if (changes.length >= limit) break;
      }
      const clock = (await tables.meta.findOne({ _id: 'clock' }, within)) as ClockDocument | null;
      return { changes, floor: clock === null ? upTo : toNumber(clock.changes_floor) };
    },
    async hasReviews() {
      const raised = { _id: 'clock', schema_version: { $gte: SCHEMA_VERSION + REVIEW_STEP } } as const;
      return (await tables.meta.findOne(raised, within)) !== null;
    },
    async switchReviews(isOn) {
      const step = { $inc: { schema_version: isOn ? REVIEW_STEP : -REVIEW_STEP } };
      await tables.meta.updateOne({ _id: 'clock' }, step, within);
    },
    async readHistoryFloor() {
      const found = (await tables.meta.findOne({ _id: 'history' }, within)) as HistoryDocument | null;
      if (found === null) return { tick: 0, atMs: 0 };
      return { tick: toNumber(found.floor), atMs: found.floor_at.getTime() };
    },
    async raiseHistoryFloor({ tick, atMs }) {
      const floor = { $max: { floor: Long.fromNumber(tick), floor_at: new Date(atMs) } };
      await tables.meta.updateOne({ _id: 'history' }, floor, { ...within, upsert: true, hint: INDEX.id });
    },
    async noteTokenUse(id, atMs) {
      // A time far ahead came from a wrong date, and is replaced.
      const newer = { $gte: new Date(atMs), $lte: new Date(atMs + DATE_LIMITS.jumpMs) };
      const change = { $set: { last_used_at: new Date(atMs) } };
      await tables.tokens.updateOne({ _id: id, last_used_at: { $not: newer } }, change, {
        ...within,
        hint: INDEX.id,
      });
    },
    /**
     * Filters by value in this process, because the server does not have the canonical text. The server applies all
     * other filters.
     */
    async search(where, { after, limit, among }) {
      const inOrder = { ...within, hint: INDEX.pillarPid, sort: INDEX.pillarPid } as const;
      const ends = { ...inOrder, skip: among - 1, limit: 1, projection: { pid: 1 } };
      const [end] = await tables.pillars.find({ pid: { $gt: after } }, ends).toArray();
      const pid = { $gt: after, ...(end && { $lte: end.pid }) };
      const found = await tables.pillars.find({ ...filterOf('pillars', where), pid }, inOrder).toArray();
      const { contains } = where.value as { contains?: string };
      const rows = found
        .map(toPillar)
        .filter(({ value }) => contains === undefined || canonicalText(value).includes(contains));
      return { rows: rows.slice(0, limit), last: end?.pid };
    },
    ...createHistoryRows(tables, within),
  } satisfies Rows;
}
