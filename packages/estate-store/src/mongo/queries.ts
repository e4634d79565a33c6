// Builds the filters, hints and fields for any table from its description in `records.ts`.
import { type Document, Long } from 'mongodb';
import {
  type FieldKind,
  getKeyFields,
  type RowByTable,
  snakeCase,
  TABLE_FIELDS,
  type Table,
} from '../records/records.ts';
import type { RangeCondition, Where } from '../records/rows.ts';
import { unpackValueText } from '../records/value-text.ts';
import { parseMinionCursor, toMinionKey } from '../rules/page.ts';
import { toNumber, toPillar, toVersion } from './documents.ts';
import { INDEX } from './schema.ts';

export type IndexKeys = Readonly<Record<string, 1>>;

const FIELD_READERS: { readonly [K in FieldKind]?: (raw: never) => unknown } = {
  number: toNumber,
  count: toNumber,
  time: (date: Date) => date.getTime(),
  minions: (keys: readonly string[]) => keys.map(parseMinionCursor),
  json: unpackValueText,
};

const FIELD_WRITERS: { readonly [K in FieldKind]?: (field: never) => unknown } = {
  number: Long.fromNumber,
  time: (ms: number) => new Date(ms),
  list: (items: readonly string[]) => [...items],
  minions: (minions: readonly { master: string; id: string }[]) => minions.map(toMinionKey),
};

/** Whether the table uses its key as `_id`. A `master/id` key is also stored as two separate fields. */
const usesKeyAsId = (table: Table) => !['pillars', 'versions', 'marks', 'outbox'].includes(table);

export function toDocumentFieldName(table: Table, name: string): string {
  if (usesKeyAsId(table) && getKeyFields(table)[0] === name && name !== 'master') return '_id';
  return snakeCase(name).replace(/_ms$/u, '');
}

/** The indexed fields of each table. A query uses the first one that it filters on, or else the key index. */
const INDEXES: { readonly [T in Table]?: Readonly<Record<string, IndexKeys>> } = {
  collections: { parentId: INDEX.collectionParent },
  minions: { collections: INDEX.minionCollections },
  inventories: { accepted: INDEX.inventoryState },
  minion_states: {
    isRejected: INDEX.minionRejected,
    state: INDEX.minionState,
    rekeyedAtMs: INDEX.minionRekeyed,
  },
  secret_uses: { epoch: INDEX.useEpoch, names: INDEX.useNames, uncheckedAtMs: INDEX.useUnchecked },
  tasks: { templateId: INDEX.taskTemplate, state: INDEX.taskState },
  proposals: { state: INDEX.proposalState },
  kept_places: { key: INDEX.keptKey, proposalId: INDEX.keptProposal },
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

export const getPrimaryKeyIndex = (table: Table): IndexKeys =>
  Object.fromEntries(getKeyFields(table).map((name) => [toDocumentFieldName(table, name), 1 as const]));

/** @param isPage whether the query reads a limited number of rows in the order of their keys */
export function chooseIndex(table: Table, where: Where, isPage = false): IndexKeys {
  // With the index on ticks, each page of previous states would read and sort all the rest again.
  if (table === 'former' && isPage) return getPrimaryKeyIndex(table);
  if (where.hasOutline && where.pillarenv) return INDEX.pillarOutlineEnv;
  const match = Object.entries(INDEXES[table] ?? {}).find(([name]) => where[name] !== undefined);
  return match?.[1] ?? getPrimaryKeyIndex(table);
}

export function toRow<T extends Table>(table: T, document: Document): RowByTable[T] {
  if (table === 'pillars') return toPillar(document) as RowByTable[T];
  if (table === 'versions') return toVersion(document as never) as RowByTable[T];
  const row: Record<string, unknown> = {};
  for (const { name, kind, missing } of TABLE_FIELDS[table]) {
    const raw = document[toDocumentFieldName(table, name)] ?? undefined;
    const read = FIELD_READERS[kind];
    if (raw !== undefined) row[name] = read === undefined ? raw : read(raw as never);
    // A missing list is empty.
    else if (missing !== 'left out') row[name] = kind === 'plain' ? [] : undefined;
  }
  return row as RowByTable[T];
}

export function toDocumentFields(
  table: Table,
  row: object,
  shouldInclude: (name: string) => boolean,
): Document {
  const document: Document = {};
  for (const { name, kind, missing } of TABLE_FIELDS[table]) {
    const field = (row as Record<string, unknown>)[name];
    const write = FIELD_WRITERS[kind];
    if (!shouldInclude(name) || (field === undefined && missing === 'left out')) continue;
    document[toDocumentFieldName(table, name)] =
      field === undefined ? null : write === undefined ? field : write(field as never);
  }
  return document;
}

const OPERATORS: { readonly [O in keyof RangeCondition]-?: string } = {
  above: '$gt',
  from: '$gte',
  upTo: '$lte',
  below: '$lt',
  not: '$ne',
  begins: '$regex',
  contains: '',
  like: '$regex',
};

export function buildFilter(table: Table, where: Where): Document {
  const filter: Document = {};
  for (const [name, condition] of Object.entries(where)) {
    if (condition === undefined) continue;
    const field = toDocumentFieldName(table, name);
    const pack = (operand: unknown) => packCondition(table, name, operand);
    if (Array.isArray(condition)) filter[field] = { $in: condition };
    else if (typeof condition !== 'object') filter[field] = pack(condition);
    else {
      const bounds = Object.entries(condition).flatMap(([operator, bound]) => {
        if (bound === undefined || operator === 'contains') return [];
        if (operator === 'like') return [[OPERATORS.like, toCaseInsensitive(escapeRegExp(String(bound)))]];
        const operand = operator === 'begins' ? `^${escapeRegExp(String(bound))}` : pack(bound);
        return [[OPERATORS[operator as keyof RangeCondition], operand]];
      });
      if (bounds.length > 0) filter[field] = Object.fromEntries(bounds);
      // A field takes only one `$regex`.
      if ('begins' in condition && condition.begins !== undefined && condition.like !== undefined)
        filter.$and = bounds.map((bound) => ({ [field]: Object.fromEntries([bound]) }));
    }
  }
  return filter;
}

function packCondition(table: Table, name: string, operand: unknown): unknown {
  const kind = TABLE_FIELDS[table].find((field) => field.name === name)?.kind;
  if (kind === 'number') return Long.fromNumber(operand as number);
  return kind === 'time' ? new Date(operand as number) : operand;
}

const escapeRegExp = (text: string) => text.replace(/[\\^$.*+?()[\]{}|]/gu, '\\$&');
const toCaseInsensitive = (pattern: string) =>
  pattern.replace(/[A-Za-z]/gu, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`);

/** Restricts the filter to keys that sort after `after`. */
export function addCursorFilter(table: Table, filter: Document, after: string): Document {
  if (getKeyFields(table).length === 1) {
    const name = toDocumentFieldName(table, getKeyFields(table)[0] as string);
    return { ...filter, [name]: { $gt: after } };
  }
  const { master, id } = parseMinionCursor(after);
  const range = {
    $gte: master,
    ...(typeof filter.master === 'string' ? { $eq: filter.master } : filter.master),
  };
  return { ...filter, master: range, $or: [{ master: { $gt: master } }, { master, id: { $gt: id } }] };
}
