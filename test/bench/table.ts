import { type BenchRow, computeBaselineRatio } from './figure.ts';
import type { MachineInfo } from './machine.ts';
import type { Spread } from './measure.ts';

export type BenchResults = { machine: MachineInfo; figures: Readonly<Record<string, readonly BenchRow[]>> };

/** Flag a result that is worse than the last run's by more than this fraction. */
const REGRESSION_THRESHOLD = 0.1;

const HEADER = ['what', 'Colonnade (min–max)', 'baseline (min–max)', 'ratio', 'goal', 'met'];

/** Renders the table for a terminal: every figure, and how it has changed since the last run. */
export function renderTable(results: BenchResults, lastRun: BenchResults | undefined): string {
  const rows = Object.entries(results.figures).flatMap(([name, figure]) =>
    figure.map((row) => {
      const before = lastRun?.figures[name]?.find(({ what }) => what === row.what);
      return [...formatCells(row), formatChange(row, before)];
    }),
  );
  const allRows = Object.values(results.figures).flat();
  return [
    formatMachine(results.machine),
    '',
    ...formatTable([...HEADER, 'last run'], rows),
    ...formatNotes(allRows),
  ].join('\n');
}

/** Renders the figures as Markdown, with a list of baselines and the reasons for any missed goals. */
export function renderMarkdown(results: BenchResults): string {
  const allRows = Object.values(results.figures).flat();
  const baselines = [...new Set(allRows.flatMap(({ floorIs }) => (floorIs === undefined ? [] : [floorIs])))];
  const formatFootnote = (floorIs: string) => ` [${baselines.indexOf(floorIs) + 1}]`;
  return [
    `Measured on: ${formatMachine(results.machine)}.`,
    '',
    ...formatTable(
      HEADER,
      allRows.map((row) => formatCells(row, formatFootnote)),
    ),
    '',
    '**Baselines**',
    '',
    ...baselines.map((text, index) => `${index + 1}. ${text}`),
    '',
    '**Notes**',
    ...formatNotes(allRows),
  ].join('\n');
}

function formatTable(header: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const formatLine = (cells: readonly string[]) => `| ${cells.join(' | ')} |`;
  return [formatLine(header), formatLine(header.map(() => '---')), ...rows.map(formatLine)];
}

function formatCells(row: BenchRow, formatBaseline = (floorIs: string) => `: ${floorIs}`): string[] {
  const ratio = computeBaselineRatio(row);
  return [
    row.what,
    `${formatSpread(row.ours)} ${row.unit}`,
    row.floor === undefined
      ? ''
      : `${formatSpread(row.floor)} ${row.unit}${formatBaseline(row.floorIs ?? '')}`,
    ratio === undefined ? '' : ratio.toFixed(2),
    row.goal?.text ?? '',
    row.goal === undefined ? '' : row.goal.met ? 'met' : '**not met**',
  ];
}

/** Prints a note that several rows share only once, after the names of those rows. */
function formatNotes(rows: readonly BenchRow[]): string[] {
  const titlesByNote = new Map<string, string[]>();
  const addNote = (text: string, title: string) =>
    titlesByNote.set(text, [...(titlesByNote.get(text) ?? []), title]);
  for (const { what, note, goal, reason } of rows) {
    if (note !== undefined) addNote(note, what);
    if (reason !== undefined && goal?.met === false) addNote(`not met because ${reason}`, what);
  }
  const notes = [...titlesByNote].map(([text, titles]) => `- ${titles.join('; ')}: ${text}.`);
  return notes.length === 0 ? [] : ['', ...notes];
}

function formatMachine(machine: MachineInfo): string {
  return Object.entries(machine)
    .map(([key, value]) => `${key} ${value}`)
    .join('; ');
}

function formatSpread({ min, median, max, runs }: Spread): string {
  return runs === 1
    ? formatNumber(median)
    : `${formatNumber(median)} (${formatNumber(min)}–${formatNumber(max)})`;
}

function formatNumber(value: number): string {
  if (Math.abs(value) >= 100) return Math.round(value).toLocaleString('en');
  return value.toPrecision(3);
}

/** Formats the change since the last run, comparing ratios if the row has a baseline and medians otherwise. */
function formatChange(row: BenchRow, before: BenchRow | undefined): string {
  if (before === undefined) return '';
  const current = computeBaselineRatio(row) ?? row.ours.median;
  const previous = computeBaselineRatio(before) ?? before.ours.median;
  if (previous === 0) return '';
  const change = current / previous - 1;
  const isWorse =
    row.better === 'lower'
      ? change > REGRESSION_THRESHOLD
      : row.better === 'higher' && change < -REGRESSION_THRESHOLD;
  return `${change >= 0 ? '+' : '−'}${Math.abs(change * 100).toFixed(0)} %${isWorse ? ' worse' : ''}`;
}
