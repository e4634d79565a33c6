import type { ProposalState, ProposalView } from '@colonnade/contracts';
import { call, seesEstate } from './client.ts';
import { PAGE_ROWS, readPages } from './load.ts';
import { isUser } from './protections.ts';

/**
 * Reads all waiting proposals, emergencies first. It queries by state, because a waiting proposal may be older than
 * many pages of closed ones.
 * @throws ApiError
 */
export async function readWaiting(signal: AbortSignal): Promise<ProposalView[]> {
  const read = (state: ProposalState) =>
    readPages((cursor) => call('GET /proposals', { query: { state, cursor, limit: PAGE_ROWS }, signal }));
  return (await Promise.all([read('overridden'), read('open')])).flat().filter(({ waiting }) => waiting);
}

/**
 * Reads the waiting proposals that the user can act on, each with the available action. No plans are computed.
 * @throws ApiError
 */
export async function readActionableProposals(
  signal: AbortSignal,
): Promise<{ proposal: ProposalView; turn: string }[]> {
  const waiting = await readWaiting(signal);
  const protections =
    waiting.length > 0 && seesEstate()
      ? await readPages((cursor) => call('GET /protections', { query: { cursor, limit: PAGE_ROWS }, signal }))
      : [];
  const turnOf = ({ author, state, approvals, protections: ids }: ProposalView) => {
    const held = protections.filter(({ id }) => ids.includes(id));
    const isApprover = held.some(({ approvers }) => approvers.some(isUser));
    if (state === 'overridden') return isApprover && !isUser(author) ? 'Acknowledge' : undefined;
    const isApproved = approvals.length > 0 && held.every((one) => approvals.length >= one.approvals);
    if (isApproved && (isApprover || isUser(author))) return 'Apply';
    return isApprover && !isUser(author) && !approvals.some(({ by }) => isUser(by)) ? 'Approve' : undefined;
  };
  return waiting.flatMap((proposal) => {
    const turn = turnOf(proposal);
    return turn === undefined ? [] : [{ proposal, turn }];
  });
}
