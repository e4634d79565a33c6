import {
  type ChangeRow,
  clipText,
  encodeTree,
  type Plan,
  quantity,
  tolerant,
  zPlan,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { z } from 'zod';
import { escapeLine } from '../terminal/escape.ts';
import { outlineText } from '../terminal/outline-text.ts';

/**
 * A plan prepared for display in any format. The titles and summary contain no user text, and the lines are escaped.
 */
export type PlanView = {
  summary: string;
  sections: { title: string; lines: string[]; more: number }[];
  /** Undefined if the plan cannot be applied or changes nothing. */
  digest: string | undefined;
};

/** A plan whose problems include file names. If the files are invalid, it contains only the problems. */
const zPlacedPlan = zPlan.partial().extend({
  problems: z.array(zPlan.shape.problems.element.extend({ file: z.string().optional() })),
});
export type PlacedPlan = z.output<typeof zPlacedPlan>;

type Effects = NonNullable<Plan['effects']>;
type Sides = { before?: Value | undefined; after?: Value | undefined };

const VALUE_CHARS = 200;
const NAME_CHARS = 200;
const WIDEST_COLUMN = 40;
const MINIONS_SHOWN = 3;
const SIGNS = { create: '+', update: '~', delete: '-' } as const;

export function viewPlan(plan: PlacedPlan, { values }: { values: boolean }): PlanView {
  const { problems, notes = [], counts } = plan;
  const sections = [
    { title: 'Refused', lines: problems.map(problemText), more: plan.problems_more ?? 0 },
    ...viewChanges(plan, { values }),
    { title: 'Protections', lines: (plan.protections ?? []).map(protectionText), more: 0 },
    { title: 'Notes', lines: notes.map((note) => `* ${escapeLine(note)}`), more: 0 },
  ];
  const total = counts === undefined ? 0 : counts.created + counts.updated + counts.deleted;
  return {
    summary: summaryOf(plan, total),
    sections: sections.filter(({ lines }) => lines.length > 0),
    digest: problems.length === 0 && total > 0 ? plan.digest : undefined,
  };
}

/** Builds the sections that show the changed records and their effects on minions. */
export function viewChanges(
  { changes = [], changes_more: more = 0, effects }: Pick<PlacedPlan, 'changes' | 'changes_more' | 'effects'>,
  { values, valueChars = VALUE_CHARS }: { values: boolean; valueChars?: number },
): PlanView['sections'] {
  const sidesOf = (sides: Sides) => (values ? sidesText(sides, valueChars) : '');
  const cellChars = 2 * valueChars + NAME_CHARS;
  const rowOf = (one: ChangeRow) => {
    const isHidden = one.secret && one.before === undefined && one.after === undefined;
    return [`${SIGNS[one.op] ?? one.op} ${one.scope}`, one.path, isHidden ? '(secret)' : sidesOf(one)];
  };
  const title = `Effects on ${quantity(effects?.affected ?? 0, 'minion')}${effects?.more ? ', not all shown' : ''}`;
  return [
    { title: 'Changes', lines: aligned(changes.map(rowOf), cellChars), more },
    { title, lines: aligned(effectRows(effects, sidesOf), cellChars), more: 0 },
  ];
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

/** Lists removed values first, then secrets. */
function effectRows(effects: Effects | undefined, sidesOf: (sides: Sides) => string): string[][] {
  const rank = ({ after, secret }: Effects['changes'][number]) => (after === undefined ? 0 : secret ? 1 : 2);
  return (effects?.changes ?? [])
    .toSorted((a, b) => rank(a) - rank(b))
    .map((row) => {
      const sign = row.before === undefined ? '+' : row.after === undefined ? '-' : '~';
      const what = [sidesOf(row), row.secret === undefined ? '' : `(secret ${row.secret})`].join(' ').trim();
      return [
        `${sign} ${row.path}${row.env === undefined ? '' : ` (in ${row.env})`}`,
        what,
        minionsText(row),
      ];
    });
}

function minionsText({ count, minions, new_minion: isForNew }: Effects['changes'][number]): string {
  const shown = minions.slice(0, MINIONS_SHOWN).join(', ');
  const present = count > MINIONS_SHOWN ? `${quantity(count, 'minion')}: ${shown}, …` : shown;
  return [present, isForNew ? 'new minions' : ''].filter((part) => part !== '').join('; ');
}

function sidesText({ before, after }: Sides, chars: number): string {
  const shown = [before, after].filter((value) => value !== undefined);
  return shown.map((value) => clipText(escapeLine(outlineText(value)), chars)).join(' -> ');
}

function aligned(rows: readonly (readonly string[])[], cellChars: number): string[] {
  const cells = rows.map((row) => row.map((cell) => clipText(escapeLine(cell), cellChars)));
  const widthOf = (column: number) =>
    Math.min(WIDEST_COLUMN, Math.max(0, ...cells.map((row) => row[column]?.length ?? 0)));
  const widths = [widthOf(0), widthOf(1)];
  return cells.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('   ')
      .trimEnd(),
  );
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

export function planText({ summary, sections, digest }: PlanView): string {
  const parts = sections.flatMap(({ title, lines, more }) => [
    title,
    ...[...lines, ...(more > 0 ? [`and ${more} more`] : [])].map((line) => `  ${line}`),
  ]);
  return [...parts, summary, ...(digest === undefined ? [] : [`Digest: ${digest}`])].join('\n');
}
