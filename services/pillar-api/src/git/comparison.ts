import {
  ColonnadeError,
  type FileScope,
  type FilesHead,
  nameScope,
  type Plan,
  type PlanOutcome,
} from '@colonnade/contracts';
import type { DeferredMove, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';
import { type FoundMarker, type Step, showPath, writePath } from '@colonnade/value/outline';
import type { Person } from '../auth/person.ts';
import type { Planned, Planning } from '../bulk/planned.ts';
import type { Fields } from '../secrets/outlines/move.ts';
import type { Baseline, Subject } from './drift.ts';
import type { Filed, Moves } from './moves.ts';
import type { OfferedSecrets } from './offered-secrets.ts';
import type { OwnedEstate } from './owned-estate.ts';
import type { PastSecrets } from './past-secrets.ts';
import type { MoveSuggester } from './suggest-move.ts';
import type { FindSupplier } from './suppliers.ts';

/** `field` is a path within the record. */
export type Problem = Plan['problems'][number] & { field?: string | undefined };

/** The stored marker that a file's marker stands for, and the value that has its ciphertext. */
export type Origin = { at: FoundMarker; marker: ValueObject; source: PillarDraft } & (
  | { op: 'keep' }
  | { op: 'move'; detail: string }
  | { op: 'take'; detail: string; supplier: Person; newPid: string | undefined }
  | { op: 'restore'; detail: string; newestTick: number; supplier: Person | undefined }
);

/** The work that an apply has left to do for an assembled pillar. */
export type Assembly = {
  /** The fields that are already encrypted for the pillar's place. */
  local: Fields[];
  /** Set if secrets get a new place. `waits` means that the caller may not give them one. */
  move?: { step: DeferredMove; waits: boolean } | undefined;
};

/** A record that the files change. `before` is undefined for a new record, and `after` for a deleted one. */
export type Difference = Subject & {
  line: number | undefined;
  planned: Planned;
  before: Value | undefined;
  after: Value | undefined;
  /** For a pillar: whether it is hidden, before and after. */
  hidden?: readonly [boolean, boolean];
  /** The pillar that is changed, moved or deleted. */
  stored?: PillarRecord | undefined;
  /** The scope that a moved pillar was in, even if only its name changes. */
  movedFrom?: FileScope | undefined;
  origins?: readonly Origin[];
  assembly?: Assembly | undefined;
};

/** The state that the steps of a comparison share and add to. */
export type Comparison = {
  estate: OwnedEstate;
  head: FilesHead;
  baseline: Baseline;
  filed: Filed;
  moves: Moves;
  planning: Planning;
  /** Whether the caller's apply may move secrets within a pillar, and between pillars, which takes a grant. */
  mover: { mayPlace: boolean; mayDecrypt: boolean };
  pastSecrets: PastSecrets;
  offeredSecrets: OfferedSecrets;
  findSupplier: FindSupplier;
  suggester: MoveSuggester;
  /** Listed in the order that the store must apply them. */
  differences: Difference[];
  problems: Problem[];
  notes: string[];
  secrets: NonNullable<PlanOutcome['secrets']>;
};

/** A problem with one field of a pillar. */
export class FieldError extends ColonnadeError {
  readonly path: readonly Step[];
  readonly problem: Problem['code'];

  constructor(path: readonly Step[], reason: string, problem: Problem['code'] = 'invalid') {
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
export async function attempt(
  { problems }: Comparison,
  { line, scope, name }: { line?: number | undefined; scope: FileScope; name?: string },
  compare: () => Promise<void> | void,
): Promise<void> {
  try {
    await compare();
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.retryable || error.code === 'internal') throw error;
    const { path = [], problem = error.code === 'forbidden' ? 'forbidden' : 'invalid' } =
      error instanceof FieldError ? error : {};
    const reason =
      name === undefined
        ? error.message
        : `${showPath(path, name)}: ${error.message.replace(FIELD_PREFIX, '')}`;
    problems.push({ code: problem, line, detail: `${nameScope(scope)}: ${reason}`, field: writePath(path) });
  }
}

export function invalid(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}

export function notOwned(subject = 'this scope'): ColonnadeError {
  return invalid(`${subject} does not belong to the repository; "colonnade repository get" shows its scopes`);
}
