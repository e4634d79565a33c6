import { randomBytes } from 'node:crypto';
import {
  ColonnadeError,
  type EstateEventType,
  type ProposalState,
  type ProposalView,
  toIsoTime,
} from '@colonnade/contracts';
import type { OutboxDraft, ProtectionRecord } from '@colonnade/estate-store';
import type { BookkeepingMutation } from '../estate/estate.ts';
import { buildEstateEvent } from '../estate/estate-events.ts';
import type { Proposal, ProposalCloseKind } from '../estate/stored-proposals.ts';
import { getPersonName, type Person } from './people.ts';

export type { Proposal };

/** Generates an ID that starts with the time, so that proposals sort in order of creation. */
export function newProposalId(nowMs: number): string {
  return toProposalIdPrefix(nowMs) + randomBytes(2).toString('hex').slice(1);
}

/** Proposals made before this time have IDs that sort below the result. */
export function toProposalIdPrefix(atMs: number): string {
  return Math.max(0, atMs).toString(36).padStart(9, '0');
}

/** Returns the person who made the proposal, followed by those who supplied its secrets. */
export function listAuthors({ author, fileSecrets }: Proposal): Person[] {
  return [author, ...(fileSecrets?.suppliers ?? [])];
}

export function isAwaitingReview({ state, ended, isForGit }: Proposal): boolean {
  return state === 'open' ? !isForGit : state === 'overridden' && ended === undefined;
}

/** Applying a secret that is meant for the files would be drift, for which their own apply would be refused. */
export function findGitOnlyRefusal({ isForGit }: Proposal): ColonnadeError | undefined {
  const message =
    'this proposal only holds a secret for git; review the pull request with its !sealed line instead';
  return isForGit ? new ColonnadeError('conflict', message) : undefined;
}

/**
 * Builds the mutation that stores a proposal and the event that announces it.
 * @param proposal has the `tick` that it was read at, or 0 if it is new
 */
export function buildProposalWrite(
  { id, state, pids, tick, ...details }: Proposal,
  event: { type: Extract<EstateEventType, `proposal.${string}`>; by: string },
  content?: string,
): { mutations: BookkeepingMutation[]; events: OutboxDraft[] } {
  if (state === 'overridden' && tick > 0) details.writtenTick ??= tick;
  const record = { id, state, pids: state === 'open' ? pids : [], about: JSON.stringify(details) };
  const mutation: BookkeepingMutation = { kind: 'proposal.put', expect: tick || 'absent', record, content };
  const { author, reason, protections } = details;
  const data = {
    id,
    author: getPersonName(author),
    by: event.by,
    reason,
    protections: details.isForGit ? [] : protections.map((protection) => protection.id),
  };
  return { mutations: [mutation], events: [buildEstateEvent(event.type, `/proposals/${id}`, data)] };
}

export function endProposal(
  proposal: Proposal,
  state: ProposalState,
  by: string,
  reason?: string,
  how?: ProposalCloseKind,
): Proposal {
  return { ...proposal, state, ended: { by, atMs: Date.now(), reason, how } };
}

/** Returns the overridden protections that still need an acknowledgment. */
export function listUnacknowledgedProtections({
  state,
  ended,
  protections,
  acknowledged = [],
}: Proposal): ProtectionRecord[] {
  if (state !== 'overridden' || ended !== undefined) return [];
  return protections.filter(({ id }) => !acknowledged.some(({ protection }) => protection === id));
}

/** Acknowledges an emergency change under the given protections, and ends it if no others are left. */
export function acknowledgeEmergency(
  proposal: Proposal,
  ids: readonly string[],
  by: string,
  reason?: string,
): Proposal {
  const added = ids.map((protection) => ({ protection, by, atMs: Date.now() }));
  const next = { ...proposal, acknowledged: [...(proposal.acknowledged ?? []), ...added] };
  return listUnacknowledgedProtections(next).length > 0 ? next : endProposal(next, 'overridden', by, reason);
}

export function viewChanges({ changes, moves = [] }: Proposal): ProposalView['changes'] {
  return changes.map((row) => {
    const move = moves.find(({ scope, path }) => scope === row.scope && path === row.path);
    return move === undefined ? row : { ...row, moved_from: move.moved_from };
  });
}

export function viewProposal(proposal: Proposal): ProposalView {
  const { id, state, reason, repository, commit, ended } = proposal;
  return {
    id,
    state,
    waiting: isAwaitingReview(proposal),
    reason,
    author: getPersonName(proposal.author),
    created_at: toIsoTime(proposal.createdAtMs),
    expires_at: toIsoTime(proposal.expiresAtMs),
    protections: proposal.protections.map((protection) => protection.id),
    unacknowledged:
      state === 'overridden'
        ? listUnacknowledgedProtections(proposal).map((protection) => protection.id)
        : undefined,
    changes: viewChanges(proposal),
    changes_more: proposal.changesMore,
    approvals: proposal.approvals.map(({ person, digest, atMs, reason: approvalReason }) => ({
      by: getPersonName(person),
      at: toIsoTime(atMs),
      digest,
      reason: approvalReason,
    })),
    repository,
    commit,
    sealed: state === 'open' ? proposal.sealed : undefined,
    for_git: proposal.isForGit,
    ended: ended && { by: ended.by, at: toIsoTime(ended.atMs), reason: ended.reason, how: ended.how },
    clock: proposal.tick,
  };
}
