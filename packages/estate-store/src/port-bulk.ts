import type { TgtType } from '@colonnade/contracts';
import type { ImportBatch, ImportChange } from './mutations/import.ts';
import type { PillarRecord } from './records/pillars.ts';
import type { Records } from './records/records.ts';
import type { Clock } from './records/traces.ts';

/** The part of the port that is about many records at once: imports, exports, search. */

/**
 * An import is staged in small transactions, which nobody sees and which move no clock, and applied in one. What is
 * staged and never applied is dropped, or swept later.
 */
export interface ImportWrites {
  /** Adds changes to those staged under this id, in their order. At most LIMITS.importStageRows at a time. */
  stageImport(id: string, changes: readonly ImportChange[]): Promise<void>;
  /**
   * Makes all staged changes in one transaction, with one tick: first everything but pillars, in its order, then
   * the pillars. What was staged is gone after it.
   * @throws ColonnadeError `precondition_failed` when anything is not as expected any more; what the mutations say of
   *   targets; `conflict` when not all of it is staged. Nothing is changed then
   */
  applyImport(id: string, batch: ImportBatch): Promise<{ clock: Clock }>;
  /** Forgets what is staged under this id, also when there is nothing. */
  dropImport(id: string): Promise<void>;
  /** Forgets imports to which nothing was added for so long. @returns how many */
  sweepImports(idleMs: number): Promise<number>;
}

/** What one moment of the estate holds, in the order of their keys; pillars by target type, target, name and environment. */
export type ViewRows = Omit<
  Records,
  'tokens' | 'former' | 'notes' | 'protections' | 'proposals' | 'proposed'
> & { pillars: PillarRecord };

/** Pillars by their pids, or those of some scopes. */
type PillarPick =
  | { pid: readonly string[] }
  | { pillarenv: readonly string[]; name?: readonly string[] | undefined; isSecret?: true };

/** These reads have no pages, so callers ask for a few hundred keys at a time. */
export interface PickReads {
  /** In the order of their pids. */
  pickPillars(pick: PillarPick): Promise<readonly PillarRecord[]>;
  /** By `master/id`. */
  pickMinions(keys: readonly string[]): Promise<ReadonlyMap<string, Records['minions'] | undefined>>;
  /** By `master/id`. */
  pickInventories(keys: readonly string[]): Promise<ReadonlyMap<string, Records['inventories'] | undefined>>;
}

/** One moment of the estate, however long it takes to read it. To be disposed of: it holds on to what it reads. */
export interface EstateView extends PickReads, AsyncDisposable {
  clock: Clock;
  /** In small pages, at most once for each table. @throws ColonnadeError `unavailable`, also when the moment is too old */
  pages<K extends keyof ViewRows>(table: K): AsyncIterable<readonly ViewRows[K][]>;
}

export type PillarSearch = {
  tgtTypes: readonly TgtType[];
  pillarenvs?: readonly string[];
  name?: string;
  namePrefix?: string;
  /** A part of the canonical text of a plain value or an outline; then whole secrets are never found. */
  value?: string;
  createdBy?: string;
  updatedBy?: string;
  /** When it was changed last, milliseconds since the epoch: from and with `sinceMs`, before `untilMs`. */
  sinceMs?: number;
  untilMs?: number;
};

export interface BulkReads extends PickReads {
  /** Opens the estate as it is now. */
  openView(): Promise<EstateView>;
  /**
   * Looks at the next SEARCH_SLICE pillars in the order of their pids and gives those that fit: maybe none, though there
   * is a next slice. `next` goes into the following call. A search in scopes, and for no value, reads only these scopes.
   */
  searchPillars(
    search: PillarSearch,
    page: { after: string | undefined; limit: number },
  ): Promise<{ rows: readonly PillarRecord[]; next: string | undefined }>;
}

/** Pillars one call of `searchPillars` looks at: with the largest values a few dozen milliseconds. */
export const SEARCH_SLICE = 200;

export interface BulkStore extends ImportWrites, BulkReads {}
