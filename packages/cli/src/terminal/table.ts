import { escapeLine } from './escape.ts';
import { textWidth } from './text-width.cjs';
import { ageText, toSecond } from './times.ts';

export type Column<Row> = {
  title: string;
  of: (row: Row) => string;
  /** Replaces `of` when output is piped. */
  piped?: (row: Row) => string;
  /** Replaces `of` in CSV. */
  csv?: (row: Row) => string;
  align?: 'right';
};

export type TableStyle = {
  /** The terminal's width, or undefined to truncate nothing. */
  width: number | undefined;
  bold: (text: string) => string;
};

/** `isComplete` means that these are all of the rows, so a narrow terminal may drop a column that none of them uses. */
export type Part = { isComplete?: boolean };

const GAP = '  ';
/** The minimum width of a truncated column. */
const LEAST = 8;

/** Long text is not shrunk below this width. Columns are dropped instead. */
const READABLE = 24;

// Columns are classified by title, so that a title behaves the same way in every table.

/** The columns that identify a row and get pasted into the next command. They are truncated last. */
const NAMING: readonly string[] = [
  'ID',
  'PID',
  'AUDIT ID',
  'NAME',
  'MASTER',
  'MINION',
  'KEY',
  'OBJECT',
  'EVENT ID',
  'SERVICE',
  'EVENT',
  'TOKEN',
  'PILLAR',
];
/** If one of these is the last column, the terminal wraps it, because a truncated command or sentence is useless. */
const WHOLE: readonly string[] = ['COMMAND', 'REASON', 'WHAT'];
/** A terminal shows most times as ages. These belong to logs, so they are exact to the second and never truncated. */
const TIMES: readonly string[] = ['TIME', 'AT'];
/** The columns to drop on a narrow terminal, in this order. */
const SPARE: readonly string[] = [
  'PID',
  'AUDIT ID',
  'EVENT ID',
  'ENCRYPTIONS',
  'CHANGED',
  'REGISTERED BY',
  'SECRET',
];

/** Cells wider than `most` are truncated. */
type SizedColumn<Row> = { column: Column<Row>; at: number; width: number; most: number };

/** Fixes the column widths from the first rows, so that a long list can be printed in parts. */
export function createTable<Row>(columns: readonly Column<Row>[], style: TableStyle) {
  let kept: SizedColumn<Row>[] | undefined;
  const cellOf = ({ title, of }: Column<Row>, row: Row) =>
    style.width === undefined ? of(row) : readableTime(title, of(row));
  return {
    /** Formats rows as lines. The first call also returns the header. */
    render(rows: readonly Row[], { isComplete = false }: Part = {}): string[] {
      const cells = rows.map((row) => columns.map((column) => escapeLine(cellOf(column, row))));
      const titles = columns.map((column) => column.title);
      const unused = isComplete
        ? titles.filter((_, at) => cells.every((row) => ['', '-'].includes(row[at] ?? '')))
        : [];
      const places = kept ?? layOut(columns, widest([titles, ...cells]), style.width, unused);
      const head = kept === undefined ? [style.bold(line(titles, places))] : [];
      kept = places;
      return [...head, ...cells.map((row) => line(row, places))];
    },
  };
}

function readableTime(title: string, text: string): string {
  if (TIMES.includes(title)) return toSecond(text);
  // A generation's ID is a time.
  return NAMING.includes(title) ? text : ageText(text);
}

function widest(rows: readonly (readonly string[])[]): number[] {
  const count = rows[0]?.length ?? 0;
  return Array.from({ length: count }, (_, i) =>
    rows.reduce((most, row) => Math.max(most, textWidth(row[i] ?? '')), 0),
  );
}

/** Fits the table by dropping unused columns, shrinking long text, dropping spare columns, and shrinking the rest. */
function layOut<Row>(
  columns: readonly Column<Row>[],
  widths: readonly number[],
  room: number | undefined,
  unused: readonly string[],
): SizedColumn<Row>[] {
  let places = columns.map((column, at) => ({
    column,
    at,
    width: widths[at] ?? 0,
    most: Number.POSITIVE_INFINITY,
  }));
  if (room === undefined) return places;
  const isOver = (widthOf: (place: SizedColumn<Row>) => number) =>
    places.reduce((sum, place) => sum + widthOf(place) + GAP.length, -GAP.length) > room;
  if (isOver(({ width }) => width)) places = places.filter(({ column }) => !unused.includes(column.title));
  const whole = places.slice(-1).find(({ column }) => WHOLE.includes(column.title));
  const mayShrink = (place: SizedColumn<Row>) => place !== whole && !TIMES.includes(place.column.title);
  const isText = (place: SizedColumn<Row>) => mayShrink(place) && !NAMING.includes(place.column.title);
  for (const title of SPARE) {
    if (isOver((place) => (isText(place) ? Math.min(place.width, READABLE) : place.width)))
      places = places.filter(({ column }) => column.title !== title);
  }
  if (whole !== undefined) whole.width = Math.min(whole.width, READABLE);
  for (const place of places.filter(isText)) place.most = place.width;
  for (const group of [places.filter(isText), places.filter(mayShrink)]) {
    for (let most = room; most >= LEAST && isOver(({ width }) => width); most--) {
      for (const place of group.filter(({ width }) => width > most))
        Object.assign(place, { width: most, most });
    }
  }
  return places;
}

function line<Row>(cells: readonly string[], places: readonly SizedColumn<Row>[]): string {
  const padded = places.map(({ column, at, width, most }) => {
    const text = Number.isFinite(most) ? clip(cells[at] ?? '', most) : (cells[at] ?? '');
    const fill = ' '.repeat(Math.max(0, width - textWidth(text)));
    return column.align === 'right' ? fill + text : text + fill;
  });
  return padded.join(GAP).trimEnd();
}

/** Created lazily, because it loads the Unicode tables. */
let graphemes: Intl.Segmenter | undefined;

/** Truncates text to a display width, ending it with an ellipsis if anything was cut. */
export function clip(text: string, width: number): string {
  if (textWidth(text) <= width) return text;
  graphemes ??= new Intl.Segmenter();
  let kept = '';
  let used = 0;
  for (const { segment } of graphemes.segment(text)) {
    const next = used + textWidth(segment);
    if (next > width - 1) break;
    kept += segment;
    used = next;
  }
  return `${kept}…`;
}
