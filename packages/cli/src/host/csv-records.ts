import { ColonnadeError, SECRET_MASK } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import {
  asJson,
  describeNormalizedScalar,
  findMarkerTags,
  isClearlyNotJson,
  parseUserInput,
  type Value,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import { omitUndefined } from '../terminal/option-values.ts';
import { readCsvTable } from './csv-table.ts';

type Cells = Readonly<Record<string, string | undefined>>;
type LineFinding = { line: number; reason: string };
type Warn = (reason: string) => void;
/** A type of table. `toRecord` returns undefined to skip a row. */
type TableKind = {
  requiredColumns: readonly string[];
  optionalColumns: readonly string[];
  toRecord(cells: Cells, warn: Warn): ValueObject | undefined;
};

/** The columns match the output of `pillar list`, `minion list` and `collection list`. */
const TABLE_KINDS: readonly TableKind[] = [
  {
    requiredColumns: ['target', 'name', 'value'],
    optionalColumns: ['secret', 'type'],
    toRecord: toPillarRecord,
  },
  {
    requiredColumns: ['master', 'id'],
    optionalColumns: ['collections'],
    toRecord: ({ master, id, collections }) =>
      omitUndefined({
        kind: 'minion',
        master,
        id,
        collections: collections
          ?.split(/[,;\n]/u)
          .map((collection) => collection.trim())
          .filter(Boolean),
      }),
  },
  {
    requiredColumns: ['id', 'name', 'parent'],
    optionalColumns: ['owner'],
    toRecord: ({ id, name, parent, owner }) =>
      omitUndefined({
        kind: 'collection',
        id,
        name,
        parent_id: parent === '' ? null : parent,
        owner: owner || undefined,
      }),
  },
];
/** Read-only columns from the list commands, and columns for the user's own notes. */
const IGNORED_COLUMNS = [
  'pid',
  'pillarenv',
  'by',
  'changed',
  'registered_by',
  'by_rule',
  'comment',
  'note',
  'notes',
  'remarks',
  'description',
];

/**
 * Converts a table of pillars, minions or collections into import records.
 * @throws ColonnadeError `value_invalid` for an invalid header
 */
export function parseCsvRecords(text: string) {
  const findTableKind = (titles: readonly string[]) =>
    TABLE_KINDS.find(({ requiredColumns }) => requiredColumns.every((column) => titles.includes(column)));
  const table = readCsvTable(text, (titles) => findTableKind(titles) !== undefined);
  const kind = findTableKind(table?.header.cells ?? []);
  if (table === undefined || kind === undefined)
    throw invalidValueError(
      'the CSV has no header row with target, name, value (pillars), or master, id (minions), or id, name, parent (collections)',
    );
  const titles = table.header.cells;
  checkTitles(titles, [...kind.requiredColumns, ...kind.optionalColumns]);
  const records: { line: number; record: ValueObject }[] = [];
  const problems: LineFinding[] = [];
  const notes: LineFinding[] = table.rowsAboveHeader.map(({ line }) => ({
    line,
    reason: 'skipped: it is above the header',
  }));
  for (const { line, cells, rawCells } of table.rows) {
    try {
      const row = mapCellsByTitle(titles, cells);
      const record = kind.toRecord(row, (reason) => notes.push({ line, reason: `warning: ${reason}` }));
      if (titles.includes('value') && row.name !== (cells[titles.indexOf('name')] ?? ''))
        notes.push({ line, reason: 'warning: spaces around the name were removed' });
      if (record?.is_secret === true && row.value !== (rawCells[titles.indexOf('value')] ?? ''))
        notes.push({ line, reason: APOSTROPHE_WARNING });
      if (looksLikeDate(row)) notes.push({ line, reason: DATE_WARNING });
      if (record === undefined) notes.push({ line, reason: describeSkipReason(row) });
      else records.push({ line, record });
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      problems.push({ line, reason: error.message });
    }
  }
  return { records, problems, notes };
}

function describeSkipReason({ secret }: Cells): string {
  return secret === 'outline'
    ? 'skipped: a table cannot hold a value with markers; "colonnade export" writes it as YAML or JSON'
    : 'skipped: the secret is masked';
}

const APOSTROPHE_WARNING =
  'warning: a leading apostrophe was removed from the secret as a formula guard; if it is part of the secret, double it';
const DATE_WARNING =
  'warning: the value may be a date that the spreadsheet saved as a number; write it as 2026-12-24, or put "json" in a "type" column';

/** Spreadsheets store dates as days since 1900, so numbers from 30000 to 59999 could be dates from 1982 to 2064. */
function looksLikeDate({ name = '', value = '', type }: Cells): boolean {
  const isQuantity = /(?:port|[ug]id|size|bytes|count|timeout|seconds|_m?s)$|^max|max$/iu.test(name);
  return !type && !isQuantity && /^[345]\d{4}(?:\.\d+)?$/u.test(value.trim());
}

const invalidValueError = (reason: string) => new ColonnadeError('value_invalid', reason);

/** Refuses unknown columns, because a typo in "secret" would otherwise store secrets unencrypted. */
function checkTitles(titles: readonly string[], knownTitles: readonly string[]): void {
  for (const [index, title] of titles.entries()) {
    if (title === '' || IGNORED_COLUMNS.includes(title)) continue;
    if (titles.indexOf(title) < index) throw invalidValueError(`the CSV has the column "${title}" twice`);
    if (knownTitles.includes(title)) continue;
    const suggestion = findClosestName(title, knownTitles);
    const hint =
      suggestion === undefined
        ? `the columns are ${knownTitles.join(', ')} and comment`
        : `did you mean "${suggestion}"?`;
    throw invalidValueError(`the CSV has an unknown column "${title}"; ${hint}`);
  }
}

function mapCellsByTitle(titles: readonly string[], cells: readonly string[]): Cells {
  const strayIndex = cells.findIndex((cell, index) => !titles[index] && cell.trim() !== '');
  if (strayIndex >= 0)
    throw invalidValueError(
      `column ${strayIndex + 1} has no title; if a cell contains the separator, put it in quotes`,
    );
  // A row with a pid came from `pillar list`, so its name is exact and must not be trimmed.
  const untrimmedTitles = cells[titles.indexOf('pid')] ? ['value', 'name'] : ['value'];
  return Object.fromEntries(
    titles.map((title, index) => [
      title,
      (untrimmedTitles.includes(title) ? cells[index] : cells[index]?.trim()) ?? '',
    ]),
  );
}

function toPillarRecord(
  { target = '', name = '', value = '', secret = '', type = '' }: Cells,
  warn: Warn,
): ValueObject | undefined {
  if (secret === 'outline') return undefined;
  const isSecret = /^(?:yes|y|true|1|x)$/iu.test(secret);
  if (!isSecret && !/^(?:no|n|false|0|)$/iu.test(secret))
    throw invalidValueError('secret: must be "yes" or "no"');
  if (value.trim() === SECRET_MASK) return undefined;
  return {
    kind: 'pillar',
    ...parseTarget(target),
    name,
    value: parseCellValue(value, type.toLowerCase(), isSecret, warn),
    // Only an explicit "no" lets a value that looks like a secret stay readable.
    ...(secret !== '' && { is_secret: isSecret }),
  };
}

function parseTarget(text: string): ValueObject {
  if (/^(?:base|root)$/iu.test(text)) return { tgt_type: 'root' };
  if (/^env:/iu.test(text)) return { tgt_type: 'root', env: text.slice('env:'.length).trim() };
  const [, minion_id, master] = /^minion(?:_id)?:\s*([^;]+);\s*master:\s*(.+)$/iu.exec(text) ?? [];
  if (minion_id !== undefined) return omitUndefined({ tgt_type: 'minion', minion_id, master });
  const [, type, tgt_id] = /^(collection|task):\s*(.+)$/iu.exec(text) ?? [];
  if (type !== undefined) return omitUndefined({ tgt_type: type.toLowerCase(), tgt_id });
  throw invalidValueError('target: write base, env:NAME, collection:ID, task:ID or minion_id:ID;master:ID');
}

/** Patterns for cells that look like a typo, or like a number or boolean that a spreadsheet has reformatted. */
const AMBIGUOUS_CELLS: readonly (readonly [RegExp, string])[] = [
  [/^(?:TRUE|FALSE|True|False)$/u, 'is a boolean only in lowercase'],
  [
    /^-?\d[\d.]*(?:[,'’\s]\d+)+(?:\.\d+)?$/u,
    'is a number only with a decimal point and no thousands separators',
  ],
  [/^(?:[−–][\d.,]+|\([\d.,]+\)|[\d.,]+-)$/u, 'is a negative number only with a plain "-" in front'],
  [/^－?[０-９][０-９．]*$/u, 'is a number only with the digits 0 to 9'],
  [/^#(?:N\/A|[A-Z/0]+[!?])$/u, 'is a spreadsheet error'],
];

/**
 * Parses a cell like `--value`: as JSON if possible, otherwise as a string. Secrets default to strings, and ambiguous
 * cells need an explicit type.
 */
function parseCellValue(cell: string, type: string, isSecret: boolean, warn: Warn): Value {
  if (!['', 'text', 'json'].includes(type)) throw invalidValueError('type: must be "text", "json" or empty');
  if (type === 'text') return cell;
  const ambiguityError = (reason: string) =>
    invalidValueError(`value: ${reason}; to keep it as is, put "text" in a "type" column`);
  if (cell === '') throw ambiguityError('is empty');
  if (type === '' && (isSecret || isClearlyNotJson(cell))) {
    if (!cell.includes('\n') && cell !== cell.trim()) throw ambiguityError('begins or ends with a space');
    const [, reason] = AMBIGUOUS_CELLS.find(([pattern]) => !isSecret && pattern.test(cell)) ?? [];
    if (reason !== undefined) throw ambiguityError(reason);
    const tags = findMarkerTags(cell);
    if (tags.includes('!secret') && !isSecret)
      throw ambiguityError(
        'has a !secret that would stay readable, so remove the tag and put "yes" in a "secret" column',
      );
    if (tags.length > 0)
      warn('the value is stored as text, because a table cannot hold markers such as !ref');
    return cell;
  }
  try {
    const { value, respellings } = parseUserInput(cell, asJson);
    if (type === '' && typeof value === 'number' && respellings.length > 0)
      throw ambiguityError('would be spelled differently as a number, as 1.10 becomes 1.1');
    for (const respelling of respellings) warn(describeNormalizedScalar(respelling, isSecret));
    return value;
  } catch (error) {
    throw error instanceof ValueError ? ambiguityError(`is not valid JSON: ${error.message}`) : error;
  }
}
