import { type Row, ratioOf } from './figure.ts';
import type { Machine } from './machine.ts';
import type { Spread } from './measure.ts';

export type Results = { machine: Machine; figures: Readonly<Record<string, readonly Row[]>> };

/** Flag a result that is worse than the last run's by more than this fraction. */
const NOTABLE = 0.1;

const HEAD = ['what', 'Colonnade (min–max)', 'baseline (min–max)', 'ratio', 'goal', 'met'];

/** Renders the table for a terminal: every figure, and how it has changed since the last run. */
export function renderTable(results: Results, last: Results | undefined): string {
  const rows = Object.entries(results.figures).flatMap(([name, figure]) =>
    figure.map((row) => {
      const before = last?.figures[name]?.find(({ what }) => what === row.what);
      return [...cellsOf(row), compare(row, before)];
    }),
  );
  const all = Object.values(results.figures).flat();
  return [describe(results.machine), '', ...table([...HEAD, 'last run'], rows), ...notesOf(all)].join('\n');
}

/** Renders the figures as Markdown, with a list of baselines and the reasons for any missed goals. */
export function renderMarkdown(results: Results): string {
  const all = Object.values(results.figures).flat();
  const baselines = [...new Set(all.flatMap(({ floorIs }) => (floorIs === undefined ? [] : [floorIs])))];
  const numbered = (floorIs: string) => ` [${baselines.indexOf(floorIs) + 1}]`;
  return [
    ...[`Measured on: ${describe(results.machine)}.`, ''],
    ...table(
      HEAD,
      all.map((row) => cellsOf(row, numbered)),
    ),
    ...['', '**Baselines**', '', ...baselines.map((text, index) => `${index + 1}. ${text}`)],
    ...['', '**Notes**', ...notesOf(all)],
  ].join('\n');
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [line(head), line(head.map(() => '---')), ...rows.map(line)];
}

function cellsOf(row: Row, name = (floorIs: string) => `: ${floorIs}`): string[] {
  const ratio = ratioOf(row);
  return [
    row.what,
    `${spread(row.ours)} ${row.unit}`,
    row.floor === undefined ? '' : `${spread(row.floor)} ${row.unit}${name(row.floorIs ?? '')}`,
    ratio === undefined ? '' : ratio.toFixed(2),
    row.goal?.text ?? '',
    row.goal === undefined ? '' : row.goal.met ? 'met' : '**not met**',
  ];
}

/** Prints a note that several rows share only once, after the names of those rows. */
function notesOf(rows: readonly Row[]): string[] {
  const saying = new Map<string, string[]>();
  const say = (text: string, what: string) => saying.set(text, [...(saying.get(text) ?? []), what]);
  for (const { what, note, goal, reason } of rows) {
    if (note !== undefined) say(note, what);
    if (reason !== undefined && goal?.met === false) say(`not met because ${reason}`, what);
  }
  const notes = [...saying].map(([text, whats]) => `- ${whats.join('; ')}: ${text}.`);
  return notes.length === 0 ? [] : ['', ...notes];
}

function describe(machine: Machine): string {
  return Object.entries(machine)
    .map(([key, value]) => `${key} ${value}`)
    .join('; ');
}

function spread({ min, median, max, runs }: Spread): string {
  return runs === 1 ? short(median) : `${short(median)} (${short(min)}–${short(max)})`;
}

function short(value: number): string {
  if (Math.abs(value) >= 100) return Math.round(value).toLocaleString('en');
  return value.toPrecision(3);
}

/** Formats the change since the last run, comparing ratios if the row has a baseline and medians otherwise. */
function compare(row: Row, before: Row | undefined): string {
  if (before === undefined) return '';
  const [now, then] = [ratioOf(row) ?? row.ours.median, ratioOf(before) ?? before.ours.median];
  if (then === 0) return '';
  const change = now / then - 1;
  const worse = row.better === 'lower' ? change > NOTABLE : row.better === 'higher' && change < -NOTABLE;
  return `${change >= 0 ? '+' : '−'}${Math.abs(change * 100).toFixed(0)} %${worse ? ' worse' : ''}`;
}
