import type { TgtType } from '@colonnade/contracts';
import type { ImportBatch, ImportChange } from './mutations/import.ts';
import type { Clock } from './records/bookkeeping.ts';
import type { PillarRecord } from './records/pillars.ts';
import type { RecordState, RecordsWithHistory } from './records/record-history.ts';
import type { RecordByTable } from './records/records.ts';
import type { MinionSelector, RangeCondition } from './records/rows.ts';

/**
 * An import is staged in small transactions that readers cannot see and that do not advance the clock. It is then
 * applied in a single transaction. An import that is never applied is dropped, or swept up later.
 */
export interface ImportWrites {
  /** Appends changes to the import with this ID, at most LIMITS.importStageRows at a time. */
  stageImport(id: string, changes: readonly ImportChange[]): Promise<void>;
  /**
   * Applies all staged changes in one transaction, as one tick. Pillars are applied last, and all other changes in
   * order. The staged changes are deleted afterward.
   * @throws ColonnadeError `precondition_failed` if anything is no longer as expected, `conflict` if the import is only
   * partly staged, or a mutation's error about its target. Nothing is changed in any of these cases
   */
  applyImport(id: string, batch: ImportBatch): Promise<{ clock: Clock }>;
  /** Discards the import with this ID, if there is one. */
  dropImport(id: string): Promise<void>;
  /**
   * Discards imports that have been idle for `idleMs`.
   * @returns the number discarded
   */
  sweepImports(idleMs: number): Promise<number>;
}

/**
 * The tables of a view. Rows come in key order, except that pillars are sorted by target type, target, name and
 * environment.
 */
export type EstateViewRowByTable = Omit<
  RecordByTable,
  'tokens' | 'former' | 'notes' | 'protections' | 'proposals' | 'proposed' | 'kept_places'
> & { pillars: PillarRecord };

/** Selects pillars by pid, name or scope. */
type PillarSelector =
  | { pid: readonly string[] }
  /** SQLite has an index for this only if `begins` contains a slash. */
  | { tgtType: readonly TgtType[]; name: { from: string; upTo: string; begins: string } }
  | { pillarenv: readonly string[]; name?: readonly string[] | undefined; isSecret?: true }
  | { pillarenv: readonly string[]; name: { begins: string }; tick: { above: number } }
  /** Only the outlines that users wrote, which have an index of their own. */
  | { pillarenv: readonly string[]; hasOutline: true; tick?: { above: number } };

/** These reads are not paginated, so callers ask for a few hundred keys at a time. */
export interface BatchLookups {
  /** Returns the pillars in pid order. */
  pickPillars(selector: PillarSelector): Promise<readonly PillarRecord[]>;
  /** Keys are `master/id`. */
  pickMinions(keys: readonly string[]): Promise<ReadonlyMap<string, RecordByTable['minions'] | undefined>>;
  /** Keys are `master/id`. */
  pickInventories(
    keys: readonly string[],
  ): Promise<ReadonlyMap<string, RecordByTable['inventories'] | undefined>>;
  /** Returns `master/id` keys in no particular order. It reads only an index, so it can return a whole estate's. */
  pickMinionKeys(selector: MinionSelector): Promise<readonly string[]>;
  /** Returns the first of a master's minions in a range of IDs, in key order. */
  pickMinionRange(
    master: string,
    id: RangeCondition,
    limit: number,
  ): Promise<readonly RecordByTable['minions'][]>;
  /** Returns the collections in key order, as the same object until one of them changes. */
  listCollections(): Promise<readonly RecordByTable['collections'][]>;
}

/** A consistent view of the estate for long reads. It pins a snapshot, so it must be disposed of. */
export interface EstateView extends BatchLookups, AsyncDisposable {
  clock: Clock;
  /** Set if a failover could still undo the newest writes and use their ticks again, so nothing may be cached by `clock`. */
  isUnconfirmed?: boolean;
  /**
   * Reads a table in small pages. Call it at most once per table.
   * @throws ColonnadeError `unavailable`, also when the snapshot is too old
   */
  pages<K extends keyof EstateViewRowByTable>(table: K): AsyncIterable<readonly EstateViewRowByTable[K][]>;
  /** Returns the current states of a whole table, and those that ended after a tick. Each record's come oldest first. */
  listStatesSince<T extends keyof RecordsWithHistory>(
    table: T,
    since: number,
  ): Promise<readonly RecordState<RecordsWithHistory[T]>[]>;
}

export type PillarSearchFilter = {
  tgtTypes: readonly TgtType[];
  pillarenvs?: readonly string[];
  name?: string;
  namePrefix?: string;
  /** ASCII letters match in either case. */
  nameContains?: string;
  /** A substring of the canonical text of a plain value or an outline. Whole secrets never match. */
  value?: string;
  createdBy?: string;
  updatedBy?: string;
  /**
   * The range for the time of the last change, in epoch milliseconds. `sinceMs` is inclusive and `untilMs` is
   * exclusive.
   */
  sinceMs?: number;
  untilMs?: number;
};

export interface BulkReads extends BatchLookups {
  openView(): Promise<EstateView>;
  /**
   * Scans the next SEARCH_SLICE_SIZE pillars in pid order and returns the matches. A page can be empty even though more
   * follow. Pass `next` to the following call. A search that names scopes and no value reads only those scopes.
   */
  searchPillars(
    search: PillarSearchFilter,
    page: { after: string | undefined; limit: number },
  ): Promise<{ rows: readonly PillarRecord[]; next: string | undefined }>;
}

/**
 * The number of pillars that one `searchPillars` call scans. With the largest values, that takes a few dozen
 * milliseconds.
 */
export const SEARCH_SLICE_SIZE = 200;

export interface BulkStore extends ImportWrites, BulkReads {}
