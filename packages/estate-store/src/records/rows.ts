import type { HistoryFloor, PillarRecord } from './pillars.ts';
import type { JsonField, Records, RecordTable, RowOf, Table } from './records.ts';
import type { ChangeKey } from './traces.ts';

/** SQLite answers at once, MongoDB later. */
export type Await<T> = T | Promise<T>;

type Plain = string | number | boolean;

/** A value, one of a list, or a range. On a list field, one item must match. */
export type Condition = Plain | readonly string[] | Range;
/** `like` finds a part of a text, with A to Z in either case. */
export type Range = {
  readonly [O in 'above' | 'from' | 'upTo' | 'below' | 'begins' | 'contains' | 'like']?: Plain | undefined;
};

/** What fields must be; what is undefined is not asked for. */
export type Where = Readonly<Record<string, Condition | undefined>>;

export type Query = {
  where?: Where;
  /** Only what comes after this key. */
  after?: string | undefined;
  /** In the order of the table's keys; `last`: from the end. */
  order?: 'first' | 'last';
  limit?: number;
  /** How many rows to skip. */
  skip?: number;
};

/**
 * All that the rules need of a database, inside an open transaction: the adapters have it, and know no rules. A key is an
 * id, or `master/id`.
 */
export type Rows = {
  get<T extends Table>(table: T, key: string): Await<RowOf[T] | undefined>;
  /** Each of these keys with its record, where there is one. */
  getAll<T extends Table>(table: T, keys: readonly string[]): Await<Map<string, RowOf[T] | undefined>>;
  /** The tick of a record, without reading the rest of it. */
  getTick(table: RecordTable | 'pillars', key: string): Await<{ tick: number } | undefined>;
  find<T extends Table>(table: T, query?: Query): Await<readonly RowOf[T][]>;
  has(table: Table, where: Where): Await<boolean>;
  /** At most `max`. */
  count(table: Table, where: Where, max: number): Await<number>;
  /** Whole, whether it is there or not. */
  put<T extends RecordTable | 'answers'>(table: T, record: PackedRow<RowOf[T]>): Await<void>;
  /** Some of its fields, where it is there and as said. */
  set<T extends RecordTable>(
    table: T,
    key: string,
    change: PackedChange<Records[T]>,
    where?: Where,
  ): Await<void>;
  delete(table: RecordTable, key: string): Await<void>;
  /** @returns how many */
  remove(table: 'versions' | 'former', where: Where): Await<number>;
  /** The pillars of each of these scopes, by name and pid. */
  readScopes(pillarenvs: readonly string[]): Await<Map<string, PillarRecord[]>>;
  /** What changed after a tick; `undefined`: more than `max` keys. */
  readChanges(since: number, max: number): Await<readonly ChangeKey[] | undefined>;
  /** Whether reviews are enabled. The schema number says so: see `REVIEW_STEP`. */
  hasReviews(): Await<boolean>;
  /** Call it only to change that. */
  switchReviews(isOn: boolean): Await<void>;
  readHistoryFloor(): Await<HistoryFloor>;
  raiseHistoryFloor(floor: HistoryFloor): Await<void>;
  /**
   * Pillars that ever stood in a scope, in the order of their pids, of these only when they are named.
   * @returns `next`: the last one looked at, when there may be more
   */
  findStood(pillarenv: string, page: ScopeAsk): Await<{ pids: string[]; next: string | undefined }>;
  /** The first tick that changed one of these pillars after a time (epoch ms). */
  findChange(pids: readonly string[], afterMs: number): Await<number | undefined>;
  /** Outside of the clock: nothing that anybody may have cached changes. Never an earlier time than is noted. */
  noteTokenUse(id: string, atMs: number): Await<void>;
  /**
   * Reads the next `among` pillars after a pid, and returns at most `limit` that match. `last` is the last one read.
   */
  search(
    where: Where,
    page: { after: string; limit: number; among: number },
  ): Await<{ rows: PillarRecord[]; last: string | undefined }>;
};

export type ScopeAsk = { pids: readonly string[] | undefined; after: string | undefined; limit: number };

/** A record as it is written: its values are text already. */
type PackedRow<R> = { [F in keyof R]: F extends JsonField ? string : R[F] };
type PackedChange<R> = { [F in keyof R]?: PackedRow<R>[F] | undefined };
