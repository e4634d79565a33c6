import type { HistoryStore, Retention } from '../port-history.ts';
import type { Rows } from '../records/rows.ts';
import { checkRetention, cutOf, TRIM_PILLARS, TRIM_VERSIONS } from '../rules/retention.ts';

/**
 * One batch of a trimming. It needs no transaction: it removes only old versions, which nothing but a purge writes
 * again. That a pillar is forgotten is stored before its versions go.
 * @returns how many versions were removed, and the pid to go on after; undefined when all were looked at
 */
export async function trimHistory(
  rows: Rows,
  { retention, after }: { retention: Retention; after: string | undefined },
): ReturnType<HistoryStore['trimHistory']> {
  checkRetention(retention);
  let removed = 0;
  let done = after;
  for (let looked = 0; looked < TRIM_PILLARS; looked++) {
    const [next] = await rows.find('marks', { where: { pid: { above: done ?? '' } }, limit: 1 });
    if (next === undefined) {
      removed += await trimFormer(rows, retention, TRIM_VERSIONS - removed);
      return { removed, next: removed === TRIM_VERSIONS ? (done ?? '') : undefined };
    }
    removed += await trimOne(rows, next.pid, retention, TRIM_VERSIONS - removed);
    // The pillar may have more to remove: the next batch begins with it.
    if (removed === TRIM_VERSIONS) return { removed, next: done ?? '' };
    done = next.pid;
  }
  return { removed, next: done };
}

/** Former minions, collections and masters go after the versions of pillars, and only for their age. */
async function trimFormer(rows: Rows, { beforeMs }: Retention, room: number): Promise<number> {
  if (beforeMs === undefined) return 0;
  const old = await rows.find('former', { where: { endedAtMs: { below: beforeMs } }, limit: room });
  return old.length === 0 ? 0 : await rows.remove('former', { id: old.map(({ id }) => id) });
}

async function trimOne(
  rows: Rows,
  pid: string,
  { keep, beforeMs }: Retention,
  room: number,
): Promise<number> {
  const newestOf = async (where: object, skip = 0) =>
    (await rows.find('marks', { where: { pid, ...where }, order: 'last', skip, limit: 1 }))[0];
  const newest = await newestOf({});
  if (newest === undefined) return 0;
  const { upTo, whole } = cutOf({
    newest,
    beyondKeep: keep === undefined ? undefined : (await newestOf({}, keep))?.tick,
    beforeTime:
      beforeMs === undefined ? undefined : (await newestOf({ updatedAtMs: { below: beforeMs } }))?.tick,
  });
  if (upTo === 0) return 0;
  if (whole) await rows.raiseHistoryFloor({ tick: newest.tick, atMs: newest.updatedAtMs });
  const old = await rows.find('marks', { where: { pid, tick: { upTo } }, limit: room });
  return old.length === 0 ? 0 : await rows.remove('versions', { pid, tick: { upTo: old.at(-1)?.tick } });
}
