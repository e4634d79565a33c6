// Builds the filters, hints and fields for any table from its description in `records.ts`.
import { type Document, Long } from 'mongodb';
import { FIELDS, type Kind, keyFieldsOf, type RowOf, snakeCase, type Table } from '../records/records.ts';
import type { Range, Where } from '../records/rows.ts';
import { readText } from '../records/text.ts';
import { minionCursor, readMinionCursor } from '../rules/page.ts';
import { toNumber, toPillar, toVersion } from './documents.ts';
import { INDEX } from './schema.ts';

export type Keys = Readonly<Record<string, 1>>;

const FIELD_READERS: { readonly [K in Kind]?: (raw: never) => unknown } = {
  number: toNumber,
  count: toNumber,
  time: (date: Date) => date.getTime(),
  minions: (keys: readonly string[]) => keys.map(readMinionCursor),
  json: readText,
};

const FIELD_WRITERS: { readonly [K in Kind]?: (field: never) => unknown } = {
  number: Long.fromNumber,
  time: (ms: number) => new Date(ms),
  list: (items: readonly string[]) => [...items],
  minions: (minions: readonly { master: string; id: string }[]) => minions.map(minionCursor),
};

/** Whether the table uses its key as `_id`. A `master/id` key is also stored as two separate fields. */
const usesKeyAsId = (table: Table) => !['pillars', 'versions', 'marks', 'outbox'].includes(table);

export function nameOf(table: Table, name: string): string {
  if (usesKeyAsId(table) && keyFieldsOf(table)[0] === name && name !== 'master') return '_id';
  return snakeCase(name).replace(/_ms$/u, '');
}

/** The indexed fields of each table. A query uses the first one that it filters on, or else the key index. */
const INDEXES: { readonly [T in Table]?: Readonly<Record<string, Keys>> } = {
  collections: { parentId: INDEX.collectionParent },
  minions: { collections: INDEX.minionCollections },
  inventories: { accepted: INDEX.inventoryState },
  minion_states: {
    isRejected: INDEX.minionRejected,
    state: INDEX.minionState,
    rekeyedAtMs: INDEX.minionRekeyed,
  },
  tasks: { templateId: INDEX.taskTemplate, state: INDEX.taskState },
  proposals: { state: INDEX.proposalState },
  pillars: {
    hasOutline: INDEX.pillarOutline,
    pillarenv: INDEX.pillarEnv,
    tgtId: INDEX.pillarKey,
    ofMaster: INDEX.pillarMaster,
    name: INDEX.pillarName,
  },
  former: { tick: INDEX.formerTick },
  versions: { pid: INDEX.version },
};

export const ownIndex = (table: Table): Keys =>
  Object.fromEntries(keyFieldsOf(table).map((name) => [nameOf(table, name), 1 as const]));

export function indexFor(table: Table, where: Where): Keys {
  if (where.hasOutline && where.pillarenv) return INDEX.pillarOutlineEnv;
  const match = Object.entries(INDEXES[table] ?? {}).find(([name]) => where[name] !== undefined);
  return match?.[1] ?? ownIndex(table);
}

export function toRow<T extends Table>(table: T, document: Document): RowOf[T] {
  if (table === 'pillars') return toPillar(document) as RowOf[T];
  if (table === 'versions') return toVersion(document as never) as RowOf[T];
  const row: Record<string, unknown> = {};
  for (const { name, kind, missing } of FIELDS[table]) {
    const raw = document[nameOf(table, name)] ?? undefined;
    const read = FIELD_READERS[kind];
    if (raw !== undefined) row[name] = read === undefined ? raw : read(raw as never);
    // Documents written by earlier releases lack the lists that were added later.
    else if (missing !== 'left out') row[name] = kind === 'plain' ? [] : undefined;
  }
  return row as RowOf[T];
}

export function fieldsOf(table: Table, row: object, shouldInclude: (name: string) => boolean): Document {
  const document: Document = {};
  for (const { name, kind, missing } of FIELDS[table]) {
    const field = (row as Record<string, unknown>)[name];
    const write = FIELD_WRITERS[kind];
    if (!shouldInclude(name) || (field === undefined && missing === 'left out')) continue;
    document[nameOf(table, name)] =
      field === undefined ? null : write === undefined ? field : write(field as never);
  }
  return document;
}

const OPERATORS: { readonly [O in keyof Range]-?: string } = {
  above: '$gt',
  from: '$gte',
  upTo: '$lte',
  below: '$lt',
  begins: '$regex',
  contains: '',
  like: '$regex',
};

export function filterOf(table: Table, where: Where): Document {
  const filter: Document = {};
  for (const [name, condition] of Object.entries(where)) {
    if (condition === undefined) continue;
    const field = nameOf(table, name);
    const pack = (operand: unknown) => packCondition(table, name, operand);
    if (Array.isArray(condition)) filter[field] = { $in: condition };
    else if (typeof condition !== 'object') filter[field] = pack(condition);
    else {
      const bounds = Object.entries(condition).flatMap(([operator, bound]) => {
        if (bound === undefined || operator === 'contains') return [];
        if (operator === 'like') return [[OPERATORS.like, toCaseInsensitive(escapeRegExp(String(bound)))]];
        const operand = operator === 'begins' ? `^${escapeRegExp(String(bound))}` : pack(bound);
        return [[OPERATORS[operator as keyof Range], operand]];
      });
      if (bounds.length > 0) filter[field] = Object.fromEntries(bounds);
    }
  }
  return filter;
}

function packCondition(table: Table, name: string, operand: unknown): unknown {
  const kind = FIELDS[table].find((field) => field.name === name)?.kind;
  if (kind === 'number') return Long.fromNumber(operand as number);
  return kind === 'time' ? new Date(operand as number) : operand;
}

const escapeRegExp = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/gu, '\\$&');
const toCaseInsensitive = (pattern: string) =>
  pattern.replace(/[A-Za-z]/gu, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`);

/** Restricts the filter to keys that sort after `after`. */
export function addAfter(table: Table, filter: Document, after: string): Document {
  if (keyFieldsOf(table).length === 1) {
    const name = nameOf(table, keyFieldsOf(table)[0] as string);
    return { ...filter, [name]: { $gt: after } };
  }
  const { master, id } = readMinionCursor(after);
  const range = { $gte: master, ...(filter.master === undefined ? {} : { $eq: filter.master }) };
  return { ...filter, master: range, $or: [{ master: { $gt: master } }, { master, id: { $gt: id } }] };
}
