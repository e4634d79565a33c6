import { styleText } from 'node:util';
import {
  type ChangeRow,
  encodeTree,
  type Plan,
  type PlanOutcome,
  quantity,
  tolerant,
  zPlan,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import {
  describeWho,
  detailText,
  inlineText,
  type Line,
  outlineOfEffect,
  type Sides,
  viewChange,
  visibleName,
  withProtectedMinions,
} from '@colonnade/value/changes';
import { outlineOf } from '@colonnade/value/outline';
import { z } from 'zod';
import { escapeLine } from '../terminal/escape.ts';

/**
 * A plan prepared for display in any format. The titles and summary contain no user text, and the lines are escaped. A
 * string is a row, and the `Line`s after it are that row's diff.
 */
export type PlanView = {
  summary: string;
  /** Set if the plan removes stored secrets. */
  warning?: string | undefined;
  sections: { title: string; lines: (string | Line)[]; more: number }[];
  /** Undefined if the plan cannot be applied or changes nothing. */
  digest: string | undefined;
};

/** A plan whose problems include file names. If the files are invalid, it contains only the problems. */
const zPlacedPlan = zPlan.partial().extend({
  problems: z.array(zPlan.shape.problems.element.extend({ file: z.string().optional() })),
});
export type PlacedPlan = z.output<typeof zPlacedPlan>;

type Effects = NonNullable<Plan['effects']>;
/** The columns of a row, and the diff below it. */
type Row = { cells: string[]; diff: Line[] };
type Show = (sides: Sides, path?: string) => { text: string; diff: Line[] };
/** Whether to leave out the values of a pillar's row, because they may be secrets. */
export type Conceals = (row: Sides & { path: string }) => boolean;
type Looks = { values: boolean; conceals?: Conceals | undefined };

const WIDEST_COLUMN = 40;
const COLORS = { removed: 'red', added: 'green', note: 'dim', context: undefined } as const;
const SIGNS = { create: '+', update: '~', delete: '-' } as const;

export function viewPlan(plan: PlacedPlan, looks: Looks): PlanView {
  const { problems, notes = [], counts } = plan;
  const sections = [
    { title: 'Refused', lines: problems.map(problemText), more: plan.problems_more ?? 0 },
    ...viewSecrets(plan),
    ...viewChanges(plan, looks),
    { title: 'Permissions', lines: (plan.outcome?.needs ?? []).map(needText), more: 0 },
    { title: 'Protections', lines: (plan.protections ?? []).map(protectionText), more: 0 },
    { title: 'Notes', lines: notes.map((note) => `* ${escapeLine(note)}`), more: 0 },
  ];
  const total = counts === undefined ? 0 : counts.created + counts.updated + counts.deleted;
  return {
    summary: summaryOf(plan, total),
    warning: warningOf(plan),
    sections: sections.filter(({ lines }) => lines.length > 0),
    digest: problems.length === 0 && total > 0 ? plan.digest : undefined,
  };
}

export function viewSecrets({ outcome }: Pick<PlacedPlan, 'outcome'>): PlanView['sections'] {
  const { secrets = [], secrets_more: more = 0 } = outcome ?? {};
  const removed = secrets.filter(({ op }) => op === 'remove').map(({ detail }) => `- ${escapeLine(detail)}`);
  const others = secrets.filter(({ op }) => op !== 'remove').map(({ detail }) => `* ${escapeLine(detail)}`);
  return [
    { title: 'Secrets that are removed', lines: removed, more: others.length === 0 ? more : 0 },
    { title: 'Secrets', lines: others, more },
  ];
}

export function warningOf({ outcome }: Pick<PlacedPlan, 'outcome'>): string | undefined {
  const count = outcome?.secrets?.filter(({ op }) => op === 'remove').length ?? 0;
  if (count === 0) return undefined;
  return `Warning: this plan removes ${count === 1 ? 'a stored secret' : 'stored secrets'}.`;
}

function needText({ missing, detail }: NonNullable<PlanOutcome['needs']>[number]): string {
  return `${missing ? '!' : '*'} ${escapeLine(detail)}`;
}

/** Builds the sections that show the changed records and their effects on minions. */
export function viewChanges(
  {
    changes = [],
    changes_more: more = 0,
    effects,
    outcome,
  }: Pick<PlacedPlan, 'changes' | 'changes_more' | 'effects' | 'outcome'>,
  { values, conceals }: Looks,
): PlanView['sections'] {
  const show: Show = (sides, path) => {
    if (!values) return { text: '', diff: [] };
    const isConcealed = path !== undefined && conceals?.({ ...sides, path });
    return isConcealed ? { text: '(not shown: looks like a secret)', diff: [] } : showSides(sides);
  };
  const rows = changes.map((one) => changeRow(withProtectedMinions(one), show));
  const diffs = new Set(rows.map(({ cells, diff }) => JSON.stringify([cells[1], diff])));
  const showOnce: Show = (sides, path = '') => {
    const shown = show(sides, path);
    const isRepeated = shown.diff.length > 0 && diffs.has(JSON.stringify([visibleName(path), shown.diff]));
    return isRepeated ? { text: '(as under Changes)', diff: [] } : shown;
  };
  const warnings = outcome?.warnings ?? [];
  const title = `Effects on ${quantity(effects?.affected ?? 0, 'minion')}${effects?.more ? ', not all shown' : ''}`;
  return [
    { title: 'Changes', lines: aligned(rows), more },
    { title, lines: aligned(effectRows({ effects, outcome }, showOnce)), more: 0 },
    { title: 'Warnings', lines: warnings.map(({ detail }) => `! ${escapeLine(detail)}`), more: 0 },
  ];
}

/** Builds the section for a change that goes ahead even if it breaks references, such as an import or a membership. */
export function viewBroken({ effects }: Pick<PlacedPlan, 'effects'>): PlanView['sections'] {
  const rows = (effects?.broken ?? []).map((row) => ({
    cells: [`! ${pathText(row)}`, escapeLine(row.reason), describeWho(row)],
    diff: [],
  }));
  return [
    { title: 'Broken references: these minions would get no pillar at all', lines: aligned(rows), more: 0 },
  ];
}

/** Builds the sections of an import's preview. */
export function viewEffects(effects: Effects, outcome: Plan['outcome']): PlanView['sections'] {
  return [...viewBroken({ effects }), ...viewChanges({ effects, outcome }, { values: true })].filter(
    ({ lines }) => lines.length > 0,
  );
}

/** Formats pillars that have no earlier side to compare with, so their secrets are not necessarily new. */
export function viewWholePillars(effects: Effects): PlanView['sections'][number]['lines'] {
  return aligned(effectRows({ effects }, showSides, () => '(secret)'));
}

function showSides(sides: Sides): ReturnType<Show> {
  const view = viewChange(sides);
  return { text: inlineText(view), diff: view.inline === undefined ? view.lines : [] };
}

function changeRow({ op, kind, scope, path, before, after, secret }: ChangeRow, show: Show): Row {
  const hasMarkers = kind === 'pillar' || kind === 'schema';
  const read = (side: Value | undefined) => (side === undefined || hasMarkers ? side : outlineOf(side));
  const { text, diff } = show(
    { before: read(before), after: read(after) },
    kind === 'pillar' ? path : undefined,
  );
  const isHidden = secret && before === undefined && after === undefined;
  return {
    cells: [`${SIGNS[op] ?? op} ${visibleName(scope)}`, visibleName(path), isHidden ? '(secret)' : text],
    diff,
  };
}

function summaryOf(
  { problems, problems_more: more = 0, counts, effects }: PlacedPlan,
  total: number,
): string {
  if (problems.length > 0)
    return `The files cannot be applied: ${quantity(problems.length + more, 'problem')}.`;
  if (counts === undefined || total === 0) return 'No changes. The files match the estate.';
  const reach = effects?.affected === 0 ? ' The changes affect no existing minion.' : '';
  return `${counts.created} to create, ${counts.updated} to change, ${counts.deleted} to delete.${reach}`;
}

function protectionText({ id, approvals, via }: NonNullable<Plan['protections']>[number]): string {
  const unless = via === undefined ? '' : `, unless it is applied by the CI for ${via}`;
  return `* ${escapeLine(`Protection ${id} needs ${quantity(approvals, 'approval')}${unless}.`)}`;
}

function problemText({ code, file, line, detail }: PlacedPlan['problems'][number]): string {
  const place = file === undefined ? '' : `${file}${line === undefined ? '' : `:${line}`}: `;
  return `! ${escapeLine(`${code === 'drift' || code === 'schema' ? `${code}: ` : ''}${place}${detail}`)}`;
}

function labelSecret({ secret, after = null }: Effects['changes'][number]): string {
  return secret === 'lost' && typeof after !== 'object' ? '(no longer encrypted)' : `(secret ${secret})`;
}

/** Lists removed values first, then secrets. */
function effectRows(
  { effects, outcome }: Pick<PlacedPlan, 'effects' | 'outcome'>,
  show: Show,
  label = labelSecret,
): Row[] {
  const rank = ({ after, secret }: Effects['changes'][number]) => (after === undefined ? 0 : secret ? 1 : 2);
  return (effects?.changes ?? [])
    .map((row, i) => ({ ...outcome?.coverage[i], ...row }))
    .sort((a, b) => rank(a) - rank(b))
    .map((row) => {
      const sign = row.before === undefined ? '+' : row.after === undefined ? '-' : '~';
      const { text, diff } = show(
        { before: outlineOfEffect(row.before), after: outlineOfEffect(row.after) },
        row.path,
      );
      const what = [text, row.secret === undefined ? '' : label(row)].join(' ').trim();
      return { cells: [`${sign} ${pathText(row)}`, what, describeWho(row)], diff };
    });
}

function pathText({ path, env }: { path: string; env?: string | undefined }): string {
  return `${visibleName(path)}${env === undefined ? '' : ` (in ${visibleName(env)})`}`;
}

function aligned(rows: readonly Row[]): (string | Line)[] {
  const widthOf = (column: number) =>
    Math.min(WIDEST_COLUMN, Math.max(0, ...rows.map(({ cells }) => cells[column]?.length ?? 0)));
  const widths = [widthOf(0), widthOf(1)];
  return rows.flatMap(({ cells, diff }) => {
    const padded = cells.map((cell, i) => cell.padEnd(widths[i] ?? 0)).filter((cell) => cell !== '');
    return [padded.join('   ').trimEnd(), ...diff];
  });
}

/** The API's response, with a file and line added to each problem. */
export function planJson(plan: PlacedPlan, { values }: { values: boolean }): Value {
  const bare = <R extends Sides>(rows: R[]) =>
    values ? rows : rows.map(({ before: _, after: __, ...row }) => row);
  const { changes, effects } = plan;
  const shown = {
    ...plan,
    changes: changes && bare(changes),
    effects: effects && { ...effects, changes: bare(effects.changes) },
  };
  return encodeTree(tolerant(zPlacedPlan), shown);
}

export function planText({ summary, warning, sections, digest }: PlanView): string {
  const alert = warning && styleText(['bold', 'red'], warning, { stream: process.stdout });
  const ending = [alert, summary, digest && `Digest: ${digest}`].filter((line) => line !== undefined);
  return [...sectionsText(sections), ...ending].join('\n');
}

/** Formats sections for standard output, with colored diffs if it is a terminal that allows color. */
export function sectionsText(sections: PlanView['sections']): string[] {
  const styled = (line: string | Line) => {
    if (typeof line === 'string') return line;
    const color = COLORS[line.role];
    return `  ${color === undefined ? detailText(line) : styleText(color, detailText(line), { stream: process.stdout })}`;
  };
  return sections.flatMap(({ title, lines, more }) => [
    title,
    ...[...lines, ...(more > 0 ? [`and ${more} more`] : [])].map((line) => `  ${styled(line)}`),
  ]);
}
