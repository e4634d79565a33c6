import type { Remembered, State } from './records/former.ts';
import type { HistoryFloor, PillarVersion, VersionMark } from './records/pillars.ts';
import type { Clock } from './records/traces.ts';
import type { Page, PageAsk } from './rules/page.ts';

/** The part of the port that is about versions. */

/** Every version of every pillar that ever stood in a scope, of one moment. */
export type ScopeHistory = {
  clock: Clock;
  historyFloor: HistoryFloor;
  /** By pid and tick; `undefined`: there are more than were asked for. */
  marks: readonly VersionMark[] | undefined;
};

/** A part of a scope's pillars as they were and as they are, of one moment. */
export type ScopePage = {
  clock: Clock;
  historyFloor: HistoryFloor;
  /** Sorted by pid and tick. Each pillar has its first version, its last one up to the given clock, and its newest. */
  marks: readonly VersionMark[];
  /** The last pid looked at, when there may be more. */
  next: string | undefined;
};

/** What a retention keeps of each pillar; the version it is now is always kept. */
export type Retention = {
  /** Newest versions, the one it is now among them; undefined: all. */
  keep: number | undefined;
  /** Versions that were replaced before this time go, with deleted pillars and former records; undefined: none. Epoch ms. */
  beforeMs: number | undefined;
};

export interface HistoryStore {
  /** Oldest first, or newest first; with a page those that follow a tick in that order, at most `limit`. */
  listVersions(
    pid: string,
    page?: { after: number | undefined; limit: number; newestFirst?: boolean },
  ): Promise<readonly PillarVersion[]>;
  /** One version of a pillar; without a tick its newest, which says of a deleted one how it was deleted. */
  getVersion(pid: string, tick?: number): Promise<PillarVersion | undefined>;
  /** The newest version of a pillar that is older than a tick. */
  getVersionBefore(pid: string, tick: number): Promise<PillarVersion | undefined>;
  /** The last version of each deleted pillar, by pid. A page may be short, or empty, and still have a next one. */
  listDeleted(filter: { name?: string }, page: PageAsk): Promise<Page<PillarVersion>>;
  /** At most `limit` versions, of these pillars only when they are named. */
  readScopeHistory(
    pillarenv: string,
    options: { pids: readonly string[] | undefined; limit: number },
  ): Promise<ScopeHistory>;
  /** As readScopeHistory, for a scope of any size: at most `limit` pillars, those after a pid in their order. */
  readScopePage(
    pillarenv: string,
    options: { pids: readonly string[] | undefined; at: number; after: string | undefined; limit: number },
  ): Promise<ScopePage>;
  /** The first tick that changed a pillar of readScopeHistory after a time (epoch ms). */
  findScopeChange(
    pillarenv: string,
    options: { pids: readonly string[] | undefined; afterMs: number },
  ): Promise<{ clock: Clock; tick: number | undefined }>;
  /**
   * What a minion, collection or master was and is, the oldest first. An earlier program keeps no former record, so a
   * state may begin later than the one before it ended.
   * @param key an id, or `master/id`
   */
  readStates<T extends keyof Remembered>(table: T, key: string): Promise<readonly State<Remembered[T]>[]>;
  /** The reasons of those ticks that have one. */
  readReasons(ticks: readonly number[]): Promise<ReadonlyMap<number, string>>;
  /**
   * Removes what the retention does not keep, of pillars after a pid in their order, a small batch at a time; the oldest
   * first, so that what is left of a history has no gaps. It is no change of the estate, and makes no tick.
   */
  trimHistory(
    retention: Retention,
    page: { after: string | undefined },
  ): Promise<{ removed: number; next: string | undefined }>;
}
