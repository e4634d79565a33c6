import type { Changed } from '@colonnade/audit';
import type { ProposalView } from '@colonnade/contracts';
import type { Clearance, Mutation, OutboxDraft, Proposed, RepositoryRecord } from '@colonnade/estate-store';

// What writes know of protections. approvals/gate.ts decides.

/** The mutations and events of one change. */
export type Write = { mutations: readonly Mutation[]; events: readonly OutboxDraft[] };

/** What an open proposal would write. */
export type Content = Proposed & {
  /** The audit records of an import or an apply, which is staged again. Undefined: it was one batch. */
  staged?: readonly Changed[];
  /** Its author allowed references to break. */
  isForced: boolean;
};

/** A write, as far as a proposal can hold it. */
export type Offered = {
  content: Content;
  /** How many changes are left out, because there are too many. */
  more: number;
  /** These three are for an apply. `planned` names its plan, and the repository that it met. */
  repository?: RepositoryRecord;
  commit?: string;
  planned?: string;
};

/** A write of a user, as a batch or as staged changes. */
export type Attempt<R> = {
  offer(): Offered;
  /** One try, with `also` in its transaction. */
  commit(clearance: Clearance, also?: Write): Promise<R>;
};

/**
 * Takes a write past the protections in the way that its request has asked for.
 * @throws Waiting if it became a proposal; ColonnadeError `conflict` if it is held; what the write throws
 */
export type Gate = <R>(attempt: Attempt<R>) => Promise<R>;

/** Stores what the gate itself writes. @returns the tick */
export type Keep = (by: string, write: Write) => Promise<number>;

/** Ends a request whose write has become a proposal. The answer is 202. */
export class Waiting extends Error {
  readonly proposal: ProposalView;

  constructor(proposal: ProposalView) {
    super(`the proposal ${proposal.id} waits`);
    this.proposal = proposal;
  }
}
