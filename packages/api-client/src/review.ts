// Arranges everything that a plan or a proposal knows for its reviewer, worst news first. The terminal, Markdown and
// the console all render these sections, and only escape and style them. Also runs in the browser.
import type {
  ChangeRow,
  Coverage,
  Effects,
  Plan,
  PlanOutcome,
  ProposalPlan,
  ProposalView,
} from '@colonnade/contracts';
import { quantity } from '@colonnade/contracts/words';
import { outlineOfEffect, type Sides, withProtectedMinions } from '@colonnade/value/changes';
import type { Value } from '@colonnade/value/json';
import { outlineOf } from '@colonnade/value/outline';

/** `!` marks a problem, `-` a removal, and `*` a note. */
type RemarkRow = { kind: 'remark'; sign: '!' | '-' | '*' | ''; text: string };
/** A changed record. `sides` holds its values as outlines. */
export type RecordRow = { kind: 'record'; change: Change; sides: Sides };
/** The change to one path, for some minions. A row without `sides` is a fault, which `remark` describes. */
export type EffectRow = {
  kind: 'effect';
  path: string;
  env?: string | undefined;
  who: Who;
  sides?: Sides;
  remark?: string | undefined;
};
/** A pillar whose proposed secrets a reviewer can reveal. */
type SecretRow = { kind: 'secret'; secret: NonNullable<ProposalPlan['secrets']>[number] };
export type ReviewRow = RemarkRow | RecordRow | EffectRow | SecretRow;

/** `title` contains no user text, and `more` counts the rows that are left out. */
export type ReviewSection = {
  id: string;
  title: string;
  rows: ReviewRow[];
  more: number;
  isAlarming?: boolean;
};

type Who = Pick<Effects['changes'][number], 'count' | 'minions' | 'new_minion'> & Coverage;
/** A closed proposal keeps only the names of its changes. */
type Change = ProposalView['changes'][number] & Partial<ChangeRow>;
type Problem = string | (Plan['problems'][number] & { file?: string | undefined });
type Written = NonNullable<ProposalView['written']>;

/** A plan of files, the plan of a proposal, or a part of either. */
export type Reviewed = Partial<Omit<Plan & ProposalPlan, 'problems' | 'changes'>> &
  Partial<Pick<Written, 'skipped'>> & { problems?: readonly Problem[]; changes?: readonly Change[] };

/** Doesn't compile while a field is left over, so that a new field can't be forgotten. */
function leavesOut(_fields: Record<string, never>): void {}

/** @param refusal the title for the reasons why it cannot be applied */
export function reviewOf(reviewed: Reviewed, refusal = 'Refused'): ReviewSection[] {
  const { problems = [], problems_more, skipped = [], changes = [], changes_more, ...others } = reviewed;
  const {
    effects,
    newly_protected: entering,
    more_paths = [],
    outcome,
    secrets: proposed = [],
    ...last
  } = others;
  // The summary and the approvals show the last six, the notes repeat `misfits`, and the rows repeat `moves`.
  const {
    protections = [],
    notes = [],
    misfits,
    moves,
    clock,
    digest,
    counts,
    authors,
    needs,
    may,
    ...unshown
  } = last;
  leavesOut(unshown);
  const {
    coverage,
    effects_more,
    warnings = [],
    secrets = [],
    secrets_more,
    ...rest
  } = outcome ?? NO_OUTCOME;
  const { needs: permissions = [], problem_fields, ...unshownOutcome } = rest;
  leavesOut(unshownOutcome);

  const removed = secrets.filter(({ op }) => op === 'remove');
  const kept = secrets.filter(({ op }) => op !== 'remove');
  const listsMisfits = problems.some((one) => typeof one !== 'string' && one.code === 'schema');
  const alarms = [
    section('refused', refusal, remarks('!', problems.map(describeProblem)), problems_more),
    section(
      'broken',
      'Broken references: these minions would get no pillar at all',
      brokenRows(effects, entering),
    ),
    section('misfits', 'Schema violations', listsMisfits ? [] : misfitRows(effects)),
    section('skipped', 'Skipped checks', remarks('!', skipped)),
    section(
      'removed',
      'Secrets that are removed',
      details('-', removed),
      kept.length === 0 ? secrets_more : 0,
    ),
    section('warnings', 'Warnings', details('!', warnings)),
  ];
  return [
    ...alarms.map((one) => ({ ...one, isAlarming: true })),
    section('secrets', 'Secrets', details('*', kept), secrets_more),
    section('changes', 'Changes', changes.map(recordRow), changes_more),
    ...valueSections('effects', effects, outcome),
    ...valueSections('entering', entering),
    section('paths', 'More paths that change for protected minions', remarks('', more_paths)),
    section(
      'proposed',
      'Proposed secrets',
      proposed.map((secret) => ({ kind: 'secret', secret })),
    ),
    section(
      'permissions',
      'Permissions',
      permissions.flatMap((one) => details(one.missing ? '!' : '*', [one])),
    ),
    section('protections', 'Protections', remarks('*', protections.map(describeProtection))),
    section('notes', 'Notes', remarks('*', notes)),
  ].filter(({ rows }) => rows.length > 0);
}

/** Reviews what an applied proposal or an emergency wrote. */
export function reviewOfWritten({ secrets, secrets_more, ...written }: Written): ReviewSection[] {
  const { changes, changes_more, skipped, ...unshown } = written;
  leavesOut(unshown);
  return reviewOf({ changes, changes_more, skipped, outcome: { ...NO_OUTCOME, secrets, secrets_more } });
}

const NO_OUTCOME: PlanOutcome = { coverage: [] };

function section(id: string, title: string, rows: ReviewRow[], more = 0): ReviewSection {
  return { id, title, rows, more };
}

function remarks(sign: RemarkRow['sign'], texts: readonly string[]): RemarkRow[] {
  return texts.map((text) => ({ kind: 'remark', sign, text }));
}

function details(sign: RemarkRow['sign'], items: readonly { detail: string }[]): RemarkRow[] {
  return items.map(({ detail }) => ({ kind: 'remark', sign, text: detail }));
}

function describeProblem(problem: Problem): string {
  if (typeof problem === 'string') return problem;
  const { code, file, line, detail } = problem;
  const place = file === undefined ? '' : `${file}${line === undefined ? '' : `:${line}`}: `;
  return `${code === 'drift' || code === 'schema' ? `${code}: ` : ''}${place}${detail}`;
}

function describeProtection({ id, approvals, via }: NonNullable<Plan['protections']>[number]): string {
  const unless = via === undefined ? '' : `, unless it is applied by the CI for ${via}`;
  return `Protection ${id} needs ${quantity(approvals, 'approval')}${unless}.`;
}

function recordRow(row: Change): RecordRow {
  const change = withProtectedMinions(row);
  const hasMarkers = change.kind === 'pillar' || change.kind === 'schema';
  const read = (side: Value | undefined) => (side === undefined || hasMarkers ? side : outlineOf(side));
  return { kind: 'record', change, sides: { before: read(change.before), after: read(change.after) } };
}

/** A minion that becomes protected may have had its broken reference before, so that only `entering` lists it. */
function brokenRows(effects: Effects | undefined, entering: Effects | undefined): EffectRow[] {
  const keysOf = ({ env, path, minions }: Effects['broken'][number]) =>
    minions.map((minion) => JSON.stringify([env, path, minion]));
  const listed = new Set(effects?.broken.flatMap(keysOf));
  const earlier = (entering?.broken ?? []).filter((row) => keysOf(row).some((key) => !listed.has(key)));
  return [...(effects?.broken ?? []), ...earlier].map(({ path, env, reason, ...who }) => {
    return { kind: 'effect', path, env, who, remark: reason };
  });
}

function misfitRows(effects: Effects | undefined): EffectRow[] {
  return (effects?.misfits ?? []).map(({ name: _, path, env, reason, scope, ...who }) => {
    return { kind: 'effect', path, env, who, remark: `${reason}, by the schema in ${scope}` };
  });
}

/** Lists removed values first, then secrets. */
function valueSections(id: 'effects' | 'entering', effects: Effects | undefined, outcome?: PlanOutcome) {
  if (effects === undefined) return [];
  // Broken references and schema violations have sections of their own.
  const { affected, changes, more, broken, misfits, ...unshown } = effects;
  leavesOut(unshown);
  const rank = ({ after, secret }: Effects['changes'][number]) => (after === undefined ? 0 : secret ? 1 : 2);
  const rows = changes
    .map((row, i) => ({ ...outcome?.coverage[i], ...row }))
    .sort((a, b) => rank(a) - rank(b))
    .map(({ path, env, before, after, secret, ...who }): EffectRow => {
      const sides = { before: outlineOfEffect(before), after: outlineOfEffect(after) };
      // A newly protected minion's pillar has no earlier side, so its secrets are not necessarily new.
      const remark = secret && (id === 'entering' ? 'secret' : describeSecret(secret, after));
      return { kind: 'effect', path, env, who, sides, remark };
    });
  const title =
    id === 'effects'
      ? `Effects on ${quantity(affected, 'minion')}`
      : `Pillars of ${quantity(affected, 'newly protected minion')}`;
  const cut = outcome?.effects_more;
  const count = cut === undefined ? '' : ` (${quantity(cut, 'pillar has', 'pillars have')} more changes)`;
  return [section(id, more ? `${title}, not all shown${count}` : title, rows)];
}

function describeSecret(secret: string, after: Value = null): string {
  return secret === 'lost' && typeof after !== 'object' ? 'no longer encrypted' : `secret ${secret}`;
}
