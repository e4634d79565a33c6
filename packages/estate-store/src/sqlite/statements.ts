// Builds the SQL for any table from its description in `records.ts`.
import type { SQLInputValue } from 'node:sqlite';
import { toPlain } from '@colonnade/value';
import {
  ALL_TABLES,
  type FieldDefinition,
  type FieldKind,
  getKeyFields,
  objectFromKeys,
  type RowByTable,
  snakeCase,
  TABLE_FIELDS,
  type Table,
} from '../records/records.ts';
import type { RangeCondition, RowQuery, Where } from '../records/rows.ts';
import { unpackValueText } from '../records/value-text.ts';
import { parseMinionCursor } from '../rules/page.ts';
import { VALUE_SELECT_SQL } from './columns.ts';
import type { Db } from './connection.ts';

/** The tables whose SQL names differ from those in `records.ts`. */
const SQL_TABLE_NAMES: { readonly [T in Table]?: string } = {
  versions: 'pillar_versions',
  marks: 'pillar_versions',
  answers: 'idempotency',
  fences: 'leases',
};
const toTableName = (table: Table) => SQL_TABLE_NAMES[table] ?? table;
export const toColumnName = (name: string) => (name === 'index' ? 'idx' : snakeCase(name));
export const listColumnNames = ({ name, kind }: FieldDefinition) =>
  kind === 'value' ? [name, 'key_order'] : [toColumnName(name)];
const buildSelectExpression = ({ name, kind }: FieldDefinition) =>
  kind === 'value' ? VALUE_SELECT_SQL : toColumnName(name);

/** Memberships are stored in their own table, and are selected as ordered JSON lists. */
const selectMemberships = (condition: string) => `(
  SELECT json_group_array(c.collection_id ORDER BY c.position) FROM minion_collections c
  WHERE c.master = minions.master AND c.minion_id = minions.id${condition})`;
const MEMBERSHIPS = new Map([
  ['collections', selectMemberships('')],
  ['byRule', selectMemberships(' AND c.by_rule = 1')],
]);
const isMembership = (table: Table, name: string) => table === 'minions' && MEMBERSHIPS.has(name);

const FIELD_READERS: { readonly [K in FieldKind]?: (raw: never) => unknown } = {
  flag: (flag: number) => flag === 1,
  list: unpackValueText,
  plain: (text: string) => toPlain(unpackValueText(text)),
  minions: (text: string) => (unpackValueText(text) as string[]).map(parseMinionCursor),
  json: unpackValueText,
  value: unpackValueText,
};

/** The fixed statements for each table. */
export const TABLE_SQL = objectFromKeys(ALL_TABLES, (table) => {
  const name = toTableName(table);
  const key = getKeyFields(table).map(toColumnName);
  const keyClause = `WHERE ${key.map((column) => `${column} = ?`).join(' AND ')}`;
  const columns = TABLE_FIELDS[table].map((field) =>
    isMembership(table, field.name) ? MEMBERSHIPS.get(field.name) : buildSelectExpression(field),
  );
  const storedFields = TABLE_FIELDS[table].filter((field) => !isMembership(table, field.name));
  const names = storedFields.flatMap(listColumnNames);
  const insert = `INSERT INTO ${name} (${names}) VALUES (${names.map(() => '?')})`;
  return {
    name,
    keyClause,
    storedFields,
    insert,
    key: key.join(', '),
    descendingKey: key.map((column) => `${column} DESC`).join(', '),
    select: `SELECT ${columns} FROM ${name}`,
    get: `SELECT ${columns} FROM ${name} ${keyClause}`,
    tick: `SELECT tick FROM ${name} ${keyClause}`,
    put: `${insert} ON CONFLICT DO UPDATE SET ${names.map((column) => `${column} = excluded.${column}`)}`,
    delete: `DELETE FROM ${name} ${keyClause}`,
  };
});

export function toRow<T extends Table>(table: T, values: readonly unknown[]): RowByTable[T] {
  const row: Record<string, unknown> = {};
  const fields = TABLE_FIELDS[table];
  for (let i = 0; i < fields.length; i++) {
    const { name, kind, missing } = fields[i] as FieldDefinition;
    const column = values[i];
    if (missing === 'left out' && (column === null || (kind === 'list' && column === '[]'))) continue;
    const read = FIELD_READERS[kind];
    row[name] = column === null ? undefined : read === undefined ? column : read(column as never);
  }
  return row as RowByTable[T];
}

/**
 * A search string can span several members of a JSON value only if it contains one of these characters. Otherwise, the
 * stored key order does not matter.
 */
const JSON_DELIMITERS = /[,{}]/u;

const OPERATORS: { readonly [O in keyof RangeCondition]-?: (column: string, bound: unknown) => string } = {
  above: (column) => `${column} > ?`,
  from: (column) => `${column} >= ?`,
  upTo: (column) => `${column} <= ?`,
  below: (column) => `${column} < ?`,
  not: (column) => `${column} <> ?`,
  // SQLite uses the index `pillars_with_slash` only if the query repeats its condition literally.
  begins: (column, prefix) =>
    `instr(${column}, ?) = 1${String(prefix).includes('/') ? ` AND instr(${column}, '/') > 0` : ''}`,
  like: (column) => `instr(lower(${column}), lower(?)) > 0`,
  contains: (column, substring) =>
    `instr(${JSON_DELIMITERS.test(String(substring)) ? `sorted_text(${column})` : column}, ?) > 0`,
};
/**
 * With a bare `= ?` before `ORDER BY`, SQLite recompiles the statement on every run. The unary plus prevents that
 * without changing the value.
 */
export const EQUALS = '= +?';
export const IN_JSON_LIST = 'IN (SELECT value FROM json_each(?))';
export const COLLECTION_MEMBERS = `master, minion_id FROM minion_collections WHERE collection_id ${IN_JSON_LIST}`;
const IS_MEMBER = `(master, id) IN (SELECT ${COLLECTION_MEMBERS})`;
const MEMBER_KEYS = `SELECT master, minion_id AS id FROM minion_collections WHERE collection_id`;
/** Tests one minion's memberships, whereas `IS_MEMBER` first lists all members. */
export const MINION_IN_COLLECTIONS_SQL = `EXISTS (SELECT 1 FROM minion_collections c
  WHERE c.master = minions.master AND c.minion_id = minions.id AND +c.collection_id ${IN_JSON_LIST})`;

/** Builds the conditions of a `WHERE` clause, and appends their parameters to `params`. */
export function buildConditions(table: Table, where: Where, params: SQLInputValue[]): string[] {
  const conditions: string[] = [];
  const add = (condition: string, param: unknown) => {
    conditions.push(condition);
    params.push(typeof param === 'boolean' ? Number(param) : (param as SQLInputValue));
  };
  for (const [name, expected] of Object.entries(where)) {
    const column = toColumnName(name);
    if (expected === undefined) continue;
    if (Array.isArray(expected))
      add(isMembership(table, name) ? IS_MEMBER : `${column} ${IN_JSON_LIST}`, JSON.stringify(expected));
    else if (typeof expected === 'boolean') conditions.push(`${column} = ${Number(expected)}`);
    else if (typeof expected !== 'object') add(`${column} ${EQUALS}`, expected);
    else
      for (const [operator, bound] of Object.entries(expected))
        if (bound !== undefined) add(OPERATORS[operator as keyof RangeCondition](column, bound), bound);
  }
  return conditions;
}

export const buildWhereClause = (conditions: readonly string[]) =>
  conditions.length === 0 ? '' : `WHERE ${conditions.join(' AND ')}`;

export function toKeyParams(table: Table, key: string): string[] {
  if (getKeyFields(table).length === 1) return [key];
  const { master, id } = parseMinionCursor(key);
  return [master, id];
}

/**
 * SQLite recompiles a statement on every run if its limit, or a flag that selects its index, is a bare parameter. That
 * takes far longer than reading one row, so flags are inlined, and the limit has a unary plus.
 */
export function findRows<T extends Table>(db: Db, table: T, query: RowQuery): RowByTable[T][] {
  const { where = {}, after, order = 'first', limit = -1, skip = 0 } = query;
  const { select, key } = TABLE_SQL[table];
  const members = table === 'minions' ? selectMemberKeys(where) : undefined;
  const params: SQLInputValue[] = members === undefined ? [] : [members.param];
  const remaining = members === undefined ? where : { ...where, collections: undefined };
  const conditions = buildConditions(table, remaining, params);
  if (after !== undefined) {
    const last = toKeyParams(table, after);
    conditions.push(`(${key}) > (${last.map(() => '?')})`);
    params.push(...last);
  }
  const orderBy = order === 'first' ? key : TABLE_SQL[table].descendingKey;
  const index = table === 'pillars' ? choosePillarIndex(where) : '';
  const page = `${buildWhereClause(conditions)} ORDER BY ${orderBy} LIMIT +? OFFSET ?`;
  const sql =
    members === undefined
      ? `${select} ${index} ${page}`
      : `${select} WHERE (${key}) IN (SELECT DISTINCT ${key} FROM (${members.sql}) ${page}) ORDER BY ${orderBy}`;
  return db.allAsArrays(sql, ...params, limit, skip).map((values) => toRow(table, values));
}

/** Returns an `INDEXED BY` clause where SQLite's own choice is poor. */
function choosePillarIndex({ tgtType, ...rest }: Where): string {
  // It would rather scan all outlines than sort those of a few scopes.
  if (rest.hasOutline && rest.pillarenv) return 'INDEXED BY outlines_by_env';
  // It would find nearly all pillars by their type, and sort them again for each page. This index is the primary key.
  const includesMinions = Array.isArray(tgtType) && tgtType.includes('minion');
  const isNarrowed = Object.values(rest).some((condition) => condition !== undefined);
  return includesMinions && !isNarrowed ? 'INDEXED BY sqlite_autoindex_pillars_1' : '';
}

/**
 * Selects the keys of the collections' members, unless the filter tests more than keys. The collections' index can then
 * supply a page, whereas `IS_MEMBER` lists all members again for each page.
 */
function selectMemberKeys({ collections, ...rest }: Where): { sql: string; param: string } | undefined {
  const testsOnlyKeys = Object.keys(rest).every((name) => name === 'master' || name === 'id');
  if (!testsOnlyKeys || !Array.isArray(collections)) return undefined;
  // One collection's members need no sorting.
  return collections.length === 1
    ? { sql: `${MEMBER_KEYS} ${EQUALS}`, param: collections[0] }
    : { sql: `${MEMBER_KEYS} ${IN_JSON_LIST}`, param: JSON.stringify(collections) };
}
