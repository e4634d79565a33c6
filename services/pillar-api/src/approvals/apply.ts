import {
  APPROVERS_ANNOTATION,
  type CallContext,
  ColonnadeError,
  formatQuantity,
  LIMITS,
  REASON_ANNOTATION,
} from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermission } from '../auth/rights.ts';
import { annotateAudit } from '../estate/audit-annotations.ts';
import { recordAuditChange } from '../estate/audit-changes.ts';
import type { Actor, ChangeRequest, ProposalContent } from '../estate/pipeline-types.ts';
import { WITHHELD_PROTECTION } from '../estate/protection-visibility.ts';
import {
  type AuthorityRotationDeps,
  requireRotatable,
  rotateAuthority,
} from '../generated-values/rotate-authority.ts';
import type { Telemetry } from '../telemetry.ts';
import { closeReplacedProposals } from './cleanup.ts';
import { runDeferredSteps } from './deferred.ts';
import { describeChanges } from './describe.ts';
import { summarizeChanges } from './draft.ts';
import { toProtectionExemption } from './gate.ts';
import { getPersonName, listApproverNames } from './people.ts';
import type { ApprovalRequirement, PlannedProposal } from './plan.ts';
import { buildProposalWrite, endProposal, type Proposal } from './proposal.ts';

/** `isAuthorized` is the result of `canFinishMoves`. */
type Caller = { principal: Principal; actor: Actor; call: CallContext; isAuthorized?: boolean };

/** A proposal's next state and the change that stores it. Call `finish` after the commit. */
export type ProposalTransition = { proposal: Proposal; change: ChangeRequest; finish?(): Promise<void> };

export function hasEnoughApprovals({ approvals, approvedBy }: ApprovalRequirement): boolean {
  return approvedBy.length >= approvals;
}

/**
 * Builds the change that applies a proposal as planned and marks it as applied in the same transaction.
 * @throws ColonnadeError `conflict` if approvals are missing
 */
export async function prepareApply(
  deps: AuthorityRotationDeps & {
    telemetry: Pick<Telemetry, 'jobFailed'>;
  },
  proposal: Proposal,
  plan: PlannedProposal,
  caller: Caller,
): Promise<ProposalTransition> {
  const { estate } = deps;
  const { content, change, outcome, needs, clock } = plan;
  requireApprovals(proposal, plan);
  const rotations = await requireRotations(deps, content, caller);
  const approvers = [...new Set(needs.flatMap(({ approvedBy }) => approvedBy))];
  const appliedBy = caller.principal.sub;
  const approverSuffix = approvers.length === 0 ? '' : `, approved by ${approvers.join(', ')}`;
  annotateAudit({
    [REASON_ANNOTATION]: `${proposal.reason} (proposal ${proposal.id}${approverSuffix}, applied by ${appliedBy})`,
    [APPROVERS_ANNOTATION]: approvers.join(),
  });

  const atMs = Date.now();
  const written = summarizeChanges(await describeChanges(estate.store, outcome?.records ?? []));
  const applied = endProposal({ ...proposal, ...written, plainPlaces: undefined }, 'applied', appliedBy);
  const proposalWrite = buildProposalWrite(applied, { type: 'proposal.applied', by: appliedBy });
  const includesTasks = plan.facts?.includesTasks ?? false;
  const sharedGuard = { kind: 'scope.requireSharedUnchanged', since: clock.tick, includesTasks } as const;
  const scopeGuards = (plan.facts?.unguarded ?? [])
    .slice(0, LIMITS.proposalChanges)
    .map((pillarenv) => ({ kind: 'scope.requireUnchanged', pillarenv, since: clock.tick }) as const);
  const ending = { ...proposalWrite, mutations: [...proposalWrite.mutations, sharedGuard, ...scopeGuards] };
  const passes = needs.map(({ protection }) => toProtectionExemption(protection));
  const actor = { ...caller.actor, ...change.actor };
  return {
    proposal: applied,
    change: await runDeferredSteps(
      deps,
      { ...change, actor, proposal: { passes, ending }, previewed: outcome },
      caller,
    ),
    async finish() {
      const { repository, commit } = proposal;
      if (repository !== undefined && commit !== undefined)
        await closeReplacedProposals(deps, { repository, commit, by: appliedBy, atMs });
      for (const { id: name, step } of rotations) {
        await rotateAuthority(deps, caller.principal, { name, step }, caller.call);
        recordAuditChange({
          verb: 'create',
          objectRef: { resource: 'authorities', name, subresource: 'rotate' },
        });
      }
    },
  };
}

/** @throws ColonnadeError `conflict` */
export function requireApprovals(proposal: Proposal, { needs, digest }: PlannedProposal): void {
  const unmet = needs.find((requirement) => !hasEnoughApprovals(requirement));
  if (unmet?.protection === WITHHELD_PROTECTION)
    throw new ColonnadeError('conflict', "the proposal still needs approval under another team's protection");
  if (unmet !== undefined) throw missingApprovalsError(unmet, proposal, digest);
}

function missingApprovalsError(
  { protection, approvals, approvedBy }: ApprovalRequirement,
  { approvals: givenApprovals }: Proposal,
  digest: string,
): ColonnadeError {
  const requirement = `the protection ${protection.id} needs ${formatQuantity(approvals, 'approval')}, and has ${approvedBy.length}`;
  const staleApprovers = givenApprovals
    .filter((approval) => approval.digest !== digest)
    .map(({ person }) => getPersonName(person));
  const sentences = [requirement];
  if (staleApprovers.length > 0)
    sentences.push(`Approvals of an earlier plan no longer count (${staleApprovers.join(', ')})`);
  if (givenApprovals.length - staleApprovers.length > approvedBy.length) {
    sentences.push('Approvals made with a token that was deleted or has expired do not count');
    if (protection.approverGroups !== undefined)
      sentences.push('Nor do those of people who have left its group');
  }
  sentences.push(`Its approvers are ${listApproverNames(protection).join(', ')}`);
  return new ColonnadeError('conflict', sentences.join('. '));
}

/**
 * Returns the CA rotations in a proposal, after checking that the caller may run them. They run in crypto-kms, which
 * needs a grant from an admin.
 */
async function requireRotations(
  deps: AuthorityRotationDeps,
  { mutations }: ProposalContent,
  { principal, call }: Caller,
) {
  const rotations = mutations.filter((mutation) => mutation.kind === 'authority.rotate');
  for (const { id, step } of rotations) {
    requirePermission(principal.access.estateWide, 'key:write');
    if ((await requireRotatable(deps, id, call)) !== step)
      throw new ColonnadeError(
        'conflict',
        'the CA rotation has advanced since the proposal was made; close the proposal and propose again',
        { reason: 'outdated' },
      );
  }
  return rotations;
}
