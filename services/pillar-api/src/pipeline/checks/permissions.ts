// The permissions that each change needs, whether it is a direct write, a proposal, an import or an apply. A route
// checks earlier only to guard what it reads or decrypts.

import {
  ColonnadeError,
  LOOKUP_COLLECTION_SUFFIX,
  listScopedRolesWith,
  minionTarget,
  type Permission,
  parseSchemaId,
} from '@colonnade/contracts';
import { getExplicitCollections, isEndState, type MinionRecord } from '@colonnade/estate-store';
import type { Principal } from '../../auth/authenticate.ts';
import { withNewCollections } from '../../auth/new-collections.ts';
import {
  authorizeScopesOrTeams,
  createPermissionFilter,
  requireEstatePermission,
  requireInventorySender,
  requirePermission,
  requirePermissionOn,
  requireSaltControlNamePermission,
} from '../../auth/rights.ts';
import { withNewTasks } from '../../auth/task-places.ts';
import {
  type ChangeEntryPoint,
  type ChangeEvaluation,
  type ChangeProblem,
  filterChangesByKind,
  type MinionRecordChange,
  type PillarRecordChange,
  type RecordChange,
} from '../../estate/pipeline-types.ts';
import { isMinionGeneratedPillar } from '../../generated-values/slots.ts';
import { ENTRY_POINT_RULES, isCheckEnforced } from '../entry-points.ts';
import type { ChangeCheck } from './check.ts';
import { authorizeLookupAccess } from './lookup-access.ts';
import { authorizeNewReaders, type NewReadersDeps } from './new-readers.ts';
import { findOverlapRefusal } from './repository-overlap.ts';
import { authorizeNewCollectionId } from './reserved-ids.ts';
import { authorizeSchemaChange } from './schema-access.ts';
import { authorizeSecretPlacement, type SecretPlacementDeps } from './secret-placement.ts';
import { authorizeServiceScopes, findServiceScopeChanges, type ServiceScopeStore } from './service-scopes.ts';
import { checkTeamCollectionChange, checkTeamTaskMembers } from './team-capture.ts';
import { findTeamReachRefusal, type TeamReachStore } from './team-reach.ts';

export const permissionCheck: ChangeCheck = {
  name: 'rights',
  finds: 'a missing permission',
  reads: 'records',
  async run(deps, { door, principal, records }) {
    if (principal === undefined) return [];
    const caller = includeNewTasks(principal, records);
    for (const record of records) await authorizeRecordChange(deps, caller, door, record);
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
  await authorizeLookupAccess(principal, record);
  switch (record.kind) {
    case 'pillar':
      return await authorizePillar(deps, principal, entryPoint, record);
    case 'collection':
      return await authorizeScopesOrTeams(principal, async (caller, isTeam) => {
        await authorizeCollection(caller, record);
        if (record.before === undefined) await authorizeNewCollectionId(deps, caller, tgtId);
        if (isTeam) await checkTeamCollectionChange(deps, caller, record);
      });
    case 'minion':
      return await authorizeScopesOrTeams(principal, (caller, isTeam) =>
        authorizeMinion(caller, { master, id: tgtId }, record, isTeam),
      );
    case 'inventory':
      // A moved minion only takes its inventory along.
      if (record.after !== undefined && entryPoint !== 'minion')
        return await requireInventorySender(principal, master, tgtId);
      return await requirePermissionOn(principal, 'minion:write', minionTarget(tgtId, master));
    case 'schema':
      return await authorizeSchemaChange(deps.store, principal, parseSchemaId(tgtId));
    case 'task':
      return await authorizeScopesOrTeams(principal, async (caller, isTeam) => {
        await requirePermissionOn(caller, 'pillar:write', { tgtType: 'task', tgtId });
        if (isTeam && record.before === undefined)
          await checkTeamTaskMembers(deps, caller, record.after ?? {});
      });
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
    const isCovered =
      isMinionGeneratedPillar(side) && listScopedRolesWith(principal.access, 'pillar:write').length > 0;
    if (!isCovered) await requirePermissionOn(principal, 'pillar:write', side);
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
    requireEstatePermission(principal.access, 'minion:write');
  // A child inherits its owner.
  if (before === undefined && after && after.parentId === undefined && after.owner !== principal.sub)
    requirePermission(principal.permissions, 'collection:assign-owner');
  await requireWrite(before?.id ?? after?.parentId ?? id);
  if (before === undefined || after === undefined || before.parentId === after.parentId) return;
  if (after.parentId === undefined) requireEstatePermission(principal.access, 'collection:write');
  else await requireWrite(after.parentId);
}

/**
 * Members receive a collection's pillars, including its secrets, so explicitly joining or leaving one needs permission
 * on that collection. A moved or renamed minion counts as new, and joins all of its collections again. A team also
 * needs the permission if a rule or a deletion causes the change, except for the `MASTER.secrets` that every minion joins.
 */
async function authorizeMinion(
  principal: Principal,
  member: { master: string; id: string },
  { before, after }: MinionRecordChange,
  isTeam: boolean,
): Promise<void> {
  const requireMinion = () =>
    requirePermissionOn(principal, 'minion:write', minionTarget(member.id, member.master));
  const findChanged = (listIds: (minion: MinionRecord) => readonly string[]) =>
    new Set(after && listIds(after)).symmetricDifference(new Set(before && listIds(before)));
  const changedIds = after === undefined ? new Set<string>() : findChanged(getExplicitCollections);
  if (isTeam) {
    // The refusals below name the minion's collections, which only its own team may learn.
    await requireMinion();
    for (const id of findChanged(({ collections }) => collections))
      if (id !== member.master + LOOKUP_COLLECTION_SUFFIX) changedIds.add(id);
  }
  for (const tgtId of changedIds) {
    const advice = isTeam
      ? '. Ask an admin to make this change, or to add it to the team\'s "uses", which gives the team its secrets'
      : '';
    const hint = `the minion would join or leave the collection ${tgtId}${advice}`;
    await requirePermissionOn(principal, 'minion:write', { tgtType: 'collection', tgtId, member }, hint);
  }
  await requireMinion();
}

/** The checks of a new task and its pillars need the task's targets. */
function includeNewTasks(principal: Principal, records: readonly RecordChange[]): Principal {
  const newTasks = filterChangesByKind(records, 'task').flatMap(({ id, before, after }) => {
    if (before !== undefined || after === undefined) return [];
    return [[id, { minions: after.minions ?? [], collections: after.collections ?? [] }] as const];
  });
  return withNewTasks(principal, new Map(newTasks));
}

/**
 * Checks a proposal, which the pipeline has evaluated without a caller, against the rights of its author.
 * @throws ColonnadeError `forbidden`
 */
export async function authorizeProposal(
  deps: SecretPlacementDeps & NewReadersDeps & { store: TeamReachStore & ServiceScopeStore },
  principal: Principal,
  entryPoint: ChangeEntryPoint,
  { records, ruled, pillars, faults }: ChangeEvaluation,
): Promise<void> {
  // A team's files can create a collection together with what goes in it.
  const created = records.flatMap(
    (record) => (record.kind === 'collection' && !record.before && record.after) || [],
  );
  const author = withNewCollections(
    includeNewTasks(principal, records),
    new Map(created.map((collection) => [collection.id, collection])),
  );
  // Files don't list the memberships that rules cause, but a team needs the right to those too.
  const byRule =
    entryPoint === 'git' && !principal.access.estateWide.has('minion:write') ? ruled.records : [];
  for (const record of [...records, ...byRule]) await authorizeRecordChange(deps, author, entryPoint, record);
  await authorizeNewReaders(deps, author, entryPoint, records);
  authorizeServiceScopes(author, await findServiceScopeChanges(deps.store, records));
  const refusal =
    (await findTeamReachRefusal(deps.store, author, [...records, ...ruled.records])) ??
    (await findOverlapRefusal(deps.store, author, records));
  if (refusal !== undefined) throw refusal;
  const forcedProblem = faults.find((fault) => isForcible(fault) && isCheckEnforced(entryPoint, fault.check));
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

export const FORCIBLE_CHECKS: readonly string[] = ['references', 'certificates', 'lookupLoss'];

function isForcible({ check }: ChangeProblem): boolean {
  return FORCIBLE_CHECKS.includes(check);
}
