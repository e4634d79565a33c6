// Names the permissions that an apply will need. A person's plan doesn't fail without them, because someone else may
// apply it.

import { PERMISSIONS, type Permission, type PlanOutcome, type Teams } from '@colonnade/contracts';
import type { ProtectionRecord, RepositoryRecord } from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import { catchForbiddenError } from '../auth/rights.ts';
import { toRecordChange } from '../bulk/planned-record.ts';
import { filterChangesByKind } from '../estate/pipeline-types.ts';
import { authorizeRecordChange } from '../pipeline/checks/permissions.ts';
import type { SecretPlacementDeps } from '../pipeline/checks/secret-placement.ts';
import { authorizeServiceScopes, findServiceScopeChanges } from '../pipeline/checks/service-scopes.ts';
import type { ComparisonContext, FileDifference } from './comparison.ts';
import { canMoveSecrets } from './move-rights.ts';
import {
  canCiJobsApply,
  hasRepositoryPermission,
  toEditorPrincipal,
  toTeamSecretReader,
  withPermissions,
} from './repository-permissions.ts';
import { describeSecretLocation } from './secret-origins.ts';

type Deps = SecretPlacementDeps & { teams: Teams };
type RequiredPermission = NonNullable<PlanOutcome['needs']>[number];

const MAX_LISTED_PERMISSIONS = 20;
const ELEVATED_PERMISSIONS: readonly [Permission, (denial: Error) => string][] = [
  ['pillar:salt-control', () => ' controls Salt, so it needs the permission pillar:salt-control'],
  ['secret:reveal', ({ message }) => `: ${message}`],
];

/**
 * Lists the permissions beyond an editor's, and any that `applier` lacks.
 * @param applier the caller, with the permissions that their own apply would have
 */
export async function findRequiredPermissions(
  deps: Deps,
  applier: Principal,
  repository: RepositoryRecord | undefined,
  differences: readonly FileDifference[],
): Promise<RequiredPermission[]> {
  const needs: RequiredPermission[] = [];
  const add = (permission: Permission, isMissing: boolean, reason: string) => {
    const advice = isMissing ? ' You do not have it, so someone else must apply these files.' : '';
    needs.push({ permission, missing: isMissing, detail: `${reason}.${advice}` });
  };
  if (differences.length > 0 && !hasRepositoryPermission(applier, repository, 'pillar:write'))
    add('pillar:write', true, `An apply needs the permission pillar:write ${describeExtent(repository)}`);
  const moves = differences.filter(({ assembly }) => assembly?.move !== undefined);
  if (moves.length > 0) needs.push(await buildMoveRequirement(deps, applier, repository, moves));

  const editor = toEditorPrincipal(applier);
  const memberships = differences.flatMap(({ planned }) =>
    planned.change && (planned.kind === 'minion' || planned.kind === 'collection')
      ? toRecordChange(planned)
      : [],
  );
  const serviceChanges = await findServiceScopeChanges(deps.store, memberships);
  const findServiceDenial = (principal: Principal) =>
    catchForbiddenError(async () => authorizeServiceScopes(principal, serviceChanges));
  if ((await findServiceDenial(editor)) !== undefined)
    add(
      'secret:reveal',
      (await findServiceDenial(applier)) !== undefined,
      'Giving a service a scope needs the permission secret:reveal there',
    );
  for (const { scope, pillar, planned, assembly } of differences) {
    if (pillar === undefined || needs.length >= MAX_LISTED_PERMISSIONS) continue;
    const record = { ...toRecordChange(planned), isRestored: false, deferred: assembly?.move?.step };
    const findDenialFor = (principal: Principal) =>
      catchForbiddenError(() => authorizeRecordChange(deps, principal, 'git', record));
    if ((await findDenialFor(editor)) === undefined) continue;
    const location = describeSecretLocation({ scope, name: pillar.name }, []);
    for (const [permission, explain] of ELEVATED_PERMISSIONS) {
      const otherPermissions = PERMISSIONS.filter((other) => other !== permission);
      const denial = await findDenialFor(withPermissions(editor, otherPermissions));
      if (denial === undefined) continue;
      add(
        permission,
        (await findDenialFor(withPermissions(applier, otherPermissions))) !== undefined,
        location + explain(denial),
      );
    }
  }
  return needs;
}

/**
 * Returns the protections with the approvals that an apply will really need. CI passes a protection only if it can
 * finish every move by itself, and otherwise its proposal needs an extra approval.
 */
export function predictApprovals(
  protections: readonly ProtectionRecord[],
  { identity }: Principal,
  repository: RepositoryRecord | undefined,
  { differences, notes }: Pick<ComparisonContext, 'differences' | 'notes'>,
): ProtectionRecord[] {
  if (!canCiJobsApply(repository)) return [...protections];
  const isJob = identity?.kind === 'ci';
  const moves = differences.flatMap(({ assembly }) => assembly?.move ?? []);
  const jobNeedsProposal = moves.some(({ waits, step }) =>
    isJob ? waits : step.sources.length > 0 || !canCiJobsApply(repository, 'secret:reveal'),
  );
  if (jobNeedsProposal && !isJob && protections.length > 0)
    notes.push('CI cannot finish a move, so its apply would become a proposal that needs one more approval.');
  return protections.map((protection) => {
    if (protection.via === repository?.id && !jobNeedsProposal) return protection;
    return { ...protection, via: undefined, approvals: protection.approvals + (isJob ? 1 : 0) };
  });
}

function describeExtent(repository: RepositoryRecord | undefined): string {
  return repository?.team ? `in the team ${repository.team.name}` : 'for the whole estate';
}

async function canTeamMove(
  deps: Deps,
  applier: Principal,
  repository: RepositoryRecord | undefined,
  moves: readonly FileDifference[],
): Promise<boolean> {
  if (repository?.team === undefined) return false;
  const reader = toTeamSecretReader(applier, repository, deps.teams);
  for (const change of filterChangesByKind(
    moves.map(({ planned }) => toRecordChange(planned)),
    'pillar',
  ))
    if (!(await canMoveSecrets(deps, reader, change, []))) return false;
  return true;
}

async function buildMoveRequirement(
  deps: Deps,
  applier: Principal,
  repository: RepositoryRecord | undefined,
  moves: readonly FileDifference[],
): Promise<RequiredPermission> {
  const extent = describeExtent(
    (await canTeamMove(deps, applier, repository, moves)) ? repository : undefined,
  );
  const needsProposal = moves.some(({ assembly }) => assembly?.move?.waits);
  const advice = needsProposal
    ? ' Your apply will become a proposal (exit code 9), which a person with that permission must apply.'
    : '';
  const detail = `Moving a secret needs the permission secret:reveal ${extent}.${advice}`;
  return { permission: 'secret:reveal', missing: needsProposal, detail };
}
