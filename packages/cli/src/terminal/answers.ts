import type { ApiClient } from '@colonnade/api-client';
import { LIMITS } from '@colonnade/contracts';
import { orderedText, type Value, type ValueObject } from '@colonnade/value';
import type { OptionSpec } from '../command.ts';
import type { Session } from '../session.ts';
import { escapeLine } from './escape.ts';
import { countOf, queryOf } from './option-values.ts';
import type { Column } from './table.ts';

/** An object of the API's answer. */
export function asObject(value: Value | undefined): ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : {};
}

export function asList(value: Value | undefined): readonly Value[] {
  return Array.isArray(value) ? value : [];
}

/** A field for a person: text as it is, lists of texts with commas, everything else as JSON; `-` for nothing. */
export function textOf(value: Value | undefined): string {
  if (value === undefined || value === null || value === '') return '-';
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return orderedText(value);
  if (value.length === 0) return '-';
  return value.every((one) => typeof one === 'string') ? value.join(', ') : orderedText(value);
}

/** Titles, and below each a field of the API as textOf shows it, a number to the right, or a text made of the row. */
export type Columns = Readonly<Record<string, string | { right: string } | ((row: ValueObject) => string)>>;

/** Columns as a table takes them. */
export function columnsOf(columns: Columns): Column<Value>[] {
  return Object.entries(columns).map(([title, cell]) => {
    if (typeof cell === 'function') return { title, of: (row) => cell(asObject(row)) };
    if (typeof cell === 'string') return { title, of: (row) => textOf(asObject(row)[cell]) };
    return { title, of: (row) => textOf(asObject(row)[cell.right]), align: 'right' };
  });
}

/** The value of a pillar: JSON, so that `"1"` is not `1`. */
export function valueText({ value, is_secret }: ValueObject): string {
  return is_secret === true ? textOf(value) : orderedText(value ?? null);
}

export function secretText({ is_secret }: ValueObject): string {
  return is_secret === true ? 'yes' : 'no';
}

export const PILLAR_COLUMNS: Columns = {
  PID: 'pid',
  TARGET: targetText,
  NAME: 'name',
  SECRET: secretText,
  VALUE: valueText,
  BY: 'updated_by',
  CHANGED: 'updated_at',
};

export function targetText({ tgt_type, tgt_id, pillarenv }: ValueObject): string {
  if (tgt_type === 'root') return (pillarenv ?? 'base') === 'base' ? 'root' : `env:${textOf(pillarenv)}`;
  // A minion's environment names its master, which its id alone does not.
  return tgt_type === 'minion' ? textOf(pillarenv) : `${textOf(tgt_type)}:${textOf(tgt_id)}`;
}

/** The result of a command: the API's JSON, or names and values in the order given. */
export async function show(
  { out, json }: Session,
  value: Value | undefined,
  fields: (found: ValueObject) => readonly (readonly [string, string])[],
): Promise<void> {
  if (json) return await out.json(value ?? null);
  await out.fields(fields(asObject(value)));
}

/** The result of a command: the API's JSON, or lines made of it. */
export async function showLines(
  { out, json }: Session,
  value: Value | undefined,
  lines: (found: ValueObject) => readonly string[],
): Promise<void> {
  if (json) return await out.json(value ?? null);
  for (const line of lines(asObject(value))) await out.line(escapeLine(line));
}

/** Every field of an answer, sorted by name: scripts rely on this order. */
export function allFields(found: ValueObject): (readonly [string, string])[] {
  return Object.keys(found)
    .sort()
    .map((name) => [name, textOf(found[name])] as const);
}

export function pillarFields(found: ValueObject): (readonly [string, string])[] {
  const names = ['pid', 'name', 'tgt_type', 'tgt_id', 'pillarenv', 'is_secret'];
  const later = ['created_by', 'created_at', 'updated_by', 'updated_at', 'clock', 'etag'];
  const row = (name: string) => [name, textOf(found[name])] as const;
  return [...names.map(row), ['value', valueText(found)], ...later.map(row)];
}

export const LIMIT_OPTION = {
  limit: { value: 'N', help: 'maximum number of rows (default: all)' },
} satisfies Record<string, OptionSpec>;

export type PageRequest = { limit: number; cursor: string | undefined };

/** Every item of a list, however many pages it takes. @throws ColonnadeError of the API */
export async function readAll(
  api: ApiClient,
  path: string,
  filters: Readonly<Record<string, string | undefined>>,
): Promise<ValueObject[]> {
  const all: ValueObject[] = [];
  let cursor: string | undefined;
  do {
    const { value } = await api.call('GET', path + queryOf({ ...filters, limit: LIMITS.pageRows, cursor }));
    const { items, next_cursor } = asObject(value);
    all.push(...asList(items).map(asObject));
    cursor = typeof next_cursor === 'string' ? next_cursor : undefined;
  } while (cursor !== undefined);
  return all;
}

/** Prints a list page by page, so that a long one needs no memory. */
export async function showPages(
  { out, json, signal }: Session,
  limit: string | undefined,
  columns: Columns,
  read: (page: PageRequest) => Promise<Value | undefined>,
): Promise<void> {
  let left = limit === undefined ? Number.POSITIVE_INFINITY : countOf('limit', limit);
  const table = out.table(columnsOf(columns));
  let cursor: string | undefined;
  let printed = 0;
  if (json) await out.write('{"items":[');
  do {
    signal.throwIfAborted();
    const page = asObject(await read({ limit: Math.min(left, LIMITS.pageRows), cursor }));
    const items = asList(page.items).slice(0, left);
    if (json)
      await out.write(`${printed > 0 && items.length > 0 ? ',' : ''}${items.map(orderedText).join(',')}`);
    // The first rows decide the widths, so an empty page waits unless it is the last.
    else if (items.length > 0 || typeof page.next_cursor !== 'string') await table.add(items);
    printed += items.length;
    left -= items.length;
    cursor = typeof page.next_cursor === 'string' ? page.next_cursor : undefined;
  } while (cursor !== undefined && left > 0);
  if (json) await out.write(`],"next_cursor":${cursor === undefined ? 'null' : orderedText(cursor)}}\n`);
  else if (cursor !== undefined) out.note(`there are more: raise --limit ${printed}`);
}

/** A list that the API gives for a GET. */
export function showList(
  session: Session,
  path: string,
  options: { limit: string | undefined } & Record<string, string | undefined>,
  columns: Columns,
): Promise<void> {
  const { limit, ...filters } = options;
  return showPages(session, limit, columns, async (page) => {
    return (await session.api().call('GET', path + queryOf({ ...filters, ...page }))).value;
  });
}
