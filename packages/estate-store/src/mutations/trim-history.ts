import type { HistoryStore, RetentionPolicy } from '../port-history.ts';
import type { RowStore } from '../records/rows.ts';
import {
  checkRetentionPolicy,
  computeTrimCutoff,
  MAX_TRIM_PILLARS,
  MAX_TRIM_VERSIONS,
} from '../rules/retention.ts';

/**
 * Trims one batch of history. This needs no transaction, because it removes only old versions, and nothing but a purge
 * modifies those. The history floor is raised before a deleted pillar's versions are removed.
 * @returns the number of versions removed, the pillars that lost any, and the pid to continue after (undefined when done)
 */
export async function trimHistory(
  rows: RowStore,
  { retention, after }: { retention: RetentionPolicy; after: string | undefined },
): ReturnType<HistoryStore['trimHistory']> {
  checkRetentionPolicy(retention);
  let removed = 0;
  const pids: string[] = [];
  let lastPid = after;
  for (let scanned = 0; scanned < MAX_TRIM_PILLARS; scanned++) {
    const [next] = await rows.find('marks', { where: { pid: { above: lastPid ?? '' } }, limit: 1 });
    if (next === undefined) {
      removed += await trimPreviousStates(rows, retention, MAX_TRIM_VERSIONS - removed);
      return { removed, pids, next: removed === MAX_TRIM_VERSIONS ? (lastPid ?? '') : undefined };
    }
    const count = await trimPillar(rows, next.pid, retention, MAX_TRIM_VERSIONS - removed);
    removed += count;
    if (count > 0) pids.push(next.pid);
    // This pillar may have more versions to remove, so the next batch starts with it.
    if (removed === MAX_TRIM_VERSIONS) return { removed, pids, next: lastPid ?? '' };
    lastPid = next.pid;
  }
  return { removed, pids, next: lastPid };
}

/**
 * Trims the previous states of minions, collections and masters, by age only. Runs after the pillar versions are
 * trimmed.
 */
async function trimPreviousStates(
  rows: RowStore,
  { beforeMs }: RetentionPolicy,
  limit: number,
): Promise<number> {
  if (beforeMs === undefined) return 0;
  const expired = await rows.find('former', { where: { endedAtMs: { below: beforeMs } }, limit });
  return expired.length === 0 ? 0 : await rows.remove('former', { id: expired.map(({ id }) => id) });
}

async function trimPillar(
  rows: RowStore,
  pid: string,
  { keep, beforeMs }: RetentionPolicy,
  limit: number,
): Promise<number> {
  const findNewest = async (where: object, skip = 0) =>
    (await rows.find('marks', { where: { pid, ...where }, order: 'last', skip, limit: 1 }))[0];
  const newest = await findNewest({});
  if (newest === undefined) return 0;
  const { upTo, removesAll } = computeTrimCutoff({
    newest,
    beyondKeep: keep === undefined ? undefined : (await findNewest({}, keep))?.tick,
    beforeTime:
      beforeMs === undefined ? undefined : (await findNewest({ updatedAtMs: { below: beforeMs } }))?.tick,
  });
  if (upTo === 0) return 0;
  if (removesAll) await rows.raiseHistoryFloor({ tick: newest.tick, atMs: newest.updatedAtMs });
  const expired = await rows.find('marks', { where: { pid, tick: { upTo } }, limit });
  return expired.length === 0
    ? 0
    : await rows.remove('versions', { pid, tick: { upTo: expired.at(-1)?.tick } });
}
