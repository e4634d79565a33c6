import type { HistoryStore, ScopeHistory, ScopePage } from '../port-history.ts';
import type { VersionMark } from '../records/pillars.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';

/** Consistent reads of a scope's history: the pillars that were ever in it, and their versions without values. */

/** The number of pillars whose versions are read in one query. */
const PIDS_AT_ONCE = 500;
/** If pillars average at most this many versions, one query reads them all. */
const VERSIONS_EACH = 10;

export async function readScopeHistory(
  rows: Rows,
  { incarnation, tick }: Clock,
  pillarenv: string,
  { pids: only, limit }: Parameters<HistoryStore['readScopeHistory']>[1],
): Promise<ScopeHistory> {
  const known = { clock: { incarnation, tick }, historyFloor: await rows.readHistoryFloor() };
  const marks: VersionMark[] = [];
  for await (const pids of readPidsEverInScope(rows, pillarenv, only)) {
    marks.push(...(await rows.find('marks', { where: { pid: pids }, limit: limit - marks.length + 1 })));
    if (marks.length > limit) return { ...known, marks: undefined };
  }
  return { ...known, marks };
}

async function* readPidsEverInScope(rows: Rows, pillarenv: string, only: readonly string[] | undefined) {
  let after: string | undefined;
  do {
    const { pids, next } = await rows.findStood(pillarenv, { pids: only, after, limit: PIDS_AT_ONCE });
    if (pids.length > 0) yield pids;
    after = next;
  } while (after !== undefined);
}

export async function readScopePage(
  rows: Rows,
  { incarnation, tick }: Clock,
  pillarenv: string,
  ask: Parameters<HistoryStore['readScopePage']>[1],
): Promise<ScopePage> {
  const { pids, next } = await rows.findStood(pillarenv, ask);
  const max = pids.length * VERSIONS_EACH;
  const all = await rows.find('marks', { where: { pid: pids }, limit: max + 1 });
  const marks: VersionMark[] = [];
  if (all.length <= max) {
    for (const versions of Map.groupBy(all, ({ pid }) => pid).values()) marks.push(...pick(versions, ask.at));
  } else {
    // The histories are long, so look up just three versions of each pillar by key.
    for (const pid of pids) {
      const first = await rows.find('marks', { where: { pid }, limit: 1 });
      const then = { pid, tick: { upTo: ask.at } };
      const before = await rows.find('marks', { where: then, order: 'last', limit: 1 });
      const last = await rows.find('marks', { where: { pid }, order: 'last', limit: 1 });
      marks.push(...pick([...first, ...before, ...last], ask.at));
    }
  }
  return { clock: { incarnation, tick }, historyFloor: await rows.readHistoryFloor(), marks, next };
}

/**
 * Picks the first version, the last one up to a tick, and the newest, without duplicates. `versions` must be sorted.
 */
function pick(versions: readonly VersionMark[], at: number): VersionMark[] {
  const then = versions.findLast(({ tick }) => tick <= at);
  const kept = [versions[0], then, versions.at(-1)].filter((one) => one !== undefined);
  return [...new Map(kept.map((one) => [one.tick, one])).values()];
}

export async function findScopeChange(
  rows: Rows,
  { incarnation, tick }: Clock,
  pillarenv: string,
  { pids: only, afterMs }: Parameters<HistoryStore['findScopeChange']>[1],
): ReturnType<HistoryStore['findScopeChange']> {
  let first: number | undefined;
  for await (const pids of readPidsEverInScope(rows, pillarenv, only)) {
    const found = await rows.findChange(pids, afterMs);
    first = Math.min(first ?? Number.POSITIVE_INFINITY, found ?? Number.POSITIVE_INFINITY);
  }
  return { clock: { incarnation, tick }, tick: first === Number.POSITIVE_INFINITY ? undefined : first };
}
