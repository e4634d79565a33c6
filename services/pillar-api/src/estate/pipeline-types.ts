// The input and output types of the write pipeline in pipeline/.
import type { ChangedObject } from '@colonnade/audit';
import type {
  CallContext,
  ColonnadeError,
  EffectCollectionCoverage,
  Effects,
  InventoryFacts,
  MergeWarning,
  PlanOutcome,
  ProposalView,
  Rights,
  WriteOutcome,
} from '@colonnade/contracts';
import type {
  Clock,
  CollectionRecord,
  DeferredSecretStep,
  InventoryRecord,
  MasterRecord,
  MinionRecord,
  Mutation,
  OutboxDraft,
  OutsideServiceRecord,
  PillarDraft,
  PillarRecord,
  ProposedWrite,
  ProtectionClearance,
  ProtectionExemption,
  ProtectionRecord,
  RepositoryRecord,
  SavedResponseDraft,
  SchemaRecord,
  TaskRecord,
  TaskTemplateRecord,
  WriteBasis,
} from '@colonnade/estate-store';
import type { Principal } from '../auth/authenticate.ts';
import type { Person } from '../auth/person.ts';
import type { SubmittedSecrets } from './submitted-secrets.ts';

/** The kind of entry point that a change comes through. pipeline/entry-points.ts says which checks apply to each. */
export type ChangeEntryPoint =
  | ('pillar' | 'schema' | 'git' | 'import' | 'membership' | 'rule' | 'inventory' | 'minion')
  | ('task' | 'rotation' | 'settings' | 'automatic');

/** The author of a change, and how they want checks and protections handled. */
export type Actor = {
  /** The author to record in the history. */
  name: string;
  way: 'write' | 'propose' | 'emergency';
  /** Whether the proposal only holds new secrets for a repository's files. */
  isForGit?: boolean | undefined;
  force: boolean;
  /** Set if likely secrets are to be refused: the globs of the paths that are marked as not secret. */
  notSecret?: readonly string[] | undefined;
  /** The secrets that the request brought in plaintext, for the schema check. */
  submittedSecrets?: SubmittedSecrets | undefined;
  /**
   * Missing if no user asked for the change. `isReviewable` means that the operation accepts `propose` and `emergency`.
   * Nothing may be written until `recorded` resolves.
   */
  request?: {
    principal: Principal;
    call: CallContext;
    isReviewable: boolean;
    recorded?: Promise<void> | undefined;
  };
  /** Set if the caller asked to be told what the write did. It is called once a single pillar has been written. */
  onOutcome?: ((outcome: WriteOutcome) => void) | undefined;
  /** The outcome must not wait for a count of the affected minions. */
  omitsAffected?: boolean;
};

/** Returns the actor for a change that is not part of a user's request. */
export function createRequestlessActor(name: string): Actor {
  return { name, way: 'write', force: false };
}

/** Mutations and their events. The pipeline adds pillar and minion events itself. */
export type EstateWrite = { mutations: readonly Mutation[]; events?: readonly OutboxDraft[] };

export type ChangeRequest = EstateWrite & {
  door: ChangeEntryPoint;
  actor: Actor;
  /** Replaces the caller in the check of rights, because a repository lends its own permissions to a plan or a job. */
  principal?: Principal;
  /** The rights of whoever is shown the effects and the messages. By default, they are the caller's. */
  viewer?: Rights | undefined;
  /** Records that the entry point has just read, which saves the pipeline from reading them again. */
  known?: readonly (PillarRecord | InventoryRecord)[] | undefined;
  idempotency?: SavedResponseDraft | undefined;
  /**
   * Set for an import or an apply, which brings all of its `events`. A planner passes each record to `checkRecord`, so
   * if `stage` is set, `records` and `mutations` only have to list those that the checks of minions need.
   */
  bulk?:
    | {
        records?: readonly RecordChange[];
        stage?: BulkStage;
        audited: readonly ChangedObject[];
        /** The file is the export of a whole estate. */
        isExport?: boolean;
        /** The file has inventories, even if none of them changes. */
        hasInventories?: boolean;
        offer?(): ProposableWrite;
      }
    | undefined;
  /**
   * Set for a stored proposal, whose author's permissions were checked when it was created. `ending` closes the
   * proposal.
   */
  proposal?: { passes?: readonly ProtectionExemption[]; ending?: EstateWrite } | undefined;
  /** Makes a preview include the effects on all minions, and the problems that its entry point only reports. */
  showsEffects?: boolean;
  /** Makes a preview test the written rules against every minion, even if none changes, and predict what holds it. */
  showsMatches?: boolean;
  /** Makes a preview without problems warn of the surprises for the minions with these scopes, instead of for all. */
  warningScopes?: readonly string[] | undefined;
  /** Gives a preview's caller the outcome before the minions are compared, which may fail or time out. */
  onRecords?(outcome: ChangeEvaluation): void;
  /** The change's outcome, if the entry point has just previewed it. */
  previewed?: ChangeEvaluation | undefined;
  signal?: AbortSignal;
};

/** Mutations that stay invisible until they are committed in one transaction. */
export type BulkStage = {
  id: string;
  add(mutations: readonly Mutation[]): Promise<void>;
  count(): number;
  /** Discards the staged rows. If this fails, a later sweep removes them. */
  drop(): Promise<void>;
};

/** `before` is undefined for a new record, and `after` for a deleted one. */
type BeforeAndAfter<Before, After = Before> = { before: Before | undefined; after: After | undefined };
/** Until the commit, a record lacks the fields that the store fills in. */
type DraftChange<R> = BeforeAndAfter<R, Partial<R>>;

export type PillarRecordChange = BeforeAndAfter<PillarDraft> & {
  /** The value comes from the pillar's history. */
  isRestored?: boolean;
  /** The value arrived encrypted. Only the planner of an import can tell. */
  isCopied?: boolean;
  /** The pillar is deleted along with its history. If it was deleted earlier, `before` is undefined too. */
  isPurged?: boolean;
  /** The pillar's earlier values are removed from its history. */
  purgesHistory?: boolean | undefined;
  /** A step that is left to whoever applies the proposal. Until then, `after` has a placeholder for a value. */
  deferred?: DeferredSecretStep | undefined;
};

/** `facts` is the inventory that the minion will have. Imports and applies omit it. */
export type MinionRecordChange = BeforeAndAfter<MinionRecord> & { facts?: InventoryFacts | undefined };

/** `id` is the pid for a pillar, and for a `history` that is purged while its pillar stays. */
export type RecordChange = { id: string; master?: string | undefined } & (
  | ({ kind: 'pillar' } & PillarRecordChange)
  | ({ kind: 'minion' } & MinionRecordChange)
  | ({ kind: 'collection'; isRule: boolean } & BeforeAndAfter<CollectionRecord>)
  | ({ kind: 'inventory' } & BeforeAndAfter<Pick<InventoryRecord, 'master' | 'id' | 'facts'>>)
  | ({ kind: 'master' } & BeforeAndAfter<Omit<MasterRecord, 'tick'>>)
  | ({ kind: 'schema' } & BeforeAndAfter<Omit<SchemaRecord, 'updatedBy' | 'updatedAtMs' | 'tick'>>)
  | ({ kind: 'protection' } & BeforeAndAfter<
      ProtectionRecord,
      Omit<ProtectionRecord, 'createdTick' | 'tick'>
    >)
  | ({ kind: 'repository' } & DraftChange<RepositoryRecord>)
  | ({ kind: 'task' } & DraftChange<TaskRecord>)
  | ({ kind: 'template' } & DraftChange<TaskTemplateRecord>)
  | ({ kind: 'service' } & DraftChange<OutsideServiceRecord>)
  | ({ kind: 'authority' } & BeforeAndAfter<{ step: number }>)
  | ({ kind: 'history' } & BeforeAndAfter<never>)
);

export type StoredRecord = NonNullable<RecordChange['before']>;

export function filterChangesByKind<K extends RecordChange['kind']>(
  records: readonly RecordChange[],
  kind: K,
) {
  return records.filter((record): record is Extract<RecordChange, { kind: K }> => record.kind === kind);
}

/** A problem that a change would introduce. `detail` describes it without the advice that `error` adds. */
export type ChangeProblem = {
  /** The name of a check, or `protection` or `deletion` for what the store's guard would refuse. */
  check: string;
  isRefused: boolean;
  detail: string;
  error: ColonnadeError;
};

/** `excess` counts the collections whose rule matches the minion, but for which it has no room. */
export type CrowdedMinion = {
  minion: MinionRecord;
  facts: InventoryFacts | undefined;
  /** `before` is undefined for a new minion. */
  excess: { before: number | undefined; after: number };
};

/** The result of evaluating a change, computed once and shared by the checks, the preview and the write. */
export type ChangeEvaluation = Required<EstateWrite> & {
  /**
   * The changed records, in the order of their mutations. An import may be too large to hold, so it keeps only the
   * records that the checks of minions need, and no earlier facts or plain values.
   */
  records: readonly RecordChange[];
  /** The pillars among `records`. */
  pillars: readonly PillarRecordChange[];
  /** The resulting rule-based memberships of minions that the change does not write directly. */
  ruled: Required<EstateWrite> & { records: readonly RecordChange[] };
  /** Set if a rule changes: the store's clock before the minions were matched against it. */
  matchedAt?: Clock | undefined;
  /**
   * For `showsMatches`: each minion that matches a written rule or is a member by it, the collections whose rule matches
   * it, and those that it would be in by rule.
   */
  matches?: readonly { minion: MinionRecord; held: readonly string[]; collections: readonly string[] }[];
  /** The minions that exceed the limit on memberships, before or after the change. */
  crowded?: readonly CrowdedMinion[] | undefined;
  /** The names of the changed grains that their minions' pillars refer to. */
  changedGrains?: ReadonlySet<string>;
  /** For a team, only what it may see. `faults` covers all minions. */
  effects: Effects | undefined;
  /** Describes a row of `effects` by collections. */
  getCoverage?: ((row: Effects['changes'][number]) => EffectCollectionCoverage) | undefined;
  /** `pillarenv` and `name` are empty unless a warning is about a pillar. */
  warnings: MergeWarning[];
  faults: readonly ChangeProblem[];
  /** Whether the actor asked to break references or lookups, and may. */
  isForced: boolean;
  /** The state that the checks relied on. The store refuses the commit if it has changed. */
  basis?: WriteBasis | undefined;
  /**
   * The protections that would hold the change. Only effect and proposal previews fill this in; a write relies on the
   * store's guard.
   */
  held: readonly ProtectionRecord[];
};

/** What a commit has written, including rule-based memberships. */
export type StoredChange = Pick<ChangeEvaluation, 'mutations' | 'records'> & {
  /** Set for a bulk change, whose other fields may omit pillars or their values. */
  bulkPids?: readonly string[] | undefined;
};

/** The changes that an open proposal would write. */
export type ProposalContent = ProposedWrite & {
  /** If a stored proposal lacks it, `guessEntryPoint` infers it. */
  door?: ChangeEntryPoint;
  /**
   * The audit records of an import or an apply, which must be staged again. Undefined if the change was a single batch.
   */
  staged?: readonly ChangedObject[];
  /** Whether the author allowed the change to break references or lookups. */
  isForced: boolean;
  /** Random, and never shown. The digest covers values that its reader may not see, so it must not confirm a guess. */
  salt?: string;
};

/** The part of a write that fits in a proposal. */
export type ProposableWrite = {
  content: ProposalContent;
  records: readonly RecordChange[];
  /** The number of changes that did not fit. */
  more: number;
  /**
   * These three fields are set for an apply. `planned` identifies its plan and the repository state it was based on.
   */
  repository?: RepositoryRecord;
  commit?: string;
  planned?: string;
  /** Set for an apply that has something to say about secrets. */
  fileSecrets?: PlanSecretsSummary | undefined;
  /** For an apply: a sentence for each collection that it renames. */
  renames?: readonly string[] | undefined;
  kept?: KeptPillars | undefined;
};

/** The first hidden pillars that an apply's files lack and that it keeps, and the number of the others. */
export type KeptPillars = { pids: readonly string[]; more: number };

/** The facts about secrets that a plan of files knows, and that its mutations don't show. */
export type PlanSecretsSummary = Pick<PlanOutcome, 'secrets' | 'secrets_more'> & {
  /** The people who supplied the secrets that the files take or restore. They count as authors. */
  suppliers: readonly Person[];
  /** The IDs of the first generated values that are restored or moved, and so are not new. */
  reused: readonly string[];
};

/** A change that has passed its checks, as the gate sees it. */
export type GatedWrite<R> = {
  actor: Actor;
  /** The team roles that limit what the caller is shown. */
  viewer?: Rights | undefined;
  offer(): ProposableWrite;
  /** Describes the problems for which the change would be refused if it were not an emergency. It never fails. */
  findSkipped(): Promise<string[]>;
  /** Makes one commit attempt, with `extraWrite` in the same transaction. */
  commit(clearance: ProtectionClearance, extraWrite?: EstateWrite): Promise<R>;
};

/**
 * Gets a change past the protections in the way that its actor requested.
 * @throws Waiting if the change became a proposal; ColonnadeError `conflict` if it is held; any error from the commit
 */
export type ApprovalGate = <R>(attempt: GatedWrite<R>) => Promise<R>;

/** Thrown by the gate if nothing holds a non-admin's emergency write, which must then pass the ordinary checks. */
export class NoEmergency extends Error {}

/** Thrown to end a request with status 202 when its write has become a proposal. */
export class Waiting extends Error {
  readonly proposal: ProposalView;

  constructor(proposal: ProposalView) {
    super(`the proposal ${proposal.id} is waiting for approval`);
    this.proposal = proposal;
  }
}

/** The author recorded for generated values that no user requested. */
export const GENERATOR_AUTHOR = 'pillar-api';
