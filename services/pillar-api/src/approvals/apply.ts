import { AUDIT_APPROVERS, AUDIT_REASON, type Call, ColonnadeError, quantity } from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { requirePermission } from '../auth/rights.ts';
import { noteChange } from '../estate/audit-changes.ts';
import type { Content } from '../estate/gate.ts';
import { annotate } from '../estate/reasons.ts';
import { type RotationParts, requireRotatable, rotateAuthority } from '../generated/rotate-authority.ts';
import { unchangedScopes } from '../git/apply.ts';
import type { Lifecycle } from '../minions/lifecycle.ts';
import { settleAll, settleMinion } from '../minions/membership/settle.ts';
import { passOf } from './gate.ts';
import { nameOf } from './people.ts';
import { type Need, type Planned, writeContent } from './plan.ts';
import { endProposal, type Proposal, putProposal } from './proposal.ts';

type Parts = RotationParts & { lifecycle: Lifecycle };
type Caller = { principal: Principal; call: Call };

export function isMet({ approvals, approvedBy }: Need): boolean {
  return approvedBy.length >= approvals;
}

/**
 * Writes a proposal as it was planned, and ends it in the same transaction.
 * @throws ColonnadeError `conflict` (approvals are missing) | `precondition_failed` (somebody wrote since the plan)
 */
export async function applyProposal(
  parts: Parts,
  proposal: Proposal,
  plan: Planned,
  caller: Caller,
): Promise<Proposal> {
  const { estate } = parts;
  const { content, needs, clock } = plan;
  const lacking = needs.find((need) => !isMet(need));
  if (lacking !== undefined) throw lacksApprovals(lacking, proposal);
  await prepare(parts, content, caller);
  const approvers = [...new Set(needs.flatMap(({ approvedBy }) => approvedBy))];
  const approved = approvers.length === 0 ? '' : `, approved by ${approvers.join(', ')}`;
  annotate({
    [AUDIT_REASON]: `${proposal.reason} (proposal ${proposal.id}${approved})`,
    [AUDIT_APPROVERS]: approvers.join(),
  });

  const by = caller.principal.sub;
  const applied = endProposal(proposal, 'applied', by);
  const end = putProposal(applied, { type: 'proposal.applied', by });
  const required = new Set(
    content.mutations.flatMap((one) => (one.kind === 'scope.requireUnchanged' ? one.pillarenv : [])),
  );
  const shared = unchangedScopes(
    clock,
    await estate.store.listMasters(),
    await estate.store.listCollections(),
  );
  const first = {
    ...end,
    mutations: [...end.mutations, ...shared.filter(({ pillarenv }) => !required.has(pillarenv))],
  };
  const passes = needs.map(({ protection }) => passOf(protection));
  const { tick } = await writeContent(estate, nameOf(proposal.author), content, { passes }, first);
  await finish(parts, content, caller);
  return { ...applied, tick };
}

function lacksApprovals(
  { protection, approvals, approvedBy }: Need,
  { approvals: given }: Proposal,
): ColonnadeError {
  const needs = `the protection ${protection.id} needs ${quantity(approvals, 'approval')}, and has ${approvedBy.length}`;
  const lapsed =
    given.length > approvedBy.length ? '. An approval counts only for the plan that it was given for' : '';
  return new ColonnadeError(
    'conflict',
    `${needs}${lapsed}. Its approvers are ${protection.approvers.join(', ')}`,
  );
}

/** Repeats what the route did before its write, and may have another outcome now. */
async function prepare(
  parts: Parts,
  { mutations, events }: Content,
  { principal, call }: Caller,
): Promise<void> {
  const { estate, lifecycle } = parts;
  // A move to another master deletes a record too, but no hook is asked about that.
  const isDeletion = events.some(({ type }) => type === 'minion.deleted');
  for (const one of mutations) {
    const minion =
      isDeletion && one.kind === 'minion.delete' && (await estate.store.getMinion(one.master, one.id));
    if (minion)
      await lifecycle.beforeDeletion(
        minion,
        await lifecycle.factsOf(minion.master, minion.id),
        principal.sub,
        call,
      );
    if (one.kind !== 'authority.rotate') continue;
    // crypto-kms rotates only with an admin's own grant.
    requirePermission(principal.access.whole, 'key:write');
    if ((await requireRotatable(parts, one.id, call)) !== one.step)
      throw new ColonnadeError(
        'conflict',
        'the CA has taken another step since; close the proposal, and propose again',
        { reason: 'outdated' },
      );
  }
}

/** Does what the route would have done after its write. */
async function finish(
  parts: Parts,
  { mutations, staged }: Content,
  { principal, call }: Caller,
): Promise<void> {
  const { estate, generator } = parts;
  if (staged !== undefined) {
    for (const change of staged) noteChange(change);
    generator.ask();
    return void (await settleAll(estate, principal.sub));
  }
  for (const one of mutations) {
    if (one.kind === 'minion.put')
      await settleMinion(estate, one.record.master, one.record.id, principal.sub);
    if (one.kind === 'authority.rotate')
      await rotateAuthority(parts, principal, { name: one.id, step: one.step }, call);
  }
}
