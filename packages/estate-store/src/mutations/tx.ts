import type { Value } from '@colonnade/value';
import type { Awaitable } from '../records/awaitable.ts';
import type { ChangeKey } from '../records/bookkeeping.ts';
import type { PillarAddress, PillarRecord, VersionOp } from '../records/pillars.ts';
import type { JsonFieldName } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';

/**
 * The tick that a record is expected to have. `absent` means that the record must not exist. Undefined means that it
 * must exist, at any tick.
 */
export type ExpectedTick = number | 'absent' | undefined;

/** The context of a mutation: the open transaction, and the values shared by the whole batch. */
export type Tx = {
  rows: RowStore;
  pillars: PillarWriter;
  tick: number;
  by: string;
  atMs: number;
  /** Records a change key, which tells readers which cache entries to drop. */
  markChanged(key: ChangeKey): void;
};

/** A mutation ready to apply. Pillar values are in the adapter's stored form, and all other values are text. */
export type Packed<M> = {
  [F in keyof M]: F extends 'record'
    ? Packed<M[F]>
    : F extends JsonFieldName
      ? string
      : F extends 'value'
        ? unknown
        : M[F];
};

/** Facts about a value that cannot be seen once it is packed. */
type ValueFlags = { isOutline?: true };

export type MutationHandlers<M extends { kind: string }> = {
  readonly [K in M['kind']]: (
    tx: Tx,
    mutation: Packed<Extract<M, { kind: K }>> & ValueFlags,
  ) => Promise<void>;
};

/** A pillar without the fields that the write fills in. */
export type PillarDraft = PillarAddress & Pick<PillarRecord, 'pid' | 'isSecret'> & { value: Value };

/** A pillar as it was before a change. */
export type PreviousPillarState = Pick<PillarRecord, 'pillarenv' | 'isSecret' | 'tick'>;

/** An adapter's write operations on pillars and their versions. Each change gets the batch's tick, user and time. */
export type PillarWriter = {
  /** Also true for deleted pillars, because their versions remain. */
  isPidUsed(pid: string): Awaitable<boolean>;
  /** Returns the newest version, even of a deleted pillar. */
  getLastVersion(
    pid: string,
  ): Awaitable<Pick<PillarRecord, 'tick' | 'createdBy' | 'createdAtMs'> | undefined>;
  /**
   * Inserts a pillar and its first version.
   * @throws ColonnadeError already_exists | conflict (pid used before)
   */
  insert(draft: Packed<PillarDraft>, creation: { by: string; atMs: number }, op: VersionOp): Awaitable<void>;
  /**
   * Updates a pillar and records a version. Does nothing if the pillar does not exist.
   * @returns the previous state, which is safe to check afterward because a refusal rolls back the whole batch
   * @throws ColonnadeError already_exists
   */
  update(
    pid: string,
    change: Partial<Packed<PillarDraft>>,
    op: VersionOp,
  ): Awaitable<PreviousPillarState | undefined>;
  /** Deletes a pillar and records a version with its last contents. */
  delete(pid: string): Awaitable<PreviousPillarState | undefined>;
  /** Deletes a pillar and its whole history. */
  purge(pid: string): Awaitable<PreviousPillarState | undefined>;
  /** Erases the values of either the plain versions and outlines, or all versions except the current one. */
  eraseValues(pid: string, selection: 'plain' | 'earlier'): Awaitable<void>;
  /** Whether a scope changed after a tick, or undefined if that is no longer known. */
  hasChanged(pillarenv: string, since: number): Awaitable<boolean | undefined>;
};
