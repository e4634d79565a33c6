import type { ProposalState, ProposalView } from '@colonnade/contracts';
import { callApi } from './client.ts';
import { PAGE_SIZE, readPages } from './load.ts';
import { isApproverOf, isCurrentUser, listProtections } from './protections.ts';

/**
 * Reads all waiting proposals, emergencies first. It queries by state, because a waiting proposal may be older than
 * many pages of closed ones.
 * @throws ApiError
 */
export async function readWaitingProposals(signal: AbortSignal): Promise<ProposalView[]> {
  return (await Promise.all([readProposalsInState('overridden', signal), readOpenProposals(signal)])).flat();
}

/** Reads the open proposals that are not outdated. @throws ApiError */
export function readOpenProposals(signal: AbortSignal): Promise<ProposalView[]> {
  return readProposalsInState('open', signal);
}

async function readProposalsInState(state: ProposalState, signal: AbortSignal): Promise<ProposalView[]> {
  const proposals = await readPages((cursor) =>
    callApi('GET /proposals', { query: { state, cursor, limit: PAGE_SIZE }, signal }),
  );
  return proposals.filter(({ waiting }) => waiting);
}

/**
 * Reads the waiting proposals, each with the action that the user can take, if any. No plans are computed.
 * @throws ApiError
 */
export async function readProposalsWithUserAction(
  signal: AbortSignal,
): Promise<{ proposal: ProposalView; action: string | undefined }[]> {
  const waiting = await readWaitingProposals(signal);
  const protections = waiting.length > 0 ? await listProtections(signal) : [];
  const findAction = ({ author, state, approvals, for_git, protections: ids }: ProposalView) => {
    const applicable = protections.filter(({ id }) => ids.includes(id));
    const isApprover = applicable.some(isApproverOf);
    if (state === 'overridden') return isApprover && !isCurrentUser(author) ? 'Acknowledge' : undefined;
    if (ids.length === 0 && !for_git && isCurrentUser(author)) return 'Apply';
    const isApproved =
      approvals.length > 0 && applicable.every((protection) => approvals.length >= protection.approvals);
    if (isApproved && (isApprover || isCurrentUser(author))) return 'Apply';
    return isApprover && !isCurrentUser(author) && !approvals.some(({ by }) => isCurrentUser(by))
      ? 'Approve'
      : undefined;
  };
  return waiting.map((proposal) => ({ proposal, action: findAction(proposal) }));
}
