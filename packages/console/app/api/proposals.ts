import type { ProposalPlan, ProposalState, ProposalView } from '@colonnade/contracts';
import { callApi, isTransient, type ListItem, user } from './client.ts';
import { PAGE_SIZE, readPages } from './load.ts';
import { isApproverOf, isCurrentUser, listProtections } from './protections.ts';

/** A plan can take seconds on a large estate. */
const MAX_PLANS = 20;

type Protection = ListItem<'GET /protections'>;

/**
 * Reads all waiting proposals, emergencies first. It queries by state, because a waiting proposal may be older than
 * many pages of closed ones.
 * @throws ApiError
 */
export async function readWaitingProposals(signal: AbortSignal): Promise<ProposalView[]> {
  return (await readUndecidedProposals(signal)).filter(({ waiting }) => waiting);
}

/** Reads the open proposals that are not outdated. @throws ApiError */
export async function readOpenProposals(signal: AbortSignal): Promise<ProposalView[]> {
  return (await readProposalsInState('open', signal)).filter(({ waiting }) => waiting);
}

async function readUndecidedProposals(signal: AbortSignal): Promise<ProposalView[]> {
  const states = ['overridden', 'open'] as const;
  return (await Promise.all(states.map((state) => readProposalsInState(state, signal)))).flat();
}

function readProposalsInState(state: ProposalState, signal: AbortSignal): Promise<ProposalView[]> {
  return readPages((cursor) =>
    callApi('GET /proposals', { query: { state, cursor, limit: PAGE_SIZE }, signal }),
  );
}

/**
 * Reads the waiting proposals and the user's outdated ones, each with the action that the user can take, if any.
 * @throws ApiError
 */
export async function readProposalsWithUserAction(
  signal: AbortSignal,
): Promise<{ proposal: ProposalView; action: string | undefined }[]> {
  const proposals = (await readUndecidedProposals(signal)).filter(
    ({ waiting, outdated, author }) => waiting || (outdated && isCurrentUser(author)),
  );
  if (proposals.length === 0) return [];
  const [protections] = await Promise.all([listProtections(signal), refreshApproverGroups(signal)]);
  const plans = new Map<string, ProposalPlan | undefined>();
  for (const { id } of proposals.filter((proposal) => needsPlan(proposal, protections)).slice(0, MAX_PLANS)) {
    const plan = await callApi('GET /proposals/:id/effects', { params: { id }, signal }).catch((error) =>
      isTransient(error) ? Promise.reject(error) : undefined,
    );
    plans.set(id, plan);
  }
  return proposals.map((proposal) => {
    const may = plans.get(proposal.id)?.may;
    if (may === undefined) return { proposal, action: guessAction(proposal, protections) };
    return { proposal, action: may.apply ? 'Apply' : may.approve ? 'Approve' : undefined };
  });
}

/** Only the plan shows whether an approval still counts, and whether a newer protection applies. */
function needsPlan({ state, waiting, approvals, clock }: ProposalView, protections: Protection[]): boolean {
  const isInDoubt = approvals.length > 0 || protections.some((protection) => protection.clock > clock);
  return state === 'open' && waiting && isInDoubt;
}

function guessAction(proposal: ProposalView, protections: Protection[]): string | undefined {
  const { author, state, approvals, for_git, outdated, protections: ids } = proposal;
  if (outdated) return 'Propose again or withdraw';
  const applicable = protections.filter(({ id }) => ids.includes(id));
  const isApprover = applicable.some(isApproverOf);
  if (state === 'overridden') return isApprover && !isCurrentUser(author) ? 'Acknowledge' : undefined;
  if (ids.length === 0 && !for_git && isCurrentUser(author)) return 'Apply';
  if (approvals.length > 0) return isApprover || isCurrentUser(author) ? 'Review' : undefined;
  return isApprover && !isCurrentUser(author) ? 'Approve' : undefined;
}

/** pillar-api lists only the groups that some protection names, so a new protection can add one. */
async function refreshApproverGroups(signal: AbortSignal): Promise<void> {
  const { sub, approver_groups } = await callApi('GET /whoami', { signal });
  const current = user.peek();
  if (current?.sub === sub && String(current.approver_groups) !== String(approver_groups))
    user.value = { ...current, approver_groups };
}
