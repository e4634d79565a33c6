// Builds the SQL for any table from its description in `records.ts`.
import type { SQLInputValue } from 'node:sqlite';
import { toPlain } from '@colonnade/value';
import {
  ALL_TABLES,
  FIELDS,
  type Kind,
  keyFieldsOf,
  ofEach,
  type RowOf,
  type StoredField,
  snakeCase,
  type Table,
} from '../records/records.ts';
import type { Query, Range, Where } from '../records/rows.ts';
import { readText } from '../records/text.ts';
import { readMinionCursor } from '../rules/page.ts';
import { selectAdded, selectValue } from './columns.ts';
import type { Db } from './connection.ts';
import { ADDITIONS } from './schema.ts';

/** The tables whose SQL names differ from those in `records.ts`. */
const SQL_TABLE_NAMES: { readonly [T in Table]?: string } = {
  versions: 'pillar_versions',
  marks: 'pillar_versions',
  answers: 'idempotency',
  fences: 'leases',
};
const toTableName = (table: Table) => SQL_TABLE_NAMES[table] ?? table;
export const columnOf = (name: string) => (name === 'index' ? 'idx' : snakeCase(name));
export const columnsOf = ({ name, kind }: StoredField) =>
  kind === 'value' ? [name, 'key_order'] : [columnOf(name)];
function buildSelectExpression(table: Table, { name, kind }: StoredField): string {
  const [tableName, column] = [toTableName(table), columnOf(name)];
  if (kind === 'value') return selectValue(tableName);
  // The fallback needs the table itself. `assumeAddedColumns` covers the tables that were added too.
  if (tableName in ADDITIONS || !(`${tableName}.${column}` in ADDITIONS)) return column;
  return selectAdded(tableName, column, keyFieldsOf(table).map(columnOf));
}

/** Memberships are stored in their own table, and are selected as ordered JSON lists. */
const selectMemberships = (condition: string) => `(
  SELECT json_group_array(c.collection_id ORDER BY c.position) FROM minion_collections c
  WHERE c.master = minions.master AND c.minion_id = minions.id${condition})`;
const MEMBERSHIPS = new Map([
  ['collections', selectMemberships('')],
  ['byRule', selectMemberships(' AND c.by_rule = 1')],
]);
const isMembership = (table: Table, name: string) => table === 'minions' && MEMBERSHIPS.has(name);

const FIELD_READERS: { readonly [K in Kind]?: (raw: never) => unknown } = {
  flag: (flag: number) => flag === 1,
  list: readText,
  plain: (text: string) => toPlain(readText(text)),
  minions: (text: string) => (readText(text) as string[]).map(readMinionCursor),
  json: readText,
  value: readText,
};

/** The fixed statements for each table. */
export const SQL = ofEach(ALL_TABLES, (table) => {
  const name = toTableName(table);
  const key = keyFieldsOf(table).map(columnOf);
  const keyClause = `WHERE ${key.map((column) => `${column} = ?`).join(' AND ')}`;
  const columns = FIELDS[table].map((field) =>
    isMembership(table, field.name) ? MEMBERSHIPS.get(field.name) : buildSelectExpression(table, field),
  );
  const storedFields = FIELDS[table].filter((field) => !isMembership(table, field.name));
  const names = storedFields.flatMap(columnsOf);
  const insert = `INSERT INTO ${name} (${names}) VALUES (${names.map(() => '?')})`;
  return {
    name,
    isKey: keyClause,
    own: storedFields,
    insert,
    key: key.join(', '),
    last: key.map((column) => `${column} DESC`).join(', '),
    select: `SELECT ${columns} FROM ${name}`,
    get: `SELECT ${columns} FROM ${name} ${keyClause}`,
    tick: `SELECT tick FROM ${name} ${keyClause}`,
    put: `${insert} ON CONFLICT DO UPDATE SET ${names.map((column) => `${column} = excluded.${column}`)}`,
    delete: `DELETE FROM ${name} ${keyClause}`,
  };
});

export function toRow<T extends Table>(table: T, values: readonly unknown[]): RowOf[T] {
  const row: Record<string, unknown> = {};
  const fields = FIELDS[table];
  for (let i = 0; i < fields.length; i++) {
    const { name, kind, missing } = fields[i] as StoredField;
    const column = values[i];
    if (missing === 'left out' && (column === null || (kind === 'list' && column === '[]'))) continue;
    const read = FIELD_READERS[kind];
    row[name] = column === null ? undefined : read === undefined ? column : read(column as never);
  }
  return row as RowOf[T];
}

/**
 * A search string can span several members of a JSON value only if it contains one of these characters. Otherwise, the
 * stored key order does not matter.
 */
const JSON_DELIMITERS = /[,{}]/u;

const OPERATORS: { readonly [O in keyof Range]-?: (column: string, limit: unknown) => string } = {
  above: (column) => `${column} > ?`,
  from: (column) => `${column} >= ?`,
  upTo: (column) => `${column} <= ?`,
  below: (column) => `${column} < ?`,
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
export const AMONG = 'IN (SELECT value FROM json_each(?))';
export const MEMBERS_OF = `master, minion_id FROM minion_collections WHERE collection_id ${AMONG}`;
const IS_MEMBER = `(master, id) IN (SELECT ${MEMBERS_OF})`;
/** Tests one minion's memberships, whereas `IS_MEMBER` first lists all members. */
export const IS_ALSO_MEMBER = `EXISTS (SELECT 1 FROM minion_collections c
  WHERE c.master = minions.master AND c.minion_id = minions.id AND +c.collection_id ${AMONG})`;

/** Builds the conditions of a `WHERE` clause, and appends their parameters to `params`. */
export function conditionsOf(table: Table, where: Where, params: SQLInputValue[]): string[] {
  const conditions: string[] = [];
  const add = (condition: string, param: unknown) => {
    conditions.push(condition);
    params.push(typeof param === 'boolean' ? Number(param) : (param as SQLInputValue));
  };
  for (const [name, expected] of Object.entries(where)) {
    const column = columnOf(name);
    if (expected === undefined) continue;
    if (Array.isArray(expected))
      add(isMembership(table, name) ? IS_MEMBER : `${column} ${AMONG}`, JSON.stringify(expected));
    else if (typeof expected === 'boolean') conditions.push(`${column} = ${Number(expected)}`);
    else if (typeof expected !== 'object') add(`${column} ${EQUALS}`, expected);
    else
      for (const [operator, bound] of Object.entries(expected))
        if (bound !== undefined) add(OPERATORS[operator as keyof Range](column, bound), bound);
  }
  return conditions;
}

export const whereOf = (conditions: readonly string[]) =>
  conditions.length === 0 ? '' : `WHERE ${conditions.join(' AND ')}`;

export function keyParams(table: Table, key: string): string[] {
  if (keyFieldsOf(table).length === 1) return [key];
  const { master, id } = readMinionCursor(key);
  return [master, id];
}

/**
 * SQLite recompiles a statement on every run if its limit, or a flag that selects its index, is a bare parameter. That
 * takes far longer than reading one row, so flags are inlined, and the limit has a unary plus.
 */
export function find<T extends Table>(db: Db, table: T, query: Query): RowOf[T][] {
  const { where = {}, after, order = 'first', limit = -1, skip = 0 } = query;
  const { select, key } = SQL[table];
  const params: SQLInputValue[] = [];
  const conditions = conditionsOf(table, where, params);
  if (after !== undefined) {
    const last = keyParams(table, after);
    conditions.push(`(${key}) > (${last.map(() => '?')})`);
    params.push(...last);
  }
  const orderBy = order === 'first' ? key : SQL[table].last;
  // SQLite would rather scan all outlines than sort those of a few scopes.
  const index = where.hasOutline && where.pillarenv ? 'INDEXED BY outlines_by_env' : '';
  const sql = `${select} ${index} ${whereOf(conditions)} ORDER BY ${orderBy} LIMIT +? OFFSET ?`;
  return db.lists(sql, ...params, limit, skip).map((values) => toRow(table, values));
}
