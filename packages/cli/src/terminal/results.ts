import type { ListResponseItem, OperationRequest, OperationResponse } from '@colonnade/api-client';
import { LIMITS, type OperationName, parseEnv } from '@colonnade/contracts';
import { stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { canYieldSecret, formatOutline } from '@colonnade/value/outline';
import type { OptionSpec } from '../command.ts';
import type { Session } from '../session.ts';
import { escapeLine } from './escape.ts';
import { parseIntegerOption } from './option-values.ts';
import {
  describeRecord,
  formatSettingAsText,
  printRecordDescription,
  type RecordDescription,
} from './record-description.ts';
import type { Column } from './table.ts';
import { printWriteSummary } from './write-summary.ts';

export type Pillar = OperationResponse<'GET /pillars/:pid'>;
/** One line of a result: a name and its formatted value. */
export type OutputField = readonly [name: string, text: string];

/**
 * Formats a field for display: strings as they are, string lists joined with commas, empty values as `-`, and anything
 * else as JSON.
 */
export function formatValue(value: Value | undefined): string {
  if (value === undefined || value === null || value === '') return '-';
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return stringifyOrdered(value);
  if (value.length === 0) return '-';
  return value.every((element) => typeof element === 'string') ? value.join(', ') : stringifyOrdered(value);
}

type Cell<Row> = (row: Row) => string;

/**
 * Maps each column title to a row field, a right-aligned field, a function of the row, or separate functions for
 * terminals, CSV and pipes.
 */
export type Columns<Row> = Readonly<
  Record<
    string,
    keyof Row | { right: keyof Row } | Cell<Row> | { format: Cell<Row>; csv: Cell<Row>; piped?: Cell<Row> }
  >
>;

function toTableColumns<Row>(columns: Columns<Row>): Column<Row>[] {
  return Object.entries(columns).map(([title, cell]) => {
    if (typeof cell === 'function') return { title, format: cell };
    if (typeof cell === 'object' && 'csv' in cell) return { title, ...cell };
    if (typeof cell === 'object')
      return { title, format: (row) => formatValue(row[cell.right] as Value), align: 'right' };
    const formatExact = (row: Row) => formatValue(row[cell] as Value);
    return {
      title,
      format: (row) => formatSettingAsText(row[cell] as Value),
      piped: formatExact,
      csv: formatExact,
    };
  });
}

export function showTable<Row>(
  { out }: Session,
  rows: readonly Row[],
  columns: Columns<NoInfer<Row>>,
): Promise<void> {
  return out.table(toTableColumns(columns)).add(rows, { isComplete: true });
}

/** For commands that end with their own summary, so that a person needs no other sign of an empty table. */
export const showTableIfAny: typeof showTable = async (session, rows, columns) => {
  if (rows.length > 0 || !session.isHumanReadable) await showTable(session, rows, columns);
};

/**
 * Whether a pillar or version is encrypted as a whole, including its keys. A pillar with an outline always has `hidden`
 * set.
 */
export function isWholeSecret({ is_secret, hidden }: Pick<Pillar, 'is_secret' | 'hidden'>): boolean {
  return is_secret && hidden === undefined;
}

/** Formats a pillar's value as JSON, so that `"1"` and `1` look different. Outlines are shown with their tags. */
export function formatPillarValue({
  value,
  is_secret,
  outline,
  hidden,
}: Partial<Pick<Pillar, 'value' | 'is_secret' | 'outline' | 'hidden'>>): string {
  if (outline !== undefined) return `${hidden ? '(hidden) ' : ''}${formatOutline(outline)}`;
  return is_secret === true ? formatValue(value) : stringifyOrdered(value ?? null);
}

function formatSecrecy({ is_secret, outline }: Pick<Pillar, 'is_secret' | 'outline'>): string {
  if (outline === undefined) return is_secret ? 'yes' : 'no';
  return canYieldSecret(outline) ? 'fields' : 'no';
}

export const SECRECY_COLUMN = {
  format: formatSecrecy,
  csv: (pillar: Pick<Pillar, 'is_secret' | 'outline'>) =>
    pillar.outline === undefined ? formatSecrecy(pillar) : 'outline',
};

/** Scripts look for `root` in this column, so only a terminal shows `base`. */
export const TARGET_COLUMN = {
  format: formatShortTarget,
  piped: formatScriptTarget,
  csv: formatScriptTarget,
};

/** Outlines are masked in CSV, because importing the file would store their tags as strings. */
export const PILLAR_COLUMNS: Columns<Pillar> = {
  PID: 'pid',
  TARGET: TARGET_COLUMN,
  NAME: 'name',
  SECRET: SECRECY_COLUMN,
  VALUE: {
    format: formatPillarValue,
    csv: ({ value, is_secret }) => formatPillarValue({ value, is_secret }),
  },
  BY: 'updated_by',
  CHANGED: 'updated_at',
};

export type PillarTargetFields = Pick<Pillar, 'tgt_type' | 'tgt_id' | 'pillarenv'>;

function formatShortTarget(location: PillarTargetFields): string {
  const env = location.tgt_type === 'minion' ? parseEnv(location.pillarenv) : undefined;
  return env?.kind === 'minion' ? `${env.master}/${env.minionId}` : formatTarget(location);
}

function formatScriptTarget(location: PillarTargetFields): string {
  const text = formatTarget(location);
  return text === 'base' ? 'root' : text;
}

export function formatTarget({ tgt_type, tgt_id, pillarenv }: PillarTargetFields): string {
  if (tgt_type === 'root') return pillarenv === 'base' ? 'base' : `env:${pillarenv}`;
  // A minion's environment includes its master, which the ID alone does not.
  return tgt_type === 'minion' ? pillarenv : `${tgt_type}:${tgt_id}`;
}

export type ResultDescriber<Result> = (
  result: Result,
  session: Session,
) => RecordDescription | Promise<RecordDescription>;

/**
 * Prints a command's result as the API's JSON, as a sentence about a write, or as names and values in this order.
 * @param describe replaces `fields` for a person
 */
export async function showResult<Result extends ValueObject>(
  session: Session,
  value: Result,
  fields: (result: Result) => readonly OutputField[],
  describe: ResultDescriber<Result> | undefined = fields === getAllFields ? describeRecord : undefined,
): Promise<void> {
  const { out, json, isHumanReadable } = session;
  if (await printWriteSummary(session, value)) return;
  if (isHumanReadable && describe !== undefined)
    return await printRecordDescription(out, await describe(value, session));
  await (json ? out.json(value) : out.fields(fields(value), { wraps: true }));
}

/** Prints a response, and sends its warnings to standard error. */
export async function showResultWithWarnings(session: Session, response: ValueObject): Promise<void> {
  await showResult(session, response, printWarnings(session, response));
}

/** Sends a response's warnings to standard error. @returns a function that lists its other fields */
export function printWarnings({ out }: Session, { warnings, ...rest }: ValueObject): () => OutputField[] {
  if (Array.isArray(warnings)) for (const warning of warnings) out.note(`warning: ${formatValue(warning)}`);
  return () => getAllFields(rest);
}

/** Prints a command's result, either as the API's JSON or as lines of text. */
export async function showLines<Result extends ValueObject>(
  { out, json }: Session,
  value: Result,
  lines: (result: Result) => readonly string[],
): Promise<void> {
  if (json) return await out.json(value);
  for (const line of lines(value)) await out.line(escapeLine(line));
}

/** Returns every field of a response, sorted by name. Scripts rely on this order. */
export function getAllFields(response: ValueObject): OutputField[] {
  return Object.keys(response)
    .sort()
    .map((name) => [name, formatValue(response[name])] as const);
}

export function getPillarFields(pillar: Pillar): OutputField[] {
  const names = ['pid', 'name', 'tgt_type', 'tgt_id', 'pillarenv', 'is_secret'] as const;
  const trailingNames = ['created_by', 'created_at', 'updated_by', 'updated_at', 'clock', 'etag'] as const;
  const toField = (name: keyof Pillar) => [name, formatValue(pillar[name])] as const;
  return [...names.map(toField), ['value', formatPillarValue(pillar)], ...trailingNames.map(toField)];
}

export const LIMIT_OPTION = {
  limit: { value: 'N', help: 'maximum number of rows (default: all)' },
} satisfies Record<string, OptionSpec>;

export type CursorPageRequest = { limit: number; cursor: string | undefined };
type Page<Row> = { items: readonly Row[]; next_cursor?: string | null };

/**
 * Prints a list page by page, so that a long list isn't held in memory.
 * @param order sorts the table, which then has to wait for the last page. JSON keeps the API's order.
 */
export async function showPages<Row extends ValueObject>(
  session: Session,
  limit: string | undefined,
  read: (page: CursorPageRequest) => Promise<Page<Row>>,
  columns: Columns<NoInfer<Row>>,
  order?: (a: Row, b: Row) => number,
): Promise<void> {
  const { out, json, signal } = session;
  const bufferedRows: Row[] = [];
  let remaining = limit === undefined ? Number.POSITIVE_INFINITY : parseIntegerOption('limit', limit);
  const table = out.table(toTableColumns(columns));
  let cursor: string | undefined;
  let printedCount = 0;
  if (json) await out.write('{"items":[');
  do {
    signal.throwIfAborted();
    const page = await read({ limit: Math.min(remaining, LIMITS.pageRows), cursor });
    const items = page.items.slice(0, remaining);
    const isLast = typeof page.next_cursor !== 'string' || items.length === remaining;
    if (json)
      await out.write(
        `${printedCount > 0 && items.length > 0 ? ',' : ''}${items.map(stringifyOrdered).join(',')}`,
      );
    else if (order !== undefined) bufferedRows.push(...items);
    // The first rows determine the column widths, so skip an empty page unless it is the last.
    else if (items.length > 0 || isLast) await table.add(items, { isComplete: isLast && printedCount === 0 });
    printedCount += items.length;
    remaining -= items.length;
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined && remaining > 0);
  if (!json && order !== undefined) await table.add(bufferedRows.sort(order), { isComplete: true });
  if (json) await out.write(`],"next_cursor":${cursor === undefined ? 'null' : stringifyOrdered(cursor)}}\n`);
  else if (cursor !== undefined) out.note(`showing the first ${printedCount}; a higher --limit shows more`);
  if (session.isHumanReadable) warnIfFiltered(session);
}

export function warnIfFiltered({ out, lists }: Session): void {
  if (lists.mayBeFiltered) out.note('warning: your scoped role may hide other results');
  lists.mayBeFiltered = false;
}

/** Prints a list whose query takes `limit` and `cursor`. */
export function fetchAndShowList<Name extends OperationName>(
  session: Session,
  name: Name,
  { limit, ...request }: OperationRequest<Name> & { limit?: string | undefined },
  columns: Columns<ListResponseItem<Name>>,
): Promise<void> {
  const read = async (page: CursorPageRequest) => {
    const query = { ...(request.query as object), limit: String(page.limit), cursor: page.cursor };
    return (await session
      .api()
      .call(name, { ...request, query } as OperationRequest<Name>)) as Page<ValueObject>;
  };
  return showPages(session, limit, read, columns as Columns<ValueObject>);
}
