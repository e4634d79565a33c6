import {
  AUDIT_APPROVERS,
  AUDIT_REASON,
  type Call,
  ColonnadeError,
  type Compatibility,
  LIMITS,
  quantity,
} from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermission } from '../auth/rights.ts';
import { noteChange } from '../estate/audit-changes.ts';
import type { Actor, Change, Content } from '../estate/pipeline-types.ts';
import { annotate } from '../estate/reasons.ts';
import { type RotationParts, requireRotatable, rotateAuthority } from '../generated/rotate-authority.ts';
import type { Events } from '../telemetry.ts';
import { runDeferred } from './deferred.ts';
import { describeChanges } from './describe.ts';
import { nameChanges } from './draft.ts';
import { passOf } from './gate.ts';
import { nameOf } from './people.ts';
import type { Need, Planned } from './plan.ts';
import { endProposal, type Proposal, putProposal } from './proposal.ts';
import { closeReplaced } from './upkeep.ts';

type Caller = { principal: Principal; actor: Actor; call: Call };

/** A proposal's next state and the change that stores it. Call `finish` after the commit. */
export type Transition = { proposal: Proposal; change: Change; finish?(): Promise<void> };

export function isMet({ approvals, approvedBy }: Need): boolean {
  return approvedBy.length >= approvals;
}

/**
 * Builds the change that applies a proposal as planned and marks it as applied in the same transaction.
 * @throws ColonnadeError `conflict` if approvals are missing
 */
export async function prepareApply(
  deps: RotationParts & { events: Pick<Events, 'jobFailed'>; config: { compatibility: Compatibility } },
  proposal: Proposal,
  plan: Planned,
  caller: Caller,
): Promise<Transition> {
  const { estate, config } = deps;
  const { content, change, outcome, needs, clock } = plan;
  const unmet = needs.find((need) => !isMet(need));
  if (unmet !== undefined) throw missingApprovalsError(unmet, proposal, plan.digest);
  const rotations = await requireRotations(deps, content, caller);
  const approvers = [...new Set(needs.flatMap(({ approvedBy }) => approvedBy))];
  const appliedBy = caller.principal.sub;
  const approverSuffix = approvers.length === 0 ? '' : `, approved by ${approvers.join(', ')}`;
  annotate({
    [AUDIT_REASON]: `${proposal.reason} (proposal ${proposal.id}${approverSuffix}, applied by ${appliedBy})`,
    [AUDIT_APPROVERS]: approvers.join(),
  });

  const atMs = Date.now();
  const written = nameChanges(
    await describeChanges(estate.store, outcome?.records ?? [], config.compatibility),
  );
  const applied = endProposal({ ...proposal, ...written }, 'applied', appliedBy);
  const end = putProposal(applied, { type: 'proposal.applied', by: appliedBy });
  const sharedGuard = { kind: 'scope.requireSharedUnchanged', since: clock.tick } as const;
  const scopeGuards = (plan.facts?.unguarded ?? [])
    .slice(0, LIMITS.proposalChanges)
    .map((pillarenv) => ({ kind: 'scope.requireUnchanged', pillarenv, since: clock.tick }) as const);
  const ending = { ...end, mutations: [...end.mutations, sharedGuard, ...scopeGuards] };
  const passes = needs.map(({ protection }) => passOf(protection));
  const actor = { ...caller.actor, ...change.actor };
  return {
    proposal: applied,
    change: await runDeferred(
      deps,
      { ...change, actor, proposal: { passes, ending }, previewed: outcome },
      caller,
    ),
    async finish() {
      const { repository, commit } = proposal;
      if (repository !== undefined && commit !== undefined)
        await closeReplaced(deps, { repository, commit, by: appliedBy, atMs });
      for (const { id: name, step } of rotations) {
        await rotateAuthority(deps, caller.principal, { name, step }, caller.call);
        noteChange({ verb: 'create', objectRef: { resource: 'authorities', name, subresource: 'rotate' } });
      }
    },
  };
}

function missingApprovalsError(
  { protection, approvals, approvedBy }: Need,
  { approvals: givenApprovals }: Proposal,
  digest: string,
): ColonnadeError {
  const requirement = `the protection ${protection.id} needs ${quantity(approvals, 'approval')}, and has ${approvedBy.length}`;
  const staleApprovers = givenApprovals
    .filter((approval) => approval.digest !== digest)
    .map(({ person }) => nameOf(person));
  const sentences = [requirement];
  if (staleApprovers.length > 0)
    sentences.push(`Approvals of an earlier plan no longer count (${staleApprovers.join(', ')})`);
  if (givenApprovals.length - staleApprovers.length > approvedBy.length)
    sentences.push('Approvals made with a token that was deleted or has expired do not count');
  sentences.push(`Its approvers are ${protection.approvers.join(', ')}`);
  return new ColonnadeError('conflict', sentences.join('. '));
}

/**
 * Returns the CA rotations in a proposal, after checking that the caller may run them. They run in crypto-kms, which
 * needs a grant from an admin.
 */
async function requireRotations(deps: RotationParts, { mutations }: Content, { principal, call }: Caller) {
  const rotations = mutations.filter((mutation) => mutation.kind === 'authority.rotate');
  for (const { id, step } of rotations) {
    requirePermission(principal.access.whole, 'key:write');
    if ((await requireRotatable(deps, id, call)) !== step)
      throw new ColonnadeError(
        'conflict',
        'the CA rotation has advanced since the proposal was made; close the proposal and propose again',
        { reason: 'outdated' },
      );
  }
  return rotations;
}
