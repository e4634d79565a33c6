import { createHash } from 'node:crypto';
import {
  type ChangeRow,
  COLLECTIONS_PILLAR_PATH,
  type Effects,
  formatFileScope,
  type Plan,
  type PlanOutcome,
  type ProposalChangeRow,
} from '@colonnade/contracts';
import type { ProtectionRecord } from '@colonnade/estate-store';
import { stringifyOrdered, toOrderedObject, type Value } from '@colonnade/value';
import { computeRecordFingerprint } from '../bulk/plan.ts';
import { buildChangeRows, buildMoveRow, getChangeOp, limitChangeRows, separateMoves } from './change-rows.ts';
import type { ComparisonContext, FileDifference } from './comparison.ts';
import { describeKeptPillars, MAX_KEPT_LISTED } from './kept-pillars.ts';

const MAX_LISTED_ITEMS = 100;

export function buildPlanReport(
  comparison: ComparisonContext,
  effects?: Effects,
  protections: readonly ProtectionRecord[] = [],
  outcome?: Partial<PlanOutcome>,
): Plan {
  const { estate, differences, problems, notes } = comparison;
  const count = (op: ChangeRow['op']) =>
    differences.filter((difference) => getChangeOp(difference) === op).length;
  const changes = differences.map(({ planned }) => stringifyOrdered(computeRecordFingerprint(planned)));
  const limitedRows = limitChangeRows(differences.flatMap(buildRows));
  const kept = comparison.kept.slice(0, MAX_KEPT_LISTED);
  const moreKept = comparison.kept.length - kept.length;
  const keptNotes = describeKeptPillars(
    kept.map(({ pillar }) => pillar),
    moreKept,
  );
  return {
    clock: estate.clock.tick,
    digest: computePlanDigest(changes, effects, protections),
    counts: { created: count('create'), updated: count('update'), deleted: count('delete') },
    ...limitedRows,
    ...separateMoves(limitedRows.changes),
    problems: problems.slice(0, MAX_LISTED_ITEMS).map(({ field: _, ...problem }) => problem),
    problems_more: Math.max(0, problems.length - MAX_LISTED_ITEMS),
    notes: [...keptNotes, ...notes].slice(0, MAX_LISTED_ITEMS),
    kept:
      kept.length === 0
        ? undefined
        : kept.map(({ scope, pillar }) => ({ scope: formatFileScope(scope), name: pillar.name })),
    kept_more: moreKept || undefined,
    protections:
      protections.length === 0
        ? undefined
        : protections.map(({ id, approvals, via }) => ({ id, approvals, via })),
    effects,
    withheld: effects?.withheld,
    outcome: buildPlanOutcome(comparison, outcome),
  };
}

function buildPlanOutcome(
  { problems, secrets }: ComparisonContext,
  outcome?: Partial<PlanOutcome>,
): Plan['outcome'] {
  const fields = problems.slice(0, MAX_LISTED_ITEMS).map(({ field = '' }) => field);
  const hasFields = fields.some((field) => field !== '');
  if (outcome === undefined && !hasFields) return undefined;
  // If a record was rejected, it is unknown whether the secrets that it names stay.
  const sortedSecrets = outcome
    ? secrets.toSorted((a, b) => Number(b.op === 'remove') - Number(a.op === 'remove'))
    : [];
  return {
    coverage: [],
    ...outcome,
    secrets: sortedSecrets.length > 0 ? sortedSecrets.slice(0, MAX_LISTED_ITEMS) : undefined,
    secrets_more:
      sortedSecrets.length > MAX_LISTED_ITEMS ? sortedSecrets.length - MAX_LISTED_ITEMS : undefined,
    problem_fields: hasFields ? fields : undefined,
  };
}

function buildRows(difference: FileDifference): ProposalChangeRow[] {
  const { pillar, schema, planned, before, after, hidden, stored, movedFrom } = difference;
  const { kind } = planned;
  const scope = formatFileScope(difference.scope);
  const compared = { kind, scope, name: (pillar ?? schema)?.name, before, after, hidden };
  const rows = buildChangeRows(compared);
  if (movedFrom === undefined || stored === undefined || pillar === undefined) return rows;
  return [buildMoveRow(compared, { scope: formatFileScope(movedFrom), name: stored.name }), ...rows];
}

/**
 * The digest omits counts, sample minions and rule-based memberships, so that a new minion does not invalidate a plan.
 * Approvals store it, so a change to it voids them.
 */
export function computePlanDigest(
  changes: readonly string[],
  effects: Effects | undefined,
  protections: readonly ProtectionRecord[],
): string {
  // A blocked row shows a value that no minion gets, such as one with a placeholder for a missing grain.
  const valueChanges = (effects?.changes ?? []).filter(
    (row) => row.path !== COLLECTIONS_PILLAR_PATH && !row.blocked,
  );
  const rows = valueChanges.map(({ path, env, before, after, secret }) => {
    const fields = Object.entries({ path, env, before, after, secret });
    return stringifyOrdered(
      toOrderedObject(fields.filter((field): field is [string, Value] => field[1] !== undefined)),
    );
  });
  return createHash('sha256')
    .update(
      [...changes.toSorted(), '', ...rows.sort(), ...protections.map(({ id, tick }) => `${id}@${tick}`)].join(
        '\n',
      ),
    )
    .digest('hex');
}
