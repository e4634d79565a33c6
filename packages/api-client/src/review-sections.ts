// Arranges everything that a plan or a proposal knows for its reviewer, worst news first. The terminal, Markdown and
// the console all render these sections, and only escape and style them. Also runs in the browser.

import type {
  ChangeRow,
  EffectCollectionCoverage,
  Effects,
  Plan,
  PlanOutcome,
  ProposalPlan,
  ProposalView,
} from '@colonnade/contracts';
import { LOOKUP_EFFECT_PREFIX, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts/lookup-names';
import { formatQuantity } from '@colonnade/contracts/plural';
import { parseServiceKey } from '@colonnade/contracts/service-members';
import {
  type BeforeAfterOutlines,
  effectValueToOutline,
  restateAsCoverageChange,
} from '@colonnade/value/changes';
import type { Value } from '@colonnade/value/json';
import { valueToOutline } from '@colonnade/value/outline';

/** `!` marks a problem, `-` a removal, and `*` a note. */
type RemarkRow = { kind: 'remark'; sign: '!' | '-' | '*' | ''; text: string };
/** A changed record. `sides` holds its values as outlines. */
export type ChangedRecordRow = { kind: 'record'; change: ReviewChange; sides: BeforeAfterOutlines };
/** The change to one path, for some minions. A row without `sides` is a problem, which `remark` describes. */
export type MinionEffectRow = {
  kind: 'effect';
  path: string;
  env?: string | undefined;
  affected: AffectedMinions;
  sides?: BeforeAfterOutlines;
  remark?: string | undefined;
  /** The path is that of a secret that the minions may look up, and is not in their pillars. */
  isLookup?: boolean;
};
/** A pillar whose proposed secrets a reviewer can reveal. */
type SecretRow = { kind: 'secret'; secret: NonNullable<ProposalPlan['secrets']>[number] };
export type ReviewRow = RemarkRow | ChangedRecordRow | MinionEffectRow | SecretRow;

/** `title` contains no user text, and `omittedCount` counts the rows that are left out. */
export type ReviewSection = {
  id: string;
  title: string;
  rows: ReviewRow[];
  omittedCount: number;
  isAlarming?: boolean;
};

type AffectedMinions = Pick<Effects['changes'][number], 'count' | 'minions' | 'new_minion'> &
  EffectCollectionCoverage;
/** An erased proposal has only the names of its changes. */
type ReviewChange = ProposalView['changes'][number] & Partial<ChangeRow>;
type ReviewProblem = string | (Plan['problems'][number] & { file?: string | undefined });
type WrittenChanges = NonNullable<ProposalView['written']>;

/** A plan of files, the plan of a proposal, or a part of either. */
export type ReviewInput = Partial<Omit<Plan & ProposalPlan, 'problems' | 'changes'>> &
  Partial<Pick<WrittenChanges, 'skipped'>> & {
    problems?: readonly ReviewProblem[];
    changes?: readonly ReviewChange[];
  };

/** Doesn't compile while a field is left over, so that a new field can't be forgotten. */
function assertNoFieldsLeft(_fields: Record<string, never>): void {}

/** @param refusalTitle the title for the reasons why it cannot be applied */
export function buildReviewSections(input: ReviewInput, refusalTitle = 'Refused'): ReviewSection[] {
  const { problems = [], problems_more, skipped = [], changes = [], changes_more, ...otherFields } = input;
  const {
    effects,
    withheld,
    newly_protected: newlyProtected,
    more_paths = [],
    outcome,
    secrets: proposedSecrets = [],
    ...remainingFields
  } = otherFields;
  // The summary and the approvals show the last eight, the notes repeat `misfits` and `kept`, and the rows repeat `moves`.
  const {
    protections = [],
    notes = [],
    misfits,
    kept,
    kept_more,
    moves,
    clock,
    digest,
    counts,
    authors,
    approver_groups,
    needs,
    approval_refusal,
    may,
    ...unhandledFields
  } = remainingFields;
  assertNoFieldsLeft(unhandledFields);
  const {
    coverage,
    effects_more,
    warnings = [],
    secrets = [],
    secrets_more,
    ...rest
  } = outcome ?? NO_OUTCOME;
  const { needs: permissions = [], problem_fields, ...unhandledOutcomeFields } = rest;
  assertNoFieldsLeft(unhandledOutcomeFields);

  const removedSecrets = secrets.filter(({ op }) => op === 'remove');
  const keptSecrets = secrets.filter(({ op }) => op !== 'remove');
  const hasSchemaProblems = problems.some(
    (problem) => typeof problem !== 'string' && problem.code === 'schema',
  );
  const alarms = [
    buildSection('refused', refusalTitle, buildRemarkRows('!', problems.map(describeProblem)), problems_more),
    buildSection(
      'broken',
      'Broken references: these minions would get no pillar at all',
      buildBrokenReferenceRows(effects, newlyProtected),
    ),
    buildSection('misfits', 'Schema violations', hasSchemaProblems ? [] : buildViolationRows(effects)),
    buildSection('skipped', 'Skipped checks', buildRemarkRows('!', skipped)),
    buildSection(
      'removed',
      'Secrets that are removed',
      buildDetailRows('-', removedSecrets),
      keptSecrets.length === 0 ? secrets_more : 0,
    ),
    buildSection('warnings', 'Warnings', buildDetailRows('!', warnings)),
  ];
  return [
    ...alarms.map((section) => ({ ...section, isAlarming: true })),
    buildSection('secrets', 'Secrets', buildDetailRows('*', keptSecrets), secrets_more),
    buildSection('changes', 'Changes', changes.map(buildRecordRow), changes_more),
    ...buildValueSections('effects', effects, outcome),
    buildSection(
      'withheld',
      'Not shown',
      buildRemarkRows('*', describeWithheld(withheld, effects?.withheld_in_part)),
    ),
    ...buildValueSections('entering', newlyProtected),
    buildSection('paths', 'More paths that change for protected minions', buildRemarkRows('', more_paths)),
    buildSection(
      'proposed',
      'Proposed secrets',
      proposedSecrets.map((secret) => ({ kind: 'secret', secret })),
    ),
    buildSection(
      'permissions',
      'Permissions',
      permissions.flatMap((permission) => buildDetailRows(permission.missing ? '!' : '*', [permission])),
    ),
    buildSection('protections', 'Protections', buildRemarkRows('*', protections.map(describeProtection))),
    buildSection('notes', 'Notes', buildRemarkRows('*', notes)),
  ].filter(({ rows }) => rows.length > 0);
}

/** Reviews what an applied proposal or an emergency wrote. */
export function buildAppliedReviewSections({
  secrets,
  secrets_more,
  ...written
}: WrittenChanges): ReviewSection[] {
  const { changes, changes_more, skipped, ...unhandledFields } = written;
  assertNoFieldsLeft(unhandledFields);
  return buildReviewSections({
    changes,
    changes_more,
    skipped,
    outcome: { ...NO_OUTCOME, secrets, secrets_more },
  });
}

const NO_OUTCOME: PlanOutcome = { coverage: [] };

function buildSection(id: string, title: string, rows: ReviewRow[], omittedCount = 0): ReviewSection {
  return { id, title, rows, omittedCount };
}

function buildRemarkRows(sign: RemarkRow['sign'], texts: readonly string[]): RemarkRow[] {
  return texts.map((text) => ({ kind: 'remark', sign, text }));
}

function buildDetailRows(sign: RemarkRow['sign'], items: readonly { detail: string }[]): RemarkRow[] {
  return items.map(({ detail }) => ({ kind: 'remark', sign, text: detail }));
}

function describeProblem(problem: ReviewProblem): string {
  if (typeof problem === 'string') return problem;
  const { code, file, line, detail } = problem;
  const location = file === undefined ? '' : `${file}${line === undefined ? '' : `:${line}`}: `;
  return `${code === 'drift' || code === 'schema' ? `${code}: ` : ''}${location}${detail}`;
}

function describeProtection({ id, approvals, via }: NonNullable<Plan['protections']>[number]): string {
  const exception = via === undefined ? '' : `, unless it is applied by the CI for ${via}`;
  return `Protection ${id} needs ${formatQuantity(approvals, 'approval')}${exception}.`;
}

function buildRecordRow(row: ReviewChange): ChangedRecordRow {
  const change = restateAsCoverageChange(row);
  const hasMarkers = change.kind === 'pillar' || change.kind === 'schema';
  const toSideOutline = (side: Value | undefined) =>
    side === undefined || hasMarkers ? side : valueToOutline(side);
  return {
    kind: 'record',
    change,
    sides: { before: toSideOutline(change.before), after: toSideOutline(change.after) },
  };
}

/** A minion that becomes protected may have had its broken reference before, so that only `entering` lists it. */
function buildBrokenReferenceRows(
  effects: Effects | undefined,
  newlyProtected: Effects | undefined,
): MinionEffectRow[] {
  const listRowKeys = ({ env, path, minions }: Effects['broken'][number]) =>
    minions.map((minion) => JSON.stringify([env, path, minion]));
  const listedKeys = new Set(effects?.broken.flatMap(listRowKeys));
  const preexistingRows = (newlyProtected?.broken ?? []).filter((row) =>
    listRowKeys(row).some((key) => !listedKeys.has(key)),
  );
  return [...(effects?.broken ?? []), ...preexistingRows].map(({ path, env, reason, ...affected }) => {
    return { kind: 'effect', path, env, affected, remark: reason };
  });
}

function buildViolationRows(effects: Effects | undefined): MinionEffectRow[] {
  return (effects?.misfits ?? []).map(({ name: _, path, env, reason, scope, ...affected }) => {
    return { kind: 'effect', path, env, affected, remark: `${reason}, by the schema in ${scope}` };
  });
}

function describeWithheld(withheld = 0, inPart = 0): string[] {
  const lines: string[] = [];
  if (withheld > 0)
    lines.push(
      `This also reaches ${formatQuantity(withheld, 'minion')} with values that your team may not read.`,
    );
  if (inPart > 0)
    lines.push(
      `Lookup secrets or environments that your team may not read could also change for ${formatQuantity(inPart, 'affected minion')}.`,
    );
  return lines;
}

const WITHHELD_REMARK = 'your team may not read whether another secret applies without this one';

/** Lists removed values first, then secrets. */
function buildValueSections(id: 'effects' | 'entering', effects: Effects | undefined, outcome?: PlanOutcome) {
  if (effects === undefined) return [];
  // Broken references and schema violations have sections of their own, as do the withheld minions. The plan repeats `more_names`.
  const {
    affected,
    changes,
    more,
    broken,
    misfits,
    more_names,
    withheld,
    withheld_in_part,
    ...unhandledFields
  } = effects;
  assertNoFieldsLeft(unhandledFields);
  const rank = ({ after, secret }: Effects['changes'][number]) => (after === undefined ? 0 : secret ? 1 : 2);
  const rows = changes
    .map((row, i) => ({ ...outcome?.coverage[i], ...row }))
    .sort((a, b) => rank(a) - rank(b))
    .map(
      ({
        path,
        env,
        before,
        after,
        secret,
        blocked: _,
        withheld: isWithheld,
        ...affectedMinions
      }): MinionEffectRow => {
        const sides = { before: effectValueToOutline(before), after: effectValueToOutline(after) };
        // A newly protected minion's pillar has no earlier side, so its secrets are not necessarily new.
        const remark = isWithheld
          ? WITHHELD_REMARK
          : secret && (id === 'entering' ? 'secret' : describeSecret(secret, after));
        const row: MinionEffectRow = { kind: 'effect', path, env, affected: affectedMinions, sides, remark };
        if (!path.startsWith(LOOKUP_EFFECT_PREFIX + LOOKUP_PILLAR_PREFIX)) return row;
        const name = path.slice(LOOKUP_EFFECT_PREFIX.length).replace(/;env=\*$/u, ' in other environments');
        return { ...row, path: name, isLookup: true };
      },
    );
  const title =
    id === 'effects'
      ? `Effects on ${describeAffected(effects)}`
      : `Pillars of ${formatQuantity(affected, 'newly protected minion')}`;
  const truncatedCount = outcome?.effects_more;
  const count =
    truncatedCount === undefined
      ? ''
      : ` (${formatQuantity(truncatedCount, 'pillar has', 'pillars have')} more changes)`;
  return [buildSection(id, more ? `${title}, not all shown${count}` : title, rows)];
}

/** `affected` includes services, and a row names only ten, so they can be told apart only if the rows name all. */
function describeAffected({ affected, changes, broken }: Effects): string {
  const named = [...new Set([...changes, ...broken].flatMap(({ minions }) => minions))];
  const serviceCount = named.filter((key) => parseServiceKey(key) !== undefined).length;
  if (serviceCount === 0 || named.length !== affected) return formatQuantity(affected, 'minion');
  const services = formatQuantity(serviceCount, 'service');
  if (serviceCount === affected) return services;
  return `${formatQuantity(affected - serviceCount, 'minion')} and ${services}`;
}

function describeSecret(secret: string, after: Value = null): string {
  return secret === 'lost' && typeof after !== 'object' ? 'no longer encrypted' : `secret ${secret}`;
}
