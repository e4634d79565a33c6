import type { Clock } from './records/bookkeeping.ts';
import type { NewestVersionsQuery } from './records/history-rows.ts';
import type { HistoryFloor, PillarVersion, VersionMetadata } from './records/pillars.ts';
import type { RecordState, RecordsWithHistory } from './records/record-history.ts';
import type { Page, StorePageRequest } from './rules/page.ts';

/** A consistent page of a scope's pillars, with their past and current states. */
export type ScopeHistoryPage = {
  clock: Clock;
  historyFloor: HistoryFloor;
  /**
   * Sorted by pid and tick. Includes three versions of each pillar: the first, the one in effect at the given clock,
   * and the newest.
   */
  marks: readonly VersionMetadata[];
  /** The last pid scanned, if there may be more. */
  next: string | undefined;
};

/** The retention policy for each pillar's history. The current version is always kept. */
export type RetentionPolicy = {
  /** The number of newest versions to keep, including the current one. Undefined keeps all. */
  keep: number | undefined;
  /**
   * Versions replaced before this time (epoch ms) are removed, as are older deleted pillars and previous states.
   * Undefined means no age limit.
   */
  beforeMs: number | undefined;
};

export interface HistoryStore {
  /**
   * Lists versions, oldest first unless `newestFirst` is set. With `page`, returns at most `limit` versions after the
   * given tick.
   */
  listVersions(
    pid: string,
    page?: { after: number | undefined; limit: number; newestFirst?: boolean },
  ): Promise<readonly PillarVersion[]>;
  /** Returns the version at a tick, or else the newest. For a deleted pillar, the newest version is the deletion. */
  getVersion(pid: string, tick?: number): Promise<PillarVersion | undefined>;
  /** The newest version of a pillar that is older than a tick. */
  getVersionBefore(pid: string, tick: number): Promise<PillarVersion | undefined>;
  /** Lists the last version of each deleted pillar, in pid order. A short or empty page is not necessarily the last. */
  listDeleted(filter: { name?: string }, page: StorePageRequest): Promise<Page<PillarVersion>>;
  /** Lists the versions that entered, changed in or left these scopes. A short page is the last. */
  listNewestChanges(
    scopes: readonly string[],
    query: Omit<NewestVersionsQuery, 'fromTick'>,
  ): Promise<readonly VersionMetadata[]>;
  /** Returns those of the pillars that ever had an outline that a user wrote, unless it was purged or trimmed. */
  filterEverOutlined(pids: readonly string[]): Promise<readonly string[]>;
  /** Lists all versions of those pillars, oldest first. A page has `limit` pillars. */
  listOutlinedVersions(page: StorePageRequest): Promise<Page<PillarVersion>>;
  /** Lists every pillar that was in a scope at this tick or later, in order, and possibly some that left earlier. */
  listScopePids(pillarenv: string, since: number): Promise<readonly string[]>;
  /** Returns at most `limit` of the pillars that were ever in a scope, restricted to `pids` if given. */
  readScopePage(
    pillarenv: string,
    options: { pids: readonly string[] | undefined; at: number; after: string | undefined; limit: number },
  ): Promise<ScopeHistoryPage>;
  /** Returns the first tick after the given time (epoch ms) that changed the scope, or moved a former pillar of it. */
  findScopeChange(
    pillarenv: string,
    options: { pids: readonly string[] | undefined; afterMs: number },
  ): Promise<{ clock: Clock; tick: number | undefined }>;
  /**
   * Returns the past and current states of a minion, collection or master, oldest first. Old history can have gaps.
   * @param key an ID, or `master/id`
   */
  readStates<T extends keyof RecordsWithHistory>(
    table: T,
    key: string,
  ): Promise<readonly RecordState<RecordsWithHistory[T]>[]>;
  /**
   * Returns the names that a minion was moved or renamed from or to, one step away.
   * @param key `master/id`, as are the results
   */
  findMoves(key: string): Promise<readonly string[]>;
  /** Returns the reason for each tick that has one. */
  readReasons(ticks: readonly number[]): Promise<ReadonlyMap<number, string>>;
  /** Whether a tick applied a repository's files. False if that was not recorded. */
  wasApplied(tick: number): Promise<boolean>;
  /**
   * Removes a small batch of versions that the retention policy does not keep, continuing after the given pid. The
   * oldest go first, so the remaining history has no gaps. This does not count as a change to the estate, and does not
   * advance the clock.
   */
  trimHistory(
    retention: RetentionPolicy,
    page: { after: string | undefined },
  ): Promise<{ removed: number; pids: string[]; next: string | undefined }>;
}
