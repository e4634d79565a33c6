// What an entry point hands to the pipeline in change/, and what it gets back.
import type { Changed } from '@colonnade/audit';
import type { Call, ColonnadeError, Effects, ProposalView } from '@colonnade/contracts';
import type {
  AnswerDraft,
  Basis,
  Clearance,
  Mutation,
  OutboxDraft,
  Pass,
  PillarDraft,
  PillarRecord,
  Proposed,
  ProtectionRecord,
  RepositoryRecord,
} from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';

/** The kind of entry point that a change comes through. change/doors.ts says which checks apply to each. */
export type Door =
  | ('pillar' | 'schema' | 'git' | 'import' | 'membership' | 'rule' | 'inventory' | 'minion')
  | ('task' | 'rotation' | 'settings' | 'automatic');

export type Check = 'references' | 'schemas' | 'certificates';

/** Who wants a change, and how they want it to get past checks and protections. */
export type Actor = {
  /** The author that the history records. */
  name: string;
  way: 'write' | 'propose' | 'emergency';
  force: boolean;
  /** Missing if no user asked for the change. `isReviewable`: the operation takes `propose` and `emergency`. */
  request?: { principal: Principal; call: Call; isReviewable: boolean };
};

/** The actor of a change that no user's request is waiting for. */
export function actorNamed(name: string): Actor {
  return { name, way: 'write', force: false };
}

/** Mutations with their events. The pipeline adds the events of pillars and minions. */
export type Write = { mutations: readonly Mutation[]; events?: readonly OutboxDraft[] };

export type Change = Write & {
  door: Door;
  actor: Actor;
  /** Pillars that the entry point has just read, which saves the pipeline from reading them again. */
  known?: readonly PillarRecord[];
  idempotency?: AnswerDraft | undefined;
  /**
   * Set for an import or an apply. Its planner has passed each pillar to `checkPillar`, and `events` is complete. With
   * a `stage`, `mutations` needs to hold only what can affect minions.
   */
  bulk?: { stage?: Stage; audited: readonly Changed[]; offer?(): Offered } | undefined;
  /** Set for a stored proposal, whose author's rights were checked when it was proposed. `ending` closes it. */
  proposal?: { passes?: readonly Pass[]; ending?: Write };
  /** Asks a preview for the effects on all minions, and for the faults that its door only reports. */
  showsEffects?: boolean;
  /** Its outcome, if the entry point has just previewed it. */
  previewed?: Outcome | undefined;
  signal?: AbortSignal;
};

/** Mutations that nobody sees until they take effect in one transaction. */
export type Stage = {
  id: string;
  add(mutations: readonly Mutation[]): Promise<void>;
  count(): number;
  /** What cannot be dropped now is swept later. */
  drop(): Promise<void>;
};

/** A side is undefined where the pillar does not exist. */
export type PillarChange = {
  before: PillarDraft | undefined;
  after: PillarDraft | undefined;
  /** The value comes from the pillar's history. */
  isRestored?: boolean;
};

/** Something that a change would newly break. `detail` describes it without the advice in `error`. */
export type Fault = {
  check: Check | 'record' | 'recipes' | 'protection';
  isRefused: boolean;
  detail: string;
  error: ColonnadeError;
};

/** What a change does, computed once for every check, preview and write. */
export type Outcome = Required<Write> & {
  /** Empty for imports and applies, which may be too large to hold. */
  pillars: readonly PillarChange[];
  /** The memberships by rule that follow for minions whose own records the change does not write. */
  ruled: Required<Write>;
  changesRules: boolean;
  effects: Effects | undefined;
  faults: readonly Fault[];
  skipped: readonly Check[];
  /** What the checks relied on. The store refuses the commit if that has changed. */
  basis?: Basis | undefined;
  /** Only a preview of effects or of a proposal looks for these. A write leaves that to the store's guard. */
  held: readonly ProtectionRecord[];
};

/** What an open proposal would write. */
export type Content = Proposed & {
  /** Missing in proposals from before 0.4.0. */
  door?: Door;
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

/** A change that has passed its checks, as the gate sees it. */
export type Attempt<R> = {
  actor: Actor;
  offer(): Offered;
  /** One try, with `also` in its transaction. */
  commit(clearance: Clearance, also?: Write): Promise<R>;
};

/**
 * Takes a change past the protections in the way that its actor has asked for.
 * @throws Waiting if it became a proposal; ColonnadeError `conflict` if it is held; what the commit throws
 */
export type Gate = <R>(attempt: Attempt<R>) => Promise<R>;

/** Ends a request whose write has become a proposal. The answer is 202. */
export class Waiting extends Error {
  readonly proposal: ProposalView;

  constructor(proposal: ProposalView) {
    super(`the proposal ${proposal.id} waits`);
    this.proposal = proposal;
  }
}
