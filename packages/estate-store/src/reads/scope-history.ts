// Consistent reads of a scope's history: the pillars that were in it, and their versions without values.
import type { HistoryStore, ScopeHistoryPage } from '../port-history.ts';
import type { Clock } from '../records/bookkeeping.ts';
import type { RowStore } from '../records/rows.ts';

type ScopePageQuery = Parameters<HistoryStore['readScopePage']>[1];

const PID_BATCH_SIZE = 500;

export async function readScopePage(
  rows: RowStore,
  { incarnation, tick }: Clock,
  pillarenv: string,
  query: ScopePageQuery,
): Promise<ScopeHistoryPage> {
  const { pids, next } = await findPids(rows, pillarenv, query);
  const newest = await rows.findBoundaryVersions(pids, 'last');
  const changed = newest.filter(({ op }) => op !== 'create');
  const later = changed.filter((version) => version.tick > query.at);
  const versions = [
    ...(await rows.findBoundaryVersions(changed.map(getPid), 'first')),
    ...(await rows.findBoundaryVersions(later.map(getPid), 'last', query.at)),
    ...newest,
  ];
  const byPid = Map.groupBy(versions, getPid);
  const marks = pids.flatMap(
    (pid) =>
      byPid.get(pid)?.filter((version, i, pillarVersions) => version.tick !== pillarVersions[i - 1]?.tick) ??
      [],
  );
  return { clock: { incarnation, tick }, historyFloor: await rows.readHistoryFloor(), marks, next };
}

async function findPids(
  rows: RowStore,
  pillarenv: string,
  { pids: selectedPids, after = '', limit }: ScopePageQuery,
) {
  if (selectedPids === undefined) return await rows.findPidsEverInScope(pillarenv, after, limit);
  const remainingPids = [...new Set(selectedPids)].filter((pid) => pid > after);
  const pids = (await rows.filterEverInScopes(remainingPids, [pillarenv])).sort();
  return { pids: pids.slice(0, limit), next: pids.length > limit ? pids[limit - 1] : undefined };
}

export async function listScopePids(rows: RowStore, pillarenv: string, since: number): Promise<string[]> {
  const changed = await findChanges(rows, pillarenv, 'tick', since);
  return [...new Set([...(await rows.findPidsInScope(pillarenv)), ...changed.map(getPid)])].sort();
}

export async function findScopeChange(
  rows: RowStore,
  { incarnation, tick }: Clock,
  pillarenv: string,
  { pids, afterMs }: Parameters<HistoryStore['findScopeChange']>[1],
): ReturnType<HistoryStore['findScopeChange']> {
  const selectedPids = pids && new Set(pids);
  const firstTick = (await findChanges(rows, pillarenv, 'updatedAtMs', afterMs))
    .filter(({ pid }) => selectedPids?.has(pid) ?? true)
    .reduce((minTick, change) => Math.min(minTick, change.tick), Infinity);
  return { clock: { incarnation, tick }, tick: firstTick === Infinity ? undefined : firstTick };
}

/** Finds each pillar's first later version in the scope, and its first later move if it was ever there. */
async function findChanges(rows: RowStore, pillarenv: string, field: 'tick' | 'updatedAtMs', above: number) {
  const changes = await rows.findFirstVersionsAfter([pillarenv], field, above);
  const relocated = await rows.findFirstVersionsAfter('relocations', field, above);
  while (relocated.length > 0) {
    const chunk = relocated.splice(-PID_BATCH_SIZE);
    const everInScope = new Set(await rows.filterEverInScopes(chunk.map(getPid), [pillarenv]));
    changes.push(...chunk.filter(({ pid }) => everInScope.has(pid)));
  }
  return changes;
}

function getPid({ pid }: { pid: string }): string {
  return pid;
}
