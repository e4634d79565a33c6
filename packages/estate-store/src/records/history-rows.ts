import type { Awaitable } from './awaitable.ts';
import type { VersionMetadata } from './pillars.ts';

/**
 * The versions in some scopes, or the moves and restores of the whole estate. A version doesn't say which scope its
 * pillar came from, so the latter are the way to find the pillars that have left one.
 */
export type VersionSource = readonly string[] | 'relocations';

export type VersionKey = Pick<VersionMetadata, 'pid' | 'tick'>;

/** A page of versions, newest first and by pid within a tick. Times are epoch milliseconds, and `untilMs` is excluded. */
export type NewestVersionsQuery = {
  after: VersionKey | undefined;
  limit: number;
  sinceMs?: number | undefined;
  untilMs?: number | undefined;
  fromTick?: number | undefined;
};

/** Reads of the history that each have an index, so that their cost doesn't depend on older versions. */
export type VersionQueries = {
  /** With `sinceMs`, this sorts all versions of that period, because a wrong date can put times out of order. */
  findNewest(source: VersionSource, query: NewestVersionsQuery): Awaitable<VersionMetadata[]>;
  /** Returns the first version of each pillar after a tick or a time. */
  findFirstVersionsAfter(
    source: VersionSource,
    field: 'tick' | 'updatedAtMs',
    above: number,
  ): Awaitable<VersionKey[]>;
  /** Returns the first or last version of each pillar, ignoring those after `upTo`. */
  findBoundaryVersions(
    pids: readonly string[],
    order: 'first' | 'last',
    upTo?: number,
  ): Awaitable<VersionMetadata[]>;
  /** Returns the pid of each deletion, in order. */
  findDeletions(query: { name: string | undefined; after: string; limit: number }): Awaitable<string[]>;
  /** Returns the pillars that are in a scope now. */
  findPidsInScope(pillarenv: string): Awaitable<string[]>;
  /**
   * Finds the pillars that were ever in a scope, in pid order.
   * @returns the pids, and as `next` the last one if there may be more
   */
  findPidsEverInScope(
    pillarenv: string,
    after: string,
    limit: number,
  ): Awaitable<{ pids: string[]; next: string | undefined }>;
  /** Returns those of the pillars that were ever in one of the scopes. */
  filterEverInScopes(pids: readonly string[], pillarenvs: readonly string[]): Awaitable<string[]>;
  /** Returns those of the pillars that ever had an outline that a user wrote. */
  filterEverOutlined(pids: readonly string[]): Awaitable<string[]>;
  /** Returns the next such pillars, in order. */
  findEverOutlined(page: { after: string; limit: number }): Awaitable<string[]>;
};
