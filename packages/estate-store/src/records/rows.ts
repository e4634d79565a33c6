import type { Await } from './await.ts';
import type { HistoryRows } from './history-rows.ts';
import type { HistoryFloor, PillarRecord } from './pillars.ts';
import type { JsonField, Records, RecordTable, RowOf, Table } from './records.ts';
import type { ChangeKey } from './traces.ts';

type Scalar = string | number | boolean;

/** Matches a value, any value in a list, or a range. A list field matches if any of its items does. */
export type Condition = Scalar | readonly string[] | Range;
/** `like` matches a substring, ignoring the case of ASCII letters. */
export type Range = {
  readonly [O in 'above' | 'from' | 'upTo' | 'below' | 'begins' | 'contains' | 'like']?: Scalar | undefined;
};

/** Conditions by field name. Undefined conditions are ignored. */
export type Where = Readonly<Record<string, Condition | undefined>>;

export type Query = {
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
export type Rows = HistoryRows & {
  get<T extends Table>(table: T, key: string): Await<RowOf[T] | undefined>;
  /** Maps each key to its record, or to undefined if there is none. */
  getAll<T extends Table>(table: T, keys: readonly string[]): Await<Map<string, RowOf[T] | undefined>>;
  /** Returns the keys that have a record, without reading the records. */
  keepKnown(table: 'minions' | 'masters', keys: readonly string[]): Await<Set<string>>;
  /** The tick of a record, without reading the rest of it. */
  getTick(table: RecordTable | 'pillars', key: string): Await<{ tick: number } | undefined>;
  find<T extends Table>(table: T, query?: Query): Await<readonly RowOf[T][]>;
  has(table: Table, where: Where): Await<boolean>;
  hasMinion(query: MinionAsk): Await<boolean>;
  findMinionKeys(selector: MinionPick): Await<string[]>;
  /** Stops counting at `max`. Without one, MongoDB spends less time on each row. */
  count(table: Table, where: Where, max?: number): Await<number>;
  /** Inserts or replaces a whole record. */
  put<T extends RecordTable | 'answers'>(table: T, record: PackedRow<RowOf[T]>): Await<void>;
  putAll<T extends 'minion_states' | 'reports'>(table: T, records: readonly RowOf[T][]): Await<void>;
  /** Updates some fields of a record, if it exists and matches `where`. */
  set<T extends RecordTable>(
    table: T,
    key: string,
    change: PackedChange<Records[T]>,
    where?: Where,
  ): Await<void>;
  delete(table: RecordTable, key: string): Await<void>;
  /** @returns the number of rows removed */
  remove(table: 'versions' | 'former', where: Where): Await<number>;
  /** Returns the pillars of each scope, sorted by name and pid. */
  readScopes(pillarenvs: readonly string[]): Await<Map<string, PillarRecord[]>>;
  /** Returns the keys that changed after a tick, or undefined if there are more than `max`. */
  readChanges(since: number, max: number): Await<readonly ChangeKey[] | undefined>;
  /**
   * Returns about `limit` of the newest changes up to a tick, newest first. Changes at or before `floor` are no longer
   * stored.
   */
  readLastChanges(
    upTo: number,
    limit: number,
  ): Await<{ changes: { tick: number; key: ChangeKey }[]; floor: number }>;
  /** Whether reviews are enabled, which is encoded in the schema number. See `REVIEW_STEP`. */
  hasReviews(): Await<boolean>;
  /** Not idempotent: call it only when `isOn` differs from the current setting. */
  switchReviews(isOn: boolean): Await<void>;
  readHistoryFloor(): Await<HistoryFloor>;
  raiseHistoryFloor(floor: HistoryFloor): Await<void>;
  /** Does not advance the clock, because nothing that readers cache changes. The recorded time never moves backward. */
  noteTokenUse(id: string, atMs: number): Await<void>;
  /**
   * Scans the next `among` pillars after the given pid, and returns at most `limit` matches. `last` is the last pillar
   * scanned.
   */
  search(
    where: Where,
    page: { after: string; limit: number; among: number },
  ): Await<{ rows: PillarRecord[]; last: string | undefined }>;
};

/**
 * Matches a minion that is a direct member of a collection from each list, and belongs to one of `masters` if given.
 * The search starts from the last list, so that should be the one with the fewest members.
 */
export type MinionAsk = { masters?: readonly string[]; inEach: readonly (readonly string[])[] };

/** Selects the direct members of any of `collections`, or else all minions. */
export type MinionPick = { collections?: readonly string[] | undefined; limit?: number };

/** A record ready to write, with its values already serialized. */
type PackedRow<R> = { [F in keyof R]: F extends JsonField ? string : R[F] };
type PackedChange<R> = { [F in keyof R]?: PackedRow<R>[F] | undefined };
