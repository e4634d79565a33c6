import { styleText } from 'node:util';
import {
  buildReviewSections,
  type ChangedRecordRow,
  type MinionEffectRow,
  type ReviewRow,
  type ReviewSection,
} from '@colonnade/api-client/review-sections';
import {
  describeMinionKey,
  encodeTree,
  formatQuantity,
  parseServiceKey,
  toTolerantSchema,
  zPlan,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import {
  type BeforeAfterOutlines,
  buildValueChangeDisplay,
  type DiffLine,
  describeAffectedMinions,
  describeMinionsByCollection,
  escapeName,
  formatDiffLine,
  formatInlineChange,
} from '@colonnade/value/changes';
import { z } from 'zod';
import { escapeLine } from '../terminal/escape.ts';

/**
 * A plan prepared for display in any format. The titles and summary contain no user text, and the lines are escaped. A
 * string is a row, and the `DiffLine`s after it are that row's diff.
 */
export type PlanView = {
  summary: string;
  /** Repeats the worst news, which a long plan scrolls out of view. */
  warning?: string | undefined;
  sections: { title: string; lines: (string | DiffLine)[]; omittedCount: number }[];
  /** Undefined if the plan cannot be applied or changes nothing. */
  digest: string | undefined;
};

/** A plan whose problems include file names. If the files are invalid, it contains only the problems. */
const zPlanWithFileLocations = zPlan.partial().extend({
  problems: z.array(zPlan.shape.problems.element.extend({ file: z.string().optional() })),
});
export type PlanWithFileLocations = z.output<typeof zPlanWithFileLocations>;

/** The columns of a row, and the diff below it. */
type Row = { cells: string[]; diff: DiffLine[] };
type ChangeFormatter = (sides: BeforeAfterOutlines, path?: string) => { text: string; diff: DiffLine[] };
/** Whether to leave out the values of a pillar's row, because they may be secrets. */
export type SuspectedSecretRowPredicate = (row: BeforeAfterOutlines & { path: string }) => boolean;
/** `proposal` is the ID with which its proposed secrets are revealed. */
type ViewOptions = {
  values: boolean;
  shouldConceal?: SuspectedSecretRowPredicate | undefined;
  proposal?: string;
};

const MAX_COLUMN_WIDTH = 40;
const COLORS = { removed: 'red', added: 'green', note: 'dim', context: undefined } as const;
const SIGNS = { create: '+', update: '~', delete: '-' } as const;

export function buildPlanView(plan: PlanWithFileLocations, options: ViewOptions): PlanView {
  const { problems, counts } = plan;
  const review = buildReviewSections(plan);
  const total = counts === undefined ? 0 : counts.created + counts.updated + counts.deleted;
  return {
    summary: summarizePlan(plan, total),
    warning: getPlanWarning(review),
    sections: formatReviewSections(review, options),
    digest: problems.length === 0 && total > 0 ? plan.digest : undefined,
  };
}

export function getPlanWarning(review: readonly ReviewSection[]): string | undefined {
  const count = (id: string) => review.find((section) => section.id === id)?.rows.length ?? 0;
  const consequences = [
    ...(count('broken') > 0 && count('refused') === 0 ? ['leaves minions without a pillar'] : []),
    ...(count('removed') > 0
      ? [`removes ${count('removed') === 1 ? 'a stored secret' : 'stored secrets'}`]
      : []),
  ];
  return consequences.length === 0 ? undefined : `Warning: this plan ${consequences.join(', and ')}.`;
}

/** Formats the sections of a review as lines of text. */
export function formatReviewSections(
  review: readonly ReviewSection[],
  { values, shouldConceal, proposal }: ViewOptions,
): PlanView['sections'] {
  const formatSides: ChangeFormatter = (sides, path) => {
    if (!values) return { text: '', diff: [] };
    if (path !== undefined && shouldConceal?.({ ...sides, path }))
      return { text: '(not shown: looks like a secret)', diff: [] };
    const view = buildValueChangeDisplay(sides);
    return { text: formatInlineChange(view), diff: view.inline === undefined ? view.lines : [] };
  };
  const diffs = new Set<string>();
  const formatSidesOnce: ChangeFormatter = (sides, path = '') => {
    const formattedSides = formatSides(sides, path);
    const isRepeated =
      formattedSides.diff.length > 0 && diffs.has(JSON.stringify([escapeName(path), formattedSides.diff]));
    return isRepeated ? { text: '(as under Changes)', diff: [] } : formattedSides;
  };
  const formatRow = (row: ReviewRow, _: number, sectionRows: readonly ReviewRow[]): Row => {
    if (row.kind === 'remark')
      return { cells: [`${row.sign} ${escapeLine(row.text)}`.trimStart()], diff: [] };
    if (row.kind === 'effect') return formatEffectRow(row, formatSidesOnce);
    if (row.kind === 'secret') {
      const { pid, name, scope } = row.secret;
      const command = `colonnade pillar reveal ${sectionRows.length === 1 ? '' : `${pid} `}--proposal ${proposal}`;
      return { cells: [escapeLine(`${name} in ${scope}: ${command}`)], diff: [] };
    }
    const formatted = formatRecordRow(row, formatSides);
    diffs.add(JSON.stringify([formatted.cells[1], formatted.diff]));
    return formatted;
  };
  return review.map(({ id, title, rows, omittedCount }) => ({
    title: id === 'proposed' ? 'To see the proposed secrets' : title,
    lines: alignRows(rows.map(formatRow)),
    omittedCount,
  }));
}

function formatRecordRow(
  { change: { op, kind, scope, path, secret }, sides }: ChangedRecordRow,
  formatSides: ChangeFormatter,
): Row {
  const { text, diff } = formatSides(sides, kind === 'pillar' ? path : undefined);
  const isHidden = secret && sides.before === undefined && sides.after === undefined;
  return {
    cells: [`${SIGNS[op] ?? op} ${escapeName(scope)}`, escapeName(path), isHidden ? '(secret)' : text],
    diff,
  };
}

function formatEffectRow(
  { path, env, affected, sides, remark, isLookup }: MinionEffectRow,
  formatSides: ChangeFormatter,
): Row {
  const location = `${escapeName(path)}${env === undefined ? '' : ` (in ${escapeName(env)})`}`;
  if (sides === undefined)
    return {
      cells: [`! ${location}`, escapeLine(remark ?? ''), describeMinionsAndServices(affected)],
      diff: [],
    };
  const sign = sides.before === undefined ? '+' : sides.after === undefined ? '-' : '~';
  const { text, diff } = formatSides(sides, path);
  const description = `${text} ${remark === undefined ? '' : `(${remark})`}`.trim();
  const minions = `${isLookup ? 'may be looked up by ' : ''}${describeMinionsAndServices(affected)}`;
  return { cells: [`${sign} ${location}`, description, minions], diff };
}

/** Names the listed services even where the minions are described by their collections. */
function describeMinionsAndServices(affected: MinionEffectRow['affected']): string {
  const text = describeAffectedMinions({ ...affected, minions: affected.minions.map(describeMinionKey) });
  const services = affected.minions
    .filter((key) => parseServiceKey(key) !== undefined)
    .map(describeMinionKey);
  const isSummarized = services.length > 0 && describeMinionsByCollection(affected) !== undefined;
  return isSummarized ? `${text}, including ${services.join(', ')}` : text;
}

function summarizePlan(
  {
    problems,
    problems_more: omittedCount = 0,
    counts,
    effects,
    withheld,
    kept = [],
    kept_more = 0,
  }: PlanWithFileLocations,
  total: number,
): string {
  if (problems.length > 0)
    return `The files cannot be applied: ${formatQuantity(problems.length + omittedCount, 'problem')}.`;
  if (total === 0 && kept.length > 0)
    return `No changes, but the estate keeps ${formatQuantity(kept.length + kept_more, 'hidden pillar')} that the files lack.`;
  if (counts === undefined || total === 0) return 'No changes. The files match the estate.';
  const impactNote = effects?.affected === 0 && !withheld ? ' The changes affect no existing minion.' : '';
  return `${counts.created} to create, ${counts.updated} to change, ${counts.deleted} to delete.${impactNote}`;
}

function alignRows(rows: readonly Row[]): (string | DiffLine)[] {
  const getColumnWidth = (column: number) =>
    Math.min(MAX_COLUMN_WIDTH, Math.max(0, ...rows.map(({ cells }) => cells[column]?.length ?? 0)));
  const widths = [getColumnWidth(0), getColumnWidth(1)];
  return rows.flatMap(({ cells, diff }) => {
    const padded = cells.map((cell, i) => cell.padEnd(widths[i] ?? 0)).filter((cell) => cell !== '');
    return [padded.join('   ').trimEnd(), ...diff];
  });
}

/** The API's response, with a file and line added to each problem. */
export function toPlanJson(plan: PlanWithFileLocations, { values }: { values: boolean }): Value {
  const stripHiddenValues = <R extends BeforeAfterOutlines>(rows: R[]) =>
    values ? rows : rows.map(({ before: _, after: __, ...row }) => row);
  const { changes, effects } = plan;
  const visiblePlan = {
    ...plan,
    changes: changes && stripHiddenValues(changes),
    effects: effects && { ...effects, changes: stripHiddenValues(effects.changes) },
  };
  return encodeTree(toTolerantSchema(zPlanWithFileLocations), visiblePlan);
}

export function formatPlanText({ summary, warning, sections, digest }: PlanView): string {
  const alert = warning && styleText(['bold', 'red'], warning, { stream: process.stdout });
  const footer = [alert, summary, digest && `Digest: ${digest}`].filter((line) => line !== undefined);
  return [...formatSections(sections), ...footer].join('\n');
}

/** Formats sections for standard output, with colored diffs if it is a terminal that allows color. */
export function formatSections(sections: PlanView['sections']): string[] {
  const styleLine = (line: string | DiffLine) => {
    if (typeof line === 'string') return line;
    const color = COLORS[line.role];
    return `  ${color === undefined ? formatDiffLine(line) : styleText(color, formatDiffLine(line), { stream: process.stdout })}`;
  };
  return sections.flatMap(({ title, lines, omittedCount }) => [
    title,
    ...[...lines, ...(omittedCount > 0 ? [`and ${omittedCount} more`] : [])].map(
      (line) => `  ${styleLine(line)}`,
    ),
  ]);
}
