import { ColonnadeError, isServiceMember, LIMITS } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';
import type { Awaitable } from '../records/awaitable.ts';
import type { Clock, OutboxDraft, SavedResponseDraft } from '../records/bookkeeping.ts';
import { packValueAsText } from '../records/value-text.ts';
import { assertNoClosedKids } from '../rules/key-use.ts';
import { packEvents } from './batch.ts';
import { eraseKeptSecrets } from './kept-proposals.ts';
import { applyMutation, type Mutation, type PackedMutation, packMutation } from './mutations.ts';
import { writeTickWithProtectionCheck } from './protection-guard.ts';
import { saveChangeReason } from './record-history.ts';
import type { BatchHeader, Transaction, WriteHeader } from './transaction.ts';
import type { Packed, Tx } from './tx.ts';

type AdditionKind = 'pillar.create' | 'pillar.update' | 'task.copy' | 'task.setState' | `${string}.put`;
/** The changes that occur only when a repository's files are applied. */
type RepositoryChangeKind =
  | ('pillar.delete' | 'collection.delete' | 'schema.delete' | 'minion.ruled')
  | ('pillar.move' | 'pillar.restore')
  | ('scope.requireUnchanged' | 'scope.requireSharedUnchanged' | 'repository.applied');
/** A proposed rule is staged together with the memberships that it produces. */
type ProposalChangeKind = 'collection.rule';

export type ImportChange = Exclude<
  Extract<Mutation, { kind: AdditionKind | RepositoryChangeKind | ProposalChangeKind }>,
  { kind: 'token.put' | 'repository.put' | 'protection.put' }
>;

export type PackedImportChange = Packed<ImportChange>;

export type PackedMinionChange = Extract<PackedMutation, { kind: 'minion.put' | 'minion.ruled' }>;

/**
 * A minion change with a quota cannot be written in bulk, because the quota check must count the minions added before
 * it. Neither can a service's, which writes other tables too.
 */
const isPlainMinionChange = (change: PackedMutation): change is PackedMinionChange =>
  change.kind === 'minion.ruled' ||
  (change.kind === 'minion.put' && change.maxOfMaster === undefined && !isServiceMember(change.record));

/** An adapter's access to the staged changes of one import. */
export type StagedImport = {
  /** Returns the number of staged changes, or undefined if the import does not exist. */
  count(): Awaitable<number | undefined>;
  /** Returns any of these keys that encrypts a staged value, or undefined if none does. */
  findKid(kids: readonly string[]): Awaitable<string | undefined>;
  /** Yields all changes except pillar creations and updates, in order. */
  readOtherChanges(): AsyncIterable<readonly PackedMutation[]> | Iterable<readonly PackedMutation[]>;
  /** Equivalent to applying each change, but with fewer queries. */
  putMinions?(tx: Tx, changes: readonly PackedMinionChange[]): Promise<void>;
  /**
   * Creates and updates the staged pillars in bulk.
   * @throws ColonnadeError if a pillar is no longer as expected
   */
  applyPillars(tx: Tx): Promise<void>;
  discard(): Awaitable<void>;
};

/** @throws ColonnadeError bad_request (too many at once) | value_invalid */
export function packImportChanges(
  changes: readonly ImportChange[],
  packValue: (value: Value) => unknown,
): PackedImportChange[] {
  if (changes.length > LIMITS.importStageRows) {
    throw new ColonnadeError(
      'bad_request',
      `at most ${LIMITS.importStageRows} changes can be staged at a time`,
    );
  }
  return changes.map((change) => packMutation(change, packValue) as PackedImportChange);
}

export type ImportBatch = WriteHeader & {
  /** The expected number of staged changes, which prevents a partial import. */
  changes: number;
  /**
   * Changes to apply after the staged ones. They carry no pillar values and, unlike staged changes, can differ on a
   * retry.
   */
  last?: readonly ImportChange[];
  events: readonly OutboxDraft[];
  /** Saved with the import. If its scope is taken, the import fails with `conflict`. */
  idempotency?: SavedResponseDraft;
};

export type PackedImportBatch = BatchHeader & {
  changes: number;
  last: readonly PackedImportChange[];
  answer: Packed<SavedResponseDraft> | undefined;
};

export function packImportBatch({ events, last = [], idempotency, ...rest }: ImportBatch): PackedImportBatch {
  const packed = last.map((change) => packMutation(change, packValueAsText) as PackedImportChange);
  const answer = idempotency && { ...idempotency, response: packValueAsText(idempotency.response) };
  return { ...rest, events: packEvents(events), last: packed, answer };
}

/** Applies the import. New and changed pillars come last, after their targets. */
export async function applyImport(
  transaction: Transaction,
  staged: StagedImport,
  batch: PackedImportBatch,
): Promise<Clock> {
  const { answer } = batch;
  const saved = answer && (await transaction.rows.get('answers', answer.scope));
  if (saved !== undefined && saved.expiresAtMs > Date.now())
    throw new ColonnadeError('conflict', 'this request was already written');
  if ((await staged.count()) !== batch.changes)
    throw new ColonnadeError('conflict', 'the import was only partly staged; nothing was imported');
  const closedKids = await transaction.readClosedKids();
  const kid = closedKids.length === 0 ? undefined : await staged.findKid(closedKids);
  if (kid !== undefined) assertNoClosedKids([kid], closedKids);
  return await writeTickWithProtectionCheck(transaction, batch, async (tx) => {
    const applyAll = async (changes: readonly PackedMutation[]) => {
      const minions = changes.filter(isPlainMinionChange);
      if (staged.putMinions && minions.length === changes.length) await staged.putMinions(tx, minions);
      else for (const change of changes) await applyMutation(tx, change);
    };
    try {
      for await (const changes of staged.readOtherChanges()) await applyAll(changes);
      for (let offset = 0; offset < batch.last.length; offset += LIMITS.importStageRows)
        await applyAll(batch.last.slice(offset, offset + LIMITS.importStageRows));
      await staged.applyPillars(tx);
    } catch (error) {
      throw toImportError(error);
    }
    await eraseKeptSecrets(tx);
    await saveChangeReason(tx, batch.reason);
    if (answer !== undefined) await transaction.rows.put('answers', { ...answer, tick: tx.tick });
    await staged.discard();
  });
}

/** The error for a write that happened between comparing an import and applying it. */
export function estateChangedError(): ColonnadeError {
  return new ColonnadeError(
    'precondition_failed',
    'the estate has changed since the import was compared with it; nothing was imported',
  );
}

/** Converts a write conflict to an "estate has changed" error, because no single imported record is at fault. */
function toImportError(error: unknown): unknown {
  if (!(error instanceof ColonnadeError)) return error;
  return error.code === 'already_exists' || error.code === 'precondition_failed'
    ? estateChangedError()
    : error;
}
