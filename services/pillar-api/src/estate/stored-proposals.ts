// The stored form of a proposal, and how to read it.
import type { PlannedMove, ProposalState, ProposalView } from '@colonnade/contracts';
import type { EstateStore, ProposalRecord, ProtectionRecord } from '@colonnade/estate-store';
import type { Person } from '../auth/person.ts';
import { iterateRows } from './estate.ts';
import type { KeptPillars, PlanSecretsSummary } from './pipeline-types.ts';
import type { ProposalPlace } from './proposal-places.ts';

type Store = Pick<EstateStore, 'listProposals'>;

type Approval = { person: Person; digest: string; atMs: number; reason?: string | undefined };

/** The details needed to show a write later, once the proposal's content is gone. */
export type ProposalWriteSummary = {
  pids: readonly string[];
  /** The changes to records other than pillars, each as the JSON of a `ChangeRow`. */
  rows: readonly string[];
  /** For an emergency: the problems for which an ordinary write would have been refused. */
  skipped: readonly string[];
};

/** The JSON that the store keeps in the `about` field. It contains no pillar values. */
type ProposalDetails = Pick<ProposalView, 'reason' | 'changes' | 'repository' | 'commit' | 'sealed'> & {
  author: Person;
  createdAtMs: number;
  expiresAtMs: number;
  /**
   * The protections that held the change, as they were at the time. An emergency change may edit them, and must not be
   * able to choose who acknowledges it.
   */
  protections: readonly ProtectionRecord[];
  changesMore: number;
  /** Where the changed records are. No team sees a proposal without them. */
  places?: readonly ProposalPlace[] | undefined;
  /** The digests of the places where it shows new plain values. They outlast the values, unless it is applied. */
  plainPlaces?: readonly string[] | undefined;
  /** The sources of the moves in `changes`. */
  moves?: readonly PlannedMove[] | undefined;
  /** Without it, the proposal's view has no `written`. */
  trace?: ProposalWriteSummary;
  /** The tick of an emergency write, once an acknowledgment has changed the record's own tick. */
  writtenTick?: number | undefined;
  /** For `apply`: identifies the plan and the state of the repository that it was made against. */
  planned?: string | undefined;
  fileSecrets?: PlanSecretsSummary | undefined;
  /** Set if the proposal only holds its `sealed` secrets for a repository's files. */
  isForGit?: boolean | undefined;
  renames?: readonly string[] | undefined;
  kept?: KeptPillars | undefined;
  /**
   * The estate's tick when the proposal was made. Without it, the digest of an approval covers only the effects as
   * they are shown.
   */
  since?: number | undefined;
  approvals: readonly Approval[];
  /** For an emergency change: who has acknowledged it under which protection. `ended` is set once none is left. */
  acknowledged?: readonly { protection: string; by: string; atMs: number }[];
  ended?: { by: string; atMs: number; reason?: string | undefined; how?: ProposalCloseKind | undefined };
};

/** `used` means that an apply stored the proposal's secrets. None is recorded if another side effect closed it. */
export type ProposalCloseKind = 'withdrawn' | 'rejected' | 'used';

export type Proposal = Omit<ProposalRecord, 'about'> & ProposalDetails;

export function parseProposal({ about, ...record }: ProposalRecord): Proposal {
  return { ...record, ...JSON.parse(about) };
}

/** Yields the proposals in one state, or all of them, newest first. */
export async function* iterateProposals(store: Store, state?: ProposalState): AsyncGenerator<Proposal> {
  for await (const record of iterateRows((page) => store.listProposals(state, page)))
    yield parseProposal(record);
}

export function readOpenProposals(store: Store): Promise<Proposal[]> {
  return Array.fromAsync(iterateProposals(store, 'open'));
}
