import { escapeLine } from './escape.ts';
import { textWidth } from './text-width.cjs';
import { formatAge, truncateToSecond } from './times.ts';

export type Column<Row> = {
  title: string;
  format: (row: Row) => string;
  /** Replaces `format` when output is piped. */
  piped?: (row: Row) => string;
  /** Replaces `format` in CSV. */
  csv?: (row: Row) => string;
  align?: 'right';
};

export type TableStyle = {
  /** The terminal's width, or undefined to truncate nothing. */
  width: number | undefined;
  bold: (text: string) => string;
};

/** `isComplete` means that these are all of the rows, so a narrow terminal may drop a column that none of them uses. */
export type TableRenderOptions = { isComplete?: boolean };

const GAP = '  ';
/** The minimum width of a truncated column. */
const MIN_COLUMN_WIDTH = 8;

/** Long text is not shrunk below this width. Columns are dropped instead. */
const MIN_READABLE_WIDTH = 24;

// Columns are classified by title, so that a title behaves the same way in every table.

/** The columns that identify a row and get pasted into the next command. They are truncated last. */
const IDENTIFIER_COLUMNS: readonly string[] = [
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
const UNTRUNCATED_COLUMNS: readonly string[] = ['COMMAND', 'REASON', 'WHAT'];
/** A terminal shows most times as ages. These belong to logs, so they are exact to the second and never truncated. */
const EXACT_TIME_COLUMNS: readonly string[] = ['TIME', 'AT'];
/** The columns to drop on a narrow terminal, in this order. */
const DROPPABLE_COLUMNS: readonly string[] = [
  'PID',
  'AUDIT ID',
  'EVENT ID',
  'ENCRYPTIONS',
  'CHANGED',
  'REGISTERED BY',
  'SECRET',
];

/** Cells wider than `maxWidth` are truncated. */
type SizedColumn<Row> = { column: Column<Row>; index: number; width: number; maxWidth: number };

/** Fixes the column widths from the first rows, so that a long list can be printed in parts. */
export function createTable<Row>(columns: readonly Column<Row>[], style: TableStyle) {
  let savedLayout: SizedColumn<Row>[] | undefined;
  const formatCell = ({ title, format }: Column<Row>, row: Row) =>
    style.width === undefined ? format(row) : formatTimeCell(title, format(row));
  return {
    /** Formats rows as lines. The first call also returns the header. */
    render(rows: readonly Row[], { isComplete = false }: TableRenderOptions = {}): string[] {
      const cells = rows.map((row) => columns.map((column) => escapeLine(formatCell(column, row))));
      const titles = columns.map((column) => column.title);
      const unused = isComplete
        ? titles.filter((_, index) => cells.every((row) => ['', '-'].includes(row[index] ?? '')))
        : [];
      const layout =
        savedLayout ?? computeLayout(columns, measureColumns([titles, ...cells]), style.width, unused);
      const header = savedLayout === undefined ? [style.bold(formatLine(titles, layout))] : [];
      savedLayout = layout;
      return [...header, ...cells.map((row) => formatLine(row, layout))];
    },
  };
}

function formatTimeCell(title: string, text: string): string {
  if (EXACT_TIME_COLUMNS.includes(title)) return truncateToSecond(text);
  // A generation's ID is a time.
  return IDENTIFIER_COLUMNS.includes(title) ? text : formatAge(text);
}

function measureColumns(rows: readonly (readonly string[])[]): number[] {
  const count = rows[0]?.length ?? 0;
  return Array.from({ length: count }, (_, i) =>
    rows.reduce((max, row) => Math.max(max, textWidth(row[i] ?? '')), 0),
  );
}

/** Fits the table by dropping unused columns, shrinking long text, dropping spare columns, and shrinking the rest. */
function computeLayout<Row>(
  columns: readonly Column<Row>[],
  widths: readonly number[],
  availableWidth: number | undefined,
  unused: readonly string[],
): SizedColumn<Row>[] {
  let layout = columns.map((column, index) => ({
    column,
    index,
    width: widths[index] ?? 0,
    maxWidth: Number.POSITIVE_INFINITY,
  }));
  if (availableWidth === undefined) return layout;
  const isTooWide = (getWidth: (slot: SizedColumn<Row>) => number) =>
    layout.reduce((sum, slot) => sum + getWidth(slot) + GAP.length, -GAP.length) > availableWidth;
  if (isTooWide(({ width }) => width)) layout = layout.filter(({ column }) => !unused.includes(column.title));
  const untruncatedSlot = layout.slice(-1).find(({ column }) => UNTRUNCATED_COLUMNS.includes(column.title));
  const canShrink = (slot: SizedColumn<Row>) =>
    slot !== untruncatedSlot && !EXACT_TIME_COLUMNS.includes(slot.column.title);
  const isText = (slot: SizedColumn<Row>) =>
    canShrink(slot) && !IDENTIFIER_COLUMNS.includes(slot.column.title);
  for (const title of DROPPABLE_COLUMNS) {
    if (isTooWide((slot) => (isText(slot) ? Math.min(slot.width, MIN_READABLE_WIDTH) : slot.width)))
      layout = layout.filter(({ column }) => column.title !== title);
  }
  if (untruncatedSlot !== undefined)
    untruncatedSlot.width = Math.min(untruncatedSlot.width, MIN_READABLE_WIDTH);
  for (const slot of layout.filter(isText)) slot.maxWidth = slot.width;
  for (const group of [layout.filter(isText), layout.filter(canShrink)]) {
    for (
      let maxWidth = availableWidth;
      maxWidth >= MIN_COLUMN_WIDTH && isTooWide(({ width }) => width);
      maxWidth--
    ) {
      for (const slot of group.filter(({ width }) => width > maxWidth))
        Object.assign(slot, { width: maxWidth, maxWidth });
    }
  }
  return layout;
}

function formatLine<Row>(cells: readonly string[], layout: readonly SizedColumn<Row>[]): string {
  const padded = layout.map(({ column, index, width, maxWidth }) => {
    const text = Number.isFinite(maxWidth) ? clipToWidth(cells[index] ?? '', maxWidth) : (cells[index] ?? '');
    const fill = ' '.repeat(Math.max(0, width - textWidth(text)));
    return column.align === 'right' ? fill + text : text + fill;
  });
  return padded.join(GAP).trimEnd();
}

/** Created lazily, because it loads the Unicode tables. */
let graphemes: Intl.Segmenter | undefined;

/** Truncates text to a display width, ending it with an ellipsis if anything was cut. */
export function clipToWidth(text: string, width: number): string {
  if (textWidth(text) <= width) return text;
  graphemes ??= new Intl.Segmenter();
  let clipped = '';
  let usedWidth = 0;
  for (const { segment } of graphemes.segment(text)) {
    const next = usedWidth + textWidth(segment);
    if (next > width - 1) break;
    clipped += segment;
    usedWidth = next;
  }
  return `${clipped}…`;
}
