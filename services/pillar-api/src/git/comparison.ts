import {
  ColonnadeError,
  type FileScope,
  type FilesHeader,
  formatFileScope,
  type Plan,
  type PlanOutcome,
} from '@colonnade/contracts';
import type {
  CollectionRecord,
  DeferredSecretMove,
  PillarDraft,
  PillarRecord,
  RepositoryRecord,
} from '@colonnade/estate-store';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import type { Value, ValueObject } from '@colonnade/value';
import {
  describeFieldPath,
  type FoundMarker,
  formatFieldPath,
  type PathStep,
} from '@colonnade/value/outline';
import type { Person } from '../auth/person.ts';
import type { PlannedRecord, PlanningContext } from '../bulk/planned-record.ts';
import type { PillarRecordChange } from '../estate/pipeline-types.ts';
import type { SecretFieldSource } from '../secrets/outlines/move.ts';
import type { DriftBaseline, DriftSubject } from './drift.ts';
import type { FileIndex, ResolvedMoves } from './moves.ts';
import type { OwnedEstate, OwnedPillar } from './owned-estate.ts';
import type { PastSecretSearch } from './past-secrets.ts';
import type { ProposedSecretLookup } from './proposed-secrets.ts';
import type { MoveSuggester } from './suggest-move.ts';
import type { SecretSupplierLookup } from './suppliers.ts';

/** `field` is a path within the record. */
export type PlanProblem = Plan['problems'][number] & { field?: string | undefined };

/** The stored marker that a file's marker stands for, and the value that has its ciphertext. */
export type SecretOrigin = { at: FoundMarker; marker: ValueObject; source: PillarDraft } & (
  | { op: 'keep' }
  | { op: 'move'; detail: string }
  | { op: 'take'; detail: string; supplier: Person; newPid: string | undefined }
  | { op: 'restore'; detail: string; newestTick: number; supplier: Person | undefined }
);

/** The work that an apply has left to do for an assembled pillar. */
export type SecretAssembly = {
  /** The fields that are already encrypted for the pillar's place. */
  local: SecretFieldSource[];
  /** Set if secrets get a new place. `waits` means that the caller may not give them one. */
  move?: { step: DeferredSecretMove; waits: boolean } | undefined;
};

/** A record that the files change. `before` is undefined for a new record, and `after` for a deleted one. */
export type FileDifference = DriftSubject & {
  line: number | undefined;
  planned: PlannedRecord;
  before: Value | undefined;
  after: Value | undefined;
  /** For a pillar: whether it is hidden, before and after. */
  hidden?: readonly [boolean, boolean];
  /** The pillar that is changed, moved or deleted. */
  stored?: PillarRecord | undefined;
  /** The scope that a moved pillar was in, even if only its name changes. */
  movedFrom?: FileScope | undefined;
  origins?: readonly SecretOrigin[];
  assembly?: SecretAssembly | undefined;
};

/** The state that the steps of a comparison share and add to. */
export type ComparisonContext = {
  estate: OwnedEstate;
  repository: RepositoryRecord | undefined;
  head: FilesHeader;
  baseline: DriftBaseline;
  fileIndex: FileIndex;
  moves: ResolvedMoves;
  /** The collections that the plan has accepted as new so far, which a team's permissions then cover. */
  created: Map<string, CollectionRecord>;
  planning: PlanningContext;
  /**
   * Whether the caller's apply may move a pillar's secrets by itself.
   * @param sources the other places that they come from, which takes a grant
   */
  canMove(change: PillarRecordChange, sources: readonly PillarDraft[]): Promise<boolean>;
  searchPastSecrets: PastSecretSearch;
  findOfferedSecret: ProposedSecretLookup;
  findSupplier: SecretSupplierLookup;
  suggester: MoveSuggester;
  /** Listed in the order that the store must apply them. */
  differences: FileDifference[];
  /** The hidden pillars that the files contain. */
  hiddenPids: Set<string>;
  /** The hidden pillars that the files lack and an apply keeps, lookup secrets first. */
  kept: OwnedPillar[];
  problems: PlanProblem[];
  notes: string[];
  secrets: NonNullable<PlanOutcome['secrets']>;
};

/** A problem with one field of a pillar. */
export class FieldError extends ColonnadeError {
  readonly path: readonly PathStep[];
  readonly problem: PlanProblem['code'];

  constructor(path: readonly PathStep[], reason: string, problem: PlanProblem['code'] = 'invalid') {
    super('unprocessable', reason);
    this.path = path;
    this.problem = problem;
  }
}

/** The file names a secret that cannot be found. The file may be right, and the pillar may have drifted. */
export class MissingSecret extends FieldError {}

/** The request field that an error starts with, which a file doesn't have. */
const FIELD_PREFIX = /^(?:outline|value|name): /u;

/** Compares one record. A rejection is recorded as a problem rather than thrown, so that the plan can list them all. */
export async function tryCompareRecord(
  { problems }: ComparisonContext,
  { line, scope, name }: { line?: number | undefined; scope: FileScope; name?: string },
  compare: () => Promise<void> | void,
): Promise<void> {
  await yieldIfBusy();
  try {
    await compare();
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.retryable || error.code === 'internal') throw error;
    const { path = [], problem = error.code === 'forbidden' ? 'forbidden' : 'invalid' } =
      error instanceof FieldError ? error : {};
    const reason =
      name === undefined
        ? error.message
        : `${describeFieldPath(path, name)}: ${error.message.replace(FIELD_PREFIX, '')}`;
    problems.push({
      code: problem,
      line,
      detail: `${formatFileScope(scope)}: ${reason}`,
      field: formatFieldPath(path),
    });
  }
}

export function createInvalidFileError(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}

export function createNotOwnedError(subject = 'this scope'): ColonnadeError {
  return createInvalidFileError(
    `${subject} does not belong to the repository; "colonnade repository get" shows its scopes`,
  );
}
