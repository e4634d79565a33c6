import { randomBytes } from 'node:crypto';
import type { EventType, ProposalState, ProposalView } from '@colonnade/contracts';
import type { OutboxDraft, ProposalRecord, ProtectionRecord } from '@colonnade/estate-store';
import type { Bookkeeping } from '../estate/estate.ts';
import { estateEvent } from '../estate/estate-events.ts';
import { viewTime } from '../estate/view-fields.ts';
import { nameOf, type Person } from './people.ts';

export type Approval = { person: Person; digest: string; atMs: number };

/** What the store keeps as the text `about`. It holds no value. */
type About = Pick<ProposalView, 'reason' | 'changes' | 'repository' | 'commit'> & {
  author: Person;
  createdAtMs: number;
  expiresAtMs: number;
  /** Those that it hit, as they were. An emergency may change them, and must not choose who acknowledges it. */
  protections: readonly ProtectionRecord[];
  changesMore: number;
  /** For an apply: names the plan and the repository that it met. */
  planned?: string | undefined;
  approvals: readonly Approval[];
  ended?: { by: string; atMs: number; reason?: string | undefined };
};

export type Proposal = Omit<ProposalRecord, 'about'> & About;

/** The time comes first, so that later proposals have greater ids. */
export function newProposalId(nowMs: number): string {
  return nowMs.toString(36).padStart(9, '0') + randomBytes(2).toString('hex').slice(1);
}

export function readProposal({ about, ...record }: ProposalRecord): Proposal {
  return { ...record, ...JSON.parse(about) };
}

export function isWaiting({ state, ended }: Proposal): boolean {
  return state === 'open' || (state === 'overridden' && ended === undefined);
}

/**
 * What stores a proposal, and tells of it.
 * @param proposal with the tick that it was read at, or 0 if it is new
 */
export function putProposal(
  { id, state, pids, tick, ...about }: Proposal,
  event: { type: Extract<EventType, `proposal.${string}`>; by: string },
  content?: string,
): { mutations: Bookkeeping[]; events: OutboxDraft[] } {
  const record = { id, state, pids: state === 'open' ? pids : [], about: JSON.stringify(about) };
  const mutation: Bookkeeping = { kind: 'proposal.put', expect: tick || 'absent', record, content };
  const { author, reason, protections } = about;
  const data = {
    id,
    author: nameOf(author),
    by: event.by,
    reason,
    protections: protections.map((one) => one.id),
  };
  return { mutations: [mutation], events: [estateEvent(event.type, `/proposals/${id}`, data)] };
}

export function endProposal(proposal: Proposal, state: ProposalState, by: string, reason?: string): Proposal {
  return { ...proposal, state, ended: { by, atMs: Date.now(), reason } };
}

export function viewProposal(proposal: Proposal): ProposalView {
  const { id, state, reason, changes, repository, commit, ended } = proposal;
  return {
    id,
    state,
    waiting: isWaiting(proposal),
    reason,
    author: nameOf(proposal.author),
    created_at: viewTime(proposal.createdAtMs),
    expires_at: viewTime(proposal.expiresAtMs),
    protections: proposal.protections.map((one) => one.id),
    changes,
    changes_more: proposal.changesMore,
    approvals: proposal.approvals.map(({ person, digest, atMs }) => ({
      by: nameOf(person),
      at: viewTime(atMs),
      digest,
    })),
    repository,
    commit,
    ended: ended && { by: ended.by, at: viewTime(ended.atMs), reason: ended.reason },
    clock: proposal.tick,
  };
}
