// The permissions that each change needs, whether it is a direct write, a proposal, an import or an apply. A route
// checks earlier only to guard what it reads or decrypts.
import { ColonnadeError, minionTarget, type Permission } from '@colonnade/contracts';
import { getExplicitCollections, isEndState, type MinionRecord } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import {
  createPermissionFilter,
  requireInventorySender,
  requirePermission,
  requirePermissionOn,
  requireSaltControlNamePermission,
} from '../../auth/rights.ts';
import type {
  ChangeEntryPoint,
  ChangeEvaluation,
  ChangeProblem,
  MinionRecordChange,
  PillarRecordChange,
  RecordChange,
} from '../../estate/pipeline-types.ts';
import { isMinionGeneratedPillar } from '../../generated-values/slots.ts';
import { ENTRY_POINT_RULES, isCheckEnforced } from '../entry-points.ts';
import type { ChangeCheck } from './check.ts';
import { authorizeSecretPlacement, type SecretPlacementDeps } from './secret-placement.ts';

export const permissionCheck: ChangeCheck = {
  name: 'rights',
  finds: 'a missing permission',
  reads: 'records',
  async run(deps, { door, principal, records }) {
    if (principal !== undefined)
      for (const record of records) await authorizeRecordChange(deps, principal, door, record);
    return [];
  },
};

/** The permissions for the records that no scope covers. */
const ESTATE_WIDE_PERMISSIONS = {
  authority: 'key:write',
  history: 'pillar:purge-history',
  master: 'master:write',
  protection: 'review:write',
  repository: 'review:write',
  schema: 'pillar:write',
} as const satisfies Record<string, Permission>;

/**
 * A new kind of record doesn't compile until it has a case here or a row in `ESTATE_WIDE_PERMISSIONS`.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeRecordChange(
  deps: SecretPlacementDeps,
  principal: Principal,
  entryPoint: ChangeEntryPoint,
  record: RecordChange,
): Promise<void> {
  const { id: tgtId, master = '' } = record;
  if (ENTRY_POINT_RULES[entryPoint].copiesRecords)
    for (const permission of listCopyPermissions(principal, record))
      requirePermission(principal.access.estateWide, permission);
  switch (record.kind) {
    case 'pillar':
      return await authorizePillar(deps, principal, entryPoint, record);
    case 'collection':
      return await authorizeCollection(principal, record);
    case 'minion':
      await authorizeMemberships(principal, record);
      return await requirePermissionOn(principal, 'minion:write', minionTarget(tgtId, master));
    case 'inventory':
      if (record.after !== undefined) return await requireInventorySender(principal, master, tgtId);
      return await requirePermissionOn(principal, 'minion:write', minionTarget(tgtId, master));
    case 'task':
      return await requirePermissionOn(principal, 'pillar:write', { tgtType: 'task', tgtId });
    case 'template':
      return await requirePermissionOn(principal, 'pillar:write', { tgtType: 'task_tpl', tgtId });
    case 'service':
      return await requirePermissionOn(principal, 'service:write', { service: record.id });
    default:
      return requirePermission(principal.access.estateWide, ESTATE_WIDE_PERMISSIONS[record.kind]);
  }
}

function* listCopyPermissions({ sub }: Principal, record: RecordChange): Generator<Permission> {
  const { kind, before, after } = record;
  if (after === undefined) return;
  if (kind === 'collection' && before === undefined && after.owner !== sub) yield 'collection:assign-owner';
  if (kind === 'task' && before === undefined && after.delivery && !isEndState(after.state ?? 'created'))
    yield 'secret:reveal';
  if (kind !== 'pillar') return;
  if (record.isCopied) yield 'secret:reveal';
  const belongsToOtherUser = after.tgtType === 'task_tpl' && !after.pillarenv.endsWith(`;user:${sub}`);
  if (belongsToOtherUser) yield 'collection:assign-owner';
}

async function authorizePillar(
  deps: SecretPlacementDeps,
  principal: Principal,
  entryPoint: ChangeEntryPoint,
  pillar: PillarRecordChange,
) {
  const { before, after, isPurged, deferred } = pillar;
  const { saltNames } = ENTRY_POINT_RULES[entryPoint];
  if (isPurged) requirePermission(principal.access.estateWide, 'pillar:purge-history');
  for (const side of [before, after].filter((draft) => draft !== undefined)) {
    // A generated value follows its recipe or its minion, so a role's scope doesn't have to include its name.
    if (isMinionGeneratedPillar(side)) requirePermission(principal.permissions, 'pillar:write');
    else await requirePermissionOn(principal, 'pillar:write', side);
    if (saltNames === 'all' || (saltNames === 'written' && side === after))
      requireSaltControlNamePermission(principal, side.name);
  }
  await authorizeSecretPlacement(deps, principal, pillar);
  if (before !== undefined && deferred?.step === 'unseal')
    await requirePermissionOn(principal, 'secret:reveal', before);
}

/** A rule can select any minion, and the top level is outside every scope, so both need the whole estate. */
async function authorizeCollection(
  principal: Principal,
  { id, before, after, isRule }: Extract<RecordChange, { kind: 'collection' }>,
): Promise<void> {
  const requireWrite = (tgtId: string) =>
    requirePermissionOn(principal, 'collection:write', { tgtType: 'collection', tgtId });
  if (isRule || (after !== undefined && after.rule !== before?.rule))
    requirePermission(principal.access.estateWide, 'minion:write');
  // A child inherits its owner.
  if (before === undefined && after && after.parentId === undefined && after.owner !== principal.sub)
    requirePermission(principal.permissions, 'collection:assign-owner');
  await requireWrite(before?.id ?? after?.parentId ?? id);
  if (before === undefined || after === undefined || before.parentId === after.parentId) return;
  if (after.parentId === undefined) requirePermission(principal.access.estateWide, 'collection:write');
  else await requireWrite(after.parentId);
}

/**
 * Members receive a collection's pillars, including its secrets, so explicitly joining or leaving one needs permission
 * on that collection. A moved or renamed minion counts as new, and joins all of its collections again.
 */
async function authorizeMemberships(
  principal: Principal,
  { before, after }: MinionRecordChange,
): Promise<void> {
  if (after === undefined) return;
  const getExplicitIds = (minion: MinionRecord | undefined) =>
    new Set(minion && getExplicitCollections(minion));
  for (const tgtId of getExplicitIds(after).symmetricDifference(getExplicitIds(before))) {
    const hint = `the minion would join or leave the collection ${tgtId}`;
    await requirePermissionOn(principal, 'minion:write', { tgtType: 'collection', tgtId }, hint);
  }
}

/**
 * Checks a proposal, which the pipeline has evaluated without a caller, against the rights of its author.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeProposal(
  deps: SecretPlacementDeps,
  principal: Principal,
  entryPoint: ChangeEntryPoint,
  { records, pillars, faults }: ChangeEvaluation,
): Promise<void> {
  for (const record of records) await authorizeRecordChange(deps, principal, entryPoint, record);
  const forcedProblem = isCheckEnforced(entryPoint, 'references') ? faults.find(isForcible) : undefined;
  if (forcedProblem !== undefined && !(await canForceBreakingChange(principal, pillars)))
    throw toForceDenial(forcedProblem).error;
}

/**
 * Whether the caller may force a change that breaks merges. That takes permission for all names in the scope, because a
 * minion whose merge fails loses its whole pillar.
 */
export async function canForceBreakingChange(
  principal: Principal,
  pillars: readonly PillarRecordChange[],
): Promise<boolean> {
  const canWrite = await createPermissionFilter(principal, 'pillar:write');
  const writtenPillars = pillars.flatMap(({ before, after }) => [before ?? [], after ?? []].flat());
  return writtenPillars.every(({ tgtType, tgtId, pillarenv }) => canWrite({ tgtType, tgtId, pillarenv }));
}

/** Replaces the advice to use `--force` with the right that it needs. */
export function toForceDenial(problem: ChangeProblem): ChangeProblem {
  if (!isForcible(problem)) return problem;
  const reason = 'To write anyway, you need the permission pillar:write for all names of this scope';
  const error = new ColonnadeError('forbidden', `${problem.detail}. Nothing was written. ${reason}`, {
    reason: 'needs_right',
    details: { permission: 'pillar:write', place: 'scope' },
  });
  return { ...problem, error };
}

function isForcible({ check }: ChangeProblem): boolean {
  return check === 'references' || check === 'certificates';
}
