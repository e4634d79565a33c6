import type { MetadataName } from '../metadata.ts';
import type { Awaitable } from './awaitable.ts';
import type { ChangeKey } from './bookkeeping.ts';
import type { VersionQueries } from './history-rows.ts';
import type { HistoryFloor, PillarRecord } from './pillars.ts';
import type { JsonFieldName, RecordByTable, RecordTable, RowByTable, Table } from './records.ts';

type Scalar = string | number | boolean;

/** Matches a value, any value in a list, or a range. A list field matches if any of its items does. */
export type FieldCondition = Scalar | readonly string[] | RangeCondition;
/** `like` matches a substring, ignoring the case of ASCII letters. */
export type RangeCondition = {
  readonly [O in 'above' | 'from' | 'upTo' | 'below' | 'begins' | 'contains' | 'like' | 'not']?:
    | Scalar
    | undefined;
};

/** Conditions by field name. Undefined conditions are ignored. */
export type Where = Readonly<Record<string, FieldCondition | undefined>>;

export type RowQuery = {
  where?: Where;
  /** Return only the rows after this key. */
  after?: string | undefined;
  /** `first` is ascending key order, and `last` is descending. */
  order?: 'first' | 'last';
  limit?: number;
  skip?: number;
};

/**
 * The database operations that the rules need inside an open transaction. Adapters implement them and know nothing
 * about the rules. A key is an ID, or `master/id`.
 */
export type RowStore = VersionQueries & {
  get<T extends Table>(table: T, key: string): Awaitable<RowByTable[T] | undefined>;
  /** Maps each key to its record, or to undefined if there is none. */
  getAll<T extends Table>(
    table: T,
    keys: readonly string[],
  ): Awaitable<Map<string, RowByTable[T] | undefined>>;
  /** Returns the keys that have a record, without reading the records. */
  filterExistingKeys(table: 'minions' | 'masters', keys: readonly string[]): Awaitable<Set<string>>;
  /** The tick of a record, without reading the rest of it. */
  getTick(table: RecordTable | 'pillars', key: string): Awaitable<{ tick: number } | undefined>;
  find<T extends Table>(table: T, query?: RowQuery): Awaitable<readonly RowByTable[T][]>;
  has(table: Table, where: Where): Awaitable<boolean>;
  hasMinion(query: MembershipQuery): Awaitable<boolean>;
  findMinionKeys(selector: MinionSelector): Awaitable<string[]>;
  /** Returns the keys of the records of use that have this epoch, or any of these names. */
  findSecretUseKeys(query: { epoch: string } | { names: readonly string[] }): Awaitable<string[]>;
  /** Stops counting at `max`. Without one, MongoDB spends less time on each row. */
  count(table: Table, where: Where, max?: number): Awaitable<number>;
  /** Inserts or replaces a whole record. */
  put<T extends RecordTable | 'answers'>(table: T, record: PackedRow<RowByTable[T]>): Awaitable<void>;
  putAll<T extends 'minion_states' | 'reports' | 'secret_uses' | 'kept_places'>(
    table: T,
    records: readonly RowByTable[T][],
  ): Awaitable<void>;
  /** Updates some fields of a record, if it exists and matches `where`. */
  set<T extends RecordTable>(
    table: T,
    key: string,
    change: PackedRowUpdate<RecordByTable[T]>,
    where?: Where,
  ): Awaitable<void>;
  delete(table: RecordTable, key: string): Awaitable<void>;
  /** @returns the number of rows removed */
  remove(table: 'versions' | 'former' | 'kept_places', where: Where): Awaitable<number>;
  /** Returns the pillars of each scope, sorted by name and pid. */
  readScopes(pillarenvs: readonly string[]): Awaitable<Map<string, PillarRecord[]>>;
  /** Returns the keys that changed after a tick, or undefined if there are more than `max`. */
  readChanges(since: number, max: number): Awaitable<readonly ChangeKey[] | undefined>;
  /**
   * Returns about `limit` of the newest changes up to a tick, newest first. Changes at or before `floor` are no longer
   * stored.
   */
  readLastChanges(
    upTo: number,
    limit: number,
  ): Awaitable<{ changes: { tick: number; key: ChangeKey }[]; floor: number }>;
  readMetadata(name: MetadataName): Awaitable<string | undefined>;
  writeMetadata(name: MetadataName, value: string | undefined): Awaitable<void>;
  readHistoryFloor(): Awaitable<HistoryFloor>;
  raiseHistoryFloor(floor: HistoryFloor): Awaitable<void>;
  /** Does not advance the clock, because nothing that readers cache changes. The recorded time never moves backward. */
  recordTokenUse(id: string, atMs: number): Awaitable<void>;
  /**
   * Scans the next `scanLimit` pillars after the given pid, and returns at most `limit` matches. `last` is the last
   * pillar scanned.
   */
  search(
    where: Where,
    page: { after: string; limit: number; scanLimit: number },
  ): Awaitable<{ rows: PillarRecord[]; last: string | undefined }>;
};

/**
 * Matches a minion that is a direct member of a collection from each list, and belongs to one of `masters` if given.
 * The search starts from the last list, so that should be the one with the fewest members.
 */
export type MembershipQuery = { masters?: readonly string[]; inEach: readonly (readonly string[])[] };

/** Selects the direct members of any of `collections`, or else all minions. */
export type MinionSelector = { collections?: readonly string[] | undefined; limit?: number };

/** A record ready to write, with its values already serialized. */
type PackedRow<R> = { [F in keyof R]: F extends JsonFieldName ? string : R[F] };
type PackedRowUpdate<R> = { [F in keyof R]?: PackedRow<R>[F] | undefined };
