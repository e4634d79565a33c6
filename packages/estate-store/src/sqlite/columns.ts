import type { SQLInputValue } from 'node:sqlite';
import { fromPlain, stringifyCanonical } from '@colonnade/value';
import type { FieldKind } from '../records/records.ts';
import { toMinionKey } from '../rules/page.ts';

const FIELD_WRITERS: { readonly [K in FieldKind]?: (field: never) => SQLInputValue } = {
  flag: (flag: boolean) => (flag ? 1 : 0),
  list: (items: readonly string[]) => stringifyCanonical([...items]),
  plain: (items: object) => stringifyCanonical(fromPlain(items)),
  minions: (minions: readonly { master: string; id: string }[]) =>
    stringifyCanonical(minions.map(toMinionKey)),
};

/** Converts a field to its column values. */
export function toColumns(kind: FieldKind, field: unknown): SQLInputValue[] {
  if (kind === 'value') return toValueColumns(field as string);
  if (field === undefined) return [null];
  const write = FIELD_WRITERS[kind];
  return [write === undefined ? (field as SQLInputValue) : write(field as never)];
}

/** A secret's `$order` is stored in the `key_order` column. */
const ORDER_MARKER = ',"$order":';

/** Splits a serialized value into the `value` and `key_order` columns. */
export function toValueColumns(text: string): [value: string, keyOrder: string | null] {
  const index = text.startsWith('{"$enc":') ? text.lastIndexOf(ORDER_MARKER) : -1;
  return index === -1
    ? [text, null]
    : [`${text.slice(0, index)}}`, JSON.parse(text.slice(index + ORDER_MARKER.length, -1))];
}

/** The SQL expression that rejoins the two columns. */
export const VALUE_SELECT_SQL = `iif(is_secret AND key_order IS NOT NULL, json_set(value, '$."$order"', key_order), value)`;
