// Withdraws the proposals and approvals of a deleted token or a revoked person.

import type { BookkeepingMutation, Estate } from '../estate/estate.ts';
import { createRequestlessActor, type EstateWrite } from '../estate/pipeline-types.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
import { buildKeptContent } from './kept-values.ts';
import type { Person } from './people.ts';
import { buildProposalWrite, endProposal, listAuthors, type Proposal } from './proposal.ts';

export type Withdrawal = {
  by: string;
  /** The reason to record for each closed proposal. */
  reason: string;
  isAffected(person: Person): boolean;
};

/** The maximum number of proposals that one transaction updates. */
const PROPOSALS_PER_WRITE = 100;

/**
 * Closes the affected people's open proposals and drops their approvals, in the same transaction as `mutations`.
 * @throws ColonnadeError if the store fails
 */
export async function withdrawProposals(
  estate: Pick<Estate, 'store' | 'submit' | 'write'>,
  withdrawal: Withdrawal,
  mutations: readonly BookkeepingMutation[],
): Promise<void> {
  const { by } = withdrawal;
  const findProposals = async () =>
    Object.values(findDependentProposals(await readOpenProposals(estate.store), withdrawal)).flat();
  if ((await findProposals()).length === 0) await estate.write({ by, mutations, events: [] });
  else await submit(mutations);
  // Handle the rest of a long list, and any request that was authenticated just before the write.
  while ((await findProposals()).length > 0) await submit([]);

  function submit(leadingMutations: readonly BookkeepingMutation[]) {
    return estate.submit(async () => {
      const writes: EstateWrite[] = [];
      for (const proposal of (await findProposals()).slice(0, PROPOSALS_PER_WRITE))
        writes.push(await withdrawFrom(estate.store, proposal, withdrawal));
      return {
        door: 'settings',
        actor: createRequestlessActor(by),
        mutations: [...leadingMutations, ...writes.flatMap((write) => write.mutations)],
        events: writes.flatMap((write) => write.events ?? []),
      };
    });
  }
}

/** Returns the proposals that a withdrawal would close, and the others that would lose an approval. */
export function findDependentProposals(
  open: readonly Proposal[],
  { isAffected }: Pick<Withdrawal, 'isAffected'>,
): { authored: Proposal[]; approved: Proposal[] } {
  const isAuthored = (proposal: Proposal) => listAuthors(proposal).some(isAffected);
  return {
    authored: open.filter(isAuthored),
    approved: open.filter(
      (proposal) => !isAuthored(proposal) && proposal.approvals.some(({ person }) => isAffected(person)),
    ),
  };
}

async function withdrawFrom(
  store: Estate['store'],
  proposal: Proposal,
  { by, reason, isAffected }: Withdrawal,
): Promise<EstateWrite> {
  const event = { type: 'proposal.closed', by } as const;
  if (listAuthors(proposal).some(isAffected)) {
    const kept = await buildKeptContent(store, proposal);
    return buildProposalWrite(endProposal(proposal, 'closed', by, reason), event, kept);
  }
  return { mutations: buildApprovalRemoval(proposal, by, isAffected) };
}

/**
 * Drops the affected people's approvals, but leaves their own proposals open.
 * @throws ColonnadeError if the store fails
 */
export async function dropApprovals(
  estate: Pick<Estate, 'store' | 'submit'>,
  by: string,
  isAffected: Withdrawal['isAffected'],
): Promise<void> {
  const findProposals = async () =>
    (await readOpenProposals(estate.store)).filter(({ approvals }) =>
      approvals.some(({ person }) => isAffected(person)),
    );
  while ((await findProposals()).length > 0)
    await estate.submit(async () => ({
      door: 'settings',
      actor: createRequestlessActor(by),
      mutations: (await findProposals())
        .slice(0, PROPOSALS_PER_WRITE)
        .flatMap((proposal) => buildApprovalRemoval(proposal, by, isAffected)),
    }));
}

function buildApprovalRemoval(proposal: Proposal, by: string, isAffected: Withdrawal['isAffected']) {
  const approvals = proposal.approvals.filter(({ person }) => !isAffected(person));
  // The proposal stays open, so it sends no event.
  return buildProposalWrite({ ...proposal, approvals }, { type: 'proposal.closed', by }).mutations;
}
