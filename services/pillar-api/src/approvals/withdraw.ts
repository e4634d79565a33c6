// Withdraws the proposals and approvals of a deleted token or a revoked person.

import type { BookkeepingMutation, Estate } from '../estate/estate.ts';
import { createRequestlessActor, type EstateWrite } from '../estate/pipeline-types.ts';
import { readOpenProposals } from '../estate/stored-proposals.ts';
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
  const findWrites = async () =>
    (await readOpenProposals(estate.store)).flatMap((proposal) => withdrawFrom(proposal, withdrawal));
  if ((await findWrites()).length === 0) await estate.write({ by, mutations, events: [] });
  else await submit(mutations);
  // Handle the rest of a long list, and any request that was authenticated just before the write.
  while ((await findWrites()).length > 0) await submit([]);

  function submit(leadingMutations: readonly BookkeepingMutation[]) {
    return estate.submit(async () => {
      const writes = (await findWrites()).slice(0, PROPOSALS_PER_WRITE);
      return {
        door: 'settings',
        actor: createRequestlessActor(by),
        mutations: [...leadingMutations, ...writes.flatMap((write) => write.mutations)],
        events: writes.flatMap((write) => write.events ?? []),
      };
    });
  }
}

function withdrawFrom(proposal: Proposal, { by, reason, isAffected }: Withdrawal): EstateWrite[] {
  const event = { type: 'proposal.closed', by } as const;
  if (listAuthors(proposal).some(isAffected))
    return [buildProposalWrite(endProposal(proposal, 'closed', by, reason), event)];
  const approvals = proposal.approvals.filter(({ person }) => !isAffected(person));
  if (approvals.length === proposal.approvals.length) return [];
  // The proposal stays open, so it sends no event.
  return [{ mutations: buildProposalWrite({ ...proposal, approvals }, event).mutations }];
}
