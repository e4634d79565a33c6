import type { Value } from '@colonnade/value';
import type { PillarPlace, PillarRecord, VersionOp } from '../records/pillars.ts';
import type { JsonField } from '../records/records.ts';
import type { Await, Rows } from '../records/rows.ts';
import type { ChangeKey } from '../records/traces.ts';

/** `tick` a record must have now; `absent`: it must not exist; undefined: it must exist. */
export type Expect = number | 'absent' | undefined;

/** What a mutation gets: the open transaction and what is the same for the whole batch. */
export type Tx = {
  rows: Rows;
  pillars: Pillars;
  /** The tick this batch makes. */
  tick: number;
  by: string;
  atMs: number;
  /** Files the change, so that readers drop exactly what they cached under this key. */
  change(key: ChangeKey): void;
};

/** A mutation as it is applied: the values of pillars are as the adapter keeps them, all others are text. */
export type Packed<M> = {
  [F in keyof M]: F extends 'record'
    ? Packed<M[F]>
    : F extends JsonField
      ? string
      : F extends 'value'
        ? unknown
        : M[F];
};

/** What a packed value no longer shows. */
type OfValue = { isOutline?: true };

/** What applies each of these mutations. */
export type Handlers<M extends { kind: string }> = {
  readonly [K in M['kind']]: (tx: Tx, mutation: Packed<Extract<M, { kind: K }>> & OfValue) => Promise<void>;
};

/** A pillar without what the write itself says of it. */
export type PillarDraft = PillarPlace & Pick<PillarRecord, 'pid' | 'isSecret'> & { value: Value };

/** A pillar as it was before a change. */
export type Before = Pick<PillarRecord, 'pillarenv' | 'isSecret' | 'tick'>;

/** Pillars with their versions, as an adapter writes them. Each change has the tick, the user and the time of the batch. */
export type Pillars = {
  /** Versions remember the pids that are gone. */
  isUsed(pid: string): Await<boolean>;
  /** The newest version, also of a pillar that is gone. */
  last(pid: string): Await<Pick<PillarRecord, 'tick' | 'createdBy' | 'createdAtMs'> | undefined>;
  /** With its first version. @throws ColonnadeError already_exists | conflict (pid used before) */
  insert(draft: Packed<PillarDraft>, made: { by: string; atMs: number }, op: VersionOp): Await<void>;
  /**
   * With a version of what it is then. Nothing is changed when there is none.
   * @returns what it was: a refusal that comes after it undoes the change with the whole batch
   * @throws ColonnadeError already_exists
   */
  change(pid: string, change: Partial<Packed<PillarDraft>>, op: VersionOp): Await<Before | undefined>;
  /** Leaves a version of its last contents. */
  delete(pid: string): Await<Before | undefined>;
  /** With its whole history. */
  purge(pid: string): Await<Before | undefined>;
  /** Empties the values of versions: the plain ones and outlines, or all but the one it is now. */
  empty(pid: string, which: 'plain' | 'earlier'): Await<void>;
  /** Whether a scope changed after a tick; undefined: nobody knows any more. */
  hasChanged(pillarenv: string, since: number): Await<boolean | undefined>;
};
