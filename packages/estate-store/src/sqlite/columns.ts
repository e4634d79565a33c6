import type { SQLInputValue } from 'node:sqlite';
import { canonicalText, fromPlain } from '@colonnade/value';
import type { Kind } from '../records/records.ts';
import { minionCursor } from '../rules/page.ts';

const WRITE: { readonly [K in Kind]?: (field: never) => SQLInputValue } = {
  flag: (flag: boolean) => (flag ? 1 : 0),
  list: (items: readonly string[]) => canonicalText([...items]),
  plain: (items: object) => canonicalText(fromPlain(items)),
  minions: (minions: readonly { master: string; id: string }[]) => canonicalText(minions.map(minionCursor)),
};

/** A field as the values of its columns. */
export function toColumns(kind: Kind, field: unknown): SQLInputValue[] {
  if (kind === 'value') return valueColumns(field as string);
  if (field === undefined) return [null];
  const write = WRITE[kind];
  return [write === undefined ? (field as SQLInputValue) : write(field as never)];
}

/** A secret's `$order` has the column `key_order`, because earlier programs accept nothing beside `$enc`. */
const ORDER = ',"$order":';

/** The columns `value` and `key_order` for the text of a value. */
export function valueColumns(text: string): [value: string, keyOrder: string | null] {
  const at = text.startsWith('{"$enc":') ? text.lastIndexOf(ORDER) : -1;
  return at === -1 ? [text, null] : [`${text.slice(0, at)}}`, JSON.parse(text.slice(at + ORDER.length, -1))];
}

/**
 * The expression that joins both columns again. A reader may open a file to which no writer has added the column yet.
 * The name `key_order` then means the NULL of the enclosing query.
 */
export function selectValue(table: string): string {
  const joined = `SELECT json_set(o.value, '$."$order"', key_order) FROM main.${table} o
    WHERE o.pid = ${table}.pid AND o.tick = ${table}.tick AND key_order IS NOT NULL`;
  return `coalesce(iif(is_secret, (SELECT (${joined}) FROM (SELECT NULL AS key_order)), NULL), value)`;
}

/** A column of a record, which may be missing in the same way. */
export function selectAdded(table: string, column: string): string {
  return `(SELECT (SELECT ${column} FROM main.${table} o WHERE o.id = ${table}.id) FROM (SELECT NULL AS ${column}))`;
}
