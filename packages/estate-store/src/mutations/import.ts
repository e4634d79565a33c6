import { ColonnadeError, LIMITS } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';
import type { Await } from '../records/rows.ts';
import { packText } from '../records/text.ts';
import type { Clock, OutboxDraft } from '../records/traces.ts';
import { refuseClosed } from '../rules/key-use.ts';
import { packEvents } from './batch.ts';
import { keepReason } from './former.ts';
import { makeGuardedTick } from './guard.ts';
import { applyMutation, type Mutation, type PackedMutation, packMutation } from './mutations.ts';
import type { BatchHead, Transaction, WriteHead } from './transaction.ts';
import type { Packed, Tx } from './tx.ts';

type Additions = 'pillar.create' | 'pillar.update' | 'task.copy' | 'task.setState' | `${string}.put`;
/** Only the files of a repository make these. */
type OfRepository =
  | ('pillar.delete' | 'collection.delete' | 'schema.delete' | 'minion.ruled')
  | ('scope.requireUnchanged' | 'repository.applied');
/** A proposal of a rule is staged with the memberships that it gives. */
type OfProposal = 'collection.rule';

/** What an import may change. */
export type ImportChange = Exclude<
  Extract<Mutation, { kind: Additions | OfRepository | OfProposal }>,
  { kind: 'token.put' | 'repository.put' | 'protection.put' }
>;

export type PackedChange = Packed<ImportChange>;

export type MinionChange = Extract<PackedMutation, { kind: 'minion.put' | 'minion.ruled' }>;

/** A minion with a quota must count those before it, so it is put alone. */
const isPlainMinionChange = (change: PackedMutation): change is MinionChange =>
  change.kind === 'minion.ruled' || (change.kind === 'minion.put' && change.maxOfMaster === undefined);

/** The staged changes of one import, as an adapter keeps them. */
export type Staged = {
  /** How many there are; undefined: there is no such import. */
  count(): Await<number | undefined>;
  /** One of these keys, under which it brings a value in. */
  findKid(kids: readonly string[]): Await<string | undefined>;
  /** All but the new and the changed pillars, in their order. */
  readOthers(): AsyncIterable<readonly PackedMutation[]> | Iterable<readonly PackedMutation[]>;
  /** Has the effect of applying each, with fewer queries. */
  putMinions?(tx: Tx, changes: readonly MinionChange[]): Promise<void>;
  /** Creates and changes the pillars, many at a time. @throws what tells that a pillar is not as expected any more */
  movePillars(tx: Tx): Promise<void>;
  /** From then on there is no such import. */
  forget(): Await<void>;
};

/** @throws ColonnadeError bad_request (too many at once) | value_invalid */
export function packChanges(
  changes: readonly ImportChange[],
  packValue: (value: Value) => unknown,
): PackedChange[] {
  if (changes.length > LIMITS.importStageRows) {
    throw new ColonnadeError('bad_request', `at most ${LIMITS.importStageRows} changes are staged at a time`);
  }
  return changes.map((change) => packMutation(change, packValue) as PackedChange);
}

export type ImportBatch = WriteHead & {
  /** How many changes were staged, so that nothing is applied in part. */
  changes: number;
  /** Changes without a pillar value that follow the staged ones. Unlike those, they can differ in the next try. */
  last?: readonly ImportChange[];
  events: readonly OutboxDraft[];
};

export function packImport({ events, last = [], ...rest }: ImportBatch) {
  const packed = last.map((change) => packMutation(change, packText) as PackedChange);
  return { ...rest, events: packEvents(events), last: packed };
}

/** Applies the import. New and changed pillars come last, after their targets. */
export async function applyImport(
  transaction: Transaction,
  staged: Staged,
  batch: BatchHead & { changes: number; last: readonly PackedChange[] },
): Promise<Clock> {
  if ((await staged.count()) !== batch.changes)
    throw new ColonnadeError('conflict', 'the import was only partly staged; nothing was imported');
  const closed = await transaction.readClosedKids();
  const kid = closed.length === 0 ? undefined : await staged.findKid(closed);
  if (kid !== undefined) refuseClosed([kid], closed);
  return await makeGuardedTick(transaction, batch, async (tx) => {
    const applyAll = async (changes: readonly PackedMutation[]) => {
      const minions = changes.filter(isPlainMinionChange);
      if (staged.putMinions && minions.length === changes.length) await staged.putMinions(tx, minions);
      else for (const change of changes) await applyMutation(tx, change);
    };
    try {
      for await (const changes of staged.readOthers()) await applyAll(changes);
      for (let at = 0; at < batch.last.length; at += LIMITS.importStageRows)
        await applyAll(batch.last.slice(at, at + LIMITS.importStageRows));
      await staged.movePillars(tx);
    } catch (thrown) {
      throw asImportError(thrown);
    }
    await keepReason(tx, batch.reason);
    await staged.forget();
  });
}

/** Somebody wrote between the comparison and the switch. */
export function estateChanged(): ColonnadeError {
  return new ColonnadeError(
    'precondition_failed',
    'the estate has changed since the import was compared with it; nothing was imported',
  );
}

/** Expectations that are broken at the switch are about the estate, not about one record of the request. */
function asImportError(thrown: unknown): unknown {
  if (!(thrown instanceof ColonnadeError)) return thrown;
  return thrown.code === 'already_exists' || thrown.code === 'precondition_failed' ? estateChanged() : thrown;
}
