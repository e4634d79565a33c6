// A proposal's event doesn't say what it changes, so the stored proposal decides which teams get it.
import type { StoredMessage } from '@colonnade/bus';
import { parseEventSubject, type Rights, readStoredEvent, type TargetPlace } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isMapping } from '@colonnade/value';
import { createProposalVisibility, type ProposalVisibilityStore } from '../estate/proposal-visibility.ts';
import { parseProposal } from '../estate/stored-proposals.ts';

export type TeamProposalStore = ProposalVisibilityStore & Pick<EstateStore, 'getProposal'>;

/** By ID. `protections` has the names that the team may see. */
export type TeamProposals = ReadonlyMap<string, { places: readonly TargetPlace[]; protections: string[] }>;

export function isProposalEvent(type: string): boolean {
  return type.startsWith('proposal.');
}

/**
 * Reads the proposals of these messages that a team sees.
 * @throws ColonnadeError `unavailable`
 */
export async function readTeamProposals(
  store: TeamProposalStore,
  { teams }: Rights,
  messages: readonly StoredMessage[],
): Promise<TeamProposals> {
  const ids = messages.flatMap(({ subject, payload }) => {
    const { service, type } = parseEventSubject(subject);
    const data = service === undefined && isProposalEvent(type) ? readStoredEvent(payload)?.data : undefined;
    return data !== undefined && isMapping(data) ? String(data.id) : [];
  });
  const proposals = new Map<string, { places: readonly TargetPlace[]; protections: string[] }>();
  if (ids.length === 0) return proposals;
  const visibility = await createProposalVisibility(store, teams);
  for (const id of new Set(ids)) {
    const record = await store.getProposal(id);
    const proposal = record && parseProposal(record);
    if (proposal === undefined || !(await visibility.canSee(proposal))) continue;
    const protections = proposal.isForGit ? [] : await visibility.protections.mask(proposal.protections);
    proposals.set(id, {
      places: proposal.places ?? [],
      protections: protections.map((protection) => protection.id),
    });
  }
  return proposals;
}
