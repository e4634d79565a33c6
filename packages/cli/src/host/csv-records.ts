import { ColonnadeError, SECRET_MASK } from '@colonnade/contracts';
import { closest } from '@colonnade/contracts/closest';
import {
  asJson,
  describeRespelling,
  isPlainText,
  readTyped,
  tagsIn,
  type Value,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import { given } from '../terminal/option-values.ts';
import { readCsvTable } from './csv-table.ts';

type Cells = Readonly<Record<string, string | undefined>>;
type Remark = { line: number; reason: string };
type Warn = (reason: string) => void;
/** A type of table. `recordOf` returns undefined to skip a row. */
type Kind = {
  needs: readonly string[];
  takes: readonly string[];
  recordOf(cells: Cells, warn: Warn): ValueObject | undefined;
};

/** The columns match the output of `pillar list`, `minion list` and `collection list`. */
const KINDS: readonly Kind[] = [
  { needs: ['target', 'name', 'value'], takes: ['secret', 'type'], recordOf: pillarOf },
  {
    needs: ['master', 'id'],
    takes: ['collections'],
    recordOf: ({ master, id, collections }) =>
      given({
        kind: 'minion',
        master,
        id,
        collections: collections
          ?.split(/[,;\n]/u)
          .map((one) => one.trim())
          .filter(Boolean),
      }),
  },
  {
    needs: ['id', 'name', 'parent'],
    takes: ['owner'],
    recordOf: ({ id, name, parent, owner }) =>
      given({
        kind: 'collection',
        id,
        name,
        parent_id: parent === '' ? null : parent,
        owner: owner || undefined,
      }),
  },
];
/** Read-only columns from the list commands, and columns for the user's own notes. */
const IGNORED = [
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
export function recordsFromCsv(text: string) {
  const kindOf = (titles: readonly string[]) =>
    KINDS.find(({ needs }) => needs.every((one) => titles.includes(one)));
  const table = readCsvTable(text, (titles) => kindOf(titles) !== undefined);
  const kind = kindOf(table?.head.cells ?? []);
  if (table === undefined || kind === undefined)
    throw invalid(
      'the CSV has no header row with target, name, value (pillars), or master, id (minions), or id, name, parent (collections)',
    );
  const titles = table.head.cells;
  checkTitles(titles, [...kind.needs, ...kind.takes]);
  const records: { line: number; record: ValueObject }[] = [];
  const problems: Remark[] = [];
  const notes: Remark[] = table.above.map(({ line }) => ({
    line,
    reason: 'skipped: it is above the header',
  }));
  for (const { line, cells, written } of table.rows) {
    try {
      const row = byTitle(titles, cells);
      const record = kind.recordOf(row, (why) => notes.push({ line, reason: `warning: ${why}` }));
      if (titles.includes('value') && row.name !== (cells[titles.indexOf('name')] ?? ''))
        notes.push({ line, reason: 'warning: spaces around the name were removed' });
      if (record?.is_secret === true && row.value !== (written[titles.indexOf('value')] ?? ''))
        notes.push({ line, reason: APOSTROPHE_WARNING });
      if (mayBeDate(row)) notes.push({ line, reason: DATE_WARNING });
      if (record === undefined) notes.push({ line, reason: whySkipped(row) });
      else records.push({ line, record });
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      problems.push({ line, reason: thrown.message });
    }
  }
  return { records, problems, notes };
}

function whySkipped({ secret }: Cells): string {
  return secret === 'outline'
    ? 'skipped: a table cannot hold a value with markers; "colonnade export" writes it as YAML or JSON'
    : 'skipped: the secret is masked';
}

const APOSTROPHE_WARNING =
  'warning: a leading apostrophe was removed from the secret as a formula guard; if it is part of the secret, double it';
const DATE_WARNING =
  'warning: the value may be a date that the spreadsheet saved as a number; write it as 2026-12-24, or put "json" in a "type" column';

/** Spreadsheets store dates as days since 1900, so numbers from 30000 to 59999 could be dates from 1982 to 2064. */
function mayBeDate({ name = '', value = '', type }: Cells): boolean {
  const isQuantity = /(?:port|[ug]id|size|bytes|count|timeout|seconds|_m?s)$|^max|max$/iu.test(name);
  return !type && !isQuantity && /^[345]\d{4}(?:\.\d+)?$/u.test(value.trim());
}

const invalid = (why: string) => new ColonnadeError('value_invalid', why);

/** Refuses unknown columns, because a typo in "secret" would otherwise store secrets unencrypted. */
function checkTitles(titles: readonly string[], known: readonly string[]): void {
  for (const [at, title] of titles.entries()) {
    if (title === '' || IGNORED.includes(title)) continue;
    if (titles.indexOf(title) < at) throw invalid(`the CSV has the column "${title}" twice`);
    if (known.includes(title)) continue;
    const near = closest(title, known);
    const hint =
      near === undefined ? `the columns are ${known.join(', ')} and comment` : `did you mean "${near}"?`;
    throw invalid(`the CSV has an unknown column "${title}"; ${hint}`);
  }
}

function byTitle(titles: readonly string[], cells: readonly string[]): Cells {
  const stray = cells.findIndex((cell, at) => !titles[at] && cell.trim() !== '');
  if (stray >= 0)
    throw invalid(`column ${stray + 1} has no title; if a cell contains the separator, put it in quotes`);
  // A row with a pid came from `pillar list`, so its name is exact and must not be trimmed.
  const exact = cells[titles.indexOf('pid')] ? ['value', 'name'] : ['value'];
  return Object.fromEntries(
    titles.map((title, at) => [title, (exact.includes(title) ? cells[at] : cells[at]?.trim()) ?? '']),
  );
}

function pillarOf(
  { target = '', name = '', value = '', secret = '', type = '' }: Cells,
  warn: Warn,
): ValueObject | undefined {
  if (secret === 'outline') return undefined;
  const isSecret = /^(?:yes|y|true|1|x)$/iu.test(secret);
  if (!isSecret && !/^(?:no|n|false|0|)$/iu.test(secret)) throw invalid('secret: must be "yes" or "no"');
  if (value.trim() === SECRET_MASK) return undefined;
  return {
    kind: 'pillar',
    ...targetOf(target),
    name,
    value: cellValue(value, type.toLowerCase(), isSecret, warn),
    is_secret: isSecret,
  };
}

function targetOf(text: string): ValueObject {
  if (/^(?:base|root)$/iu.test(text)) return { tgt_type: 'root' };
  if (/^env:/iu.test(text)) return { tgt_type: 'root', env: text.slice('env:'.length).trim() };
  const [, minion_id, master] = /^minion(?:_id)?:\s*([^;]+);\s*master:\s*(.+)$/iu.exec(text) ?? [];
  if (minion_id !== undefined) return given({ tgt_type: 'minion', minion_id, master });
  const [, type, tgt_id] = /^(collection|task):\s*(.+)$/iu.exec(text) ?? [];
  if (type !== undefined) return given({ tgt_type: type.toLowerCase(), tgt_id });
  throw invalid('target: write base, env:NAME, collection:ID, task:ID or minion_id:ID;master:ID');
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
function cellValue(cell: string, type: string, isSecret: boolean, warn: Warn): Value {
  if (!['', 'text', 'json'].includes(type)) throw invalid('type: must be "text", "json" or empty');
  if (type === 'text') return cell;
  const doubt = (why: string) => invalid(`value: ${why}; to keep it as is, put "text" in a "type" column`);
  if (cell === '') throw doubt('is empty');
  if (type === '' && (isSecret || isPlainText(cell))) {
    if (!cell.includes('\n') && cell !== cell.trim()) throw doubt('begins or ends with a space');
    const [, why] = AMBIGUOUS_CELLS.find(([pattern]) => !isSecret && pattern.test(cell)) ?? [];
    if (why !== undefined) throw doubt(why);
    const tags = tagsIn(cell);
    if (tags.includes('!secret') && !isSecret)
      throw doubt(
        'has a !secret that would stay readable, so remove the tag and put "yes" in a "secret" column',
      );
    if (tags.length > 0)
      warn('the value is stored as text, because a table cannot hold markers such as !ref');
    return cell;
  }
  try {
    const { value, respellings } = readTyped(cell, asJson);
    if (type === '' && typeof value === 'number' && respellings.length > 0)
      throw doubt('would be spelled differently as a number, as 1.10 becomes 1.1');
    for (const one of respellings) warn(describeRespelling(one, isSecret));
    return value;
  } catch (thrown) {
    throw thrown instanceof ValueError ? doubt(`is not valid JSON: ${thrown.message}`) : thrown;
  }
}
