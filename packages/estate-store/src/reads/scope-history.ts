// Consistent reads of a scope's history: the pillars that were in it, and their versions without values.
import type { HistoryStore, ScopePage } from '../port-history.ts';
import type { Rows } from '../records/rows.ts';
import type { Clock } from '../records/traces.ts';

type PageAsk = Parameters<HistoryStore['readScopePage']>[1];

const PIDS_AT_ONCE = 500;

export async function readScopePage(
  rows: Rows,
  { incarnation, tick }: Clock,
  pillarenv: string,
  ask: PageAsk,
): Promise<ScopePage> {
  const { pids, next } = await findPids(rows, pillarenv, ask);
  const newest = await rows.findEnds(pids, 'last');
  const changed = newest.filter(({ op }) => op !== 'create');
  const later = changed.filter((mark) => mark.tick > ask.at);
  const found = [
    ...(await rows.findEnds(changed.map(pidOf), 'first')),
    ...(await rows.findEnds(later.map(pidOf), 'last', ask.at)),
    ...newest,
  ];
  const byPid = Map.groupBy(found, pidOf);
  const marks = pids.flatMap(
    (pid) => byPid.get(pid)?.filter((one, i, all) => one.tick !== all[i - 1]?.tick) ?? [],
  );
  return { clock: { incarnation, tick }, historyFloor: await rows.readHistoryFloor(), marks, next };
}

async function findPids(rows: Rows, pillarenv: string, { pids: only, after = '', limit }: PageAsk) {
  if (only === undefined) return await rows.findStood(pillarenv, after, limit);
  const rest = [...new Set(only)].filter((pid) => pid > after);
  const pids = (await rows.keepStood(rest, [pillarenv])).sort();
  return { pids: pids.slice(0, limit), next: pids.length > limit ? pids[limit - 1] : undefined };
}

export async function listScopePids(rows: Rows, pillarenv: string, since: number): Promise<string[]> {
  const changed = await findChanges(rows, pillarenv, 'tick', since);
  return [...new Set([...(await rows.findStanding(pillarenv)), ...changed.map(pidOf)])].sort();
}

export async function findScopeChange(
  rows: Rows,
  { incarnation, tick }: Clock,
  pillarenv: string,
  { pids, afterMs }: Parameters<HistoryStore['findScopeChange']>[1],
): ReturnType<HistoryStore['findScopeChange']> {
  const only = pids && new Set(pids);
  const first = (await findChanges(rows, pillarenv, 'updatedAtMs', afterMs))
    .filter(({ pid }) => only?.has(pid) ?? true)
    .reduce((least, one) => Math.min(least, one.tick), Infinity);
  return { clock: { incarnation, tick }, tick: first === Infinity ? undefined : first };
}

/** Finds each pillar's first later version in the scope, and its first later move if it was ever there. */
async function findChanges(rows: Rows, pillarenv: string, field: 'tick' | 'updatedAtMs', above: number) {
  const found = await rows.findLater([pillarenv], field, above);
  const relocated = await rows.findLater('relocations', field, above);
  while (relocated.length > 0) {
    const some = relocated.splice(-PIDS_AT_ONCE);
    const stood = new Set(await rows.keepStood(some.map(pidOf), [pillarenv]));
    found.push(...some.filter(({ pid }) => stood.has(pid)));
  }
  return found;
}

function pidOf({ pid }: { pid: string }): string {
  return pid;
}
