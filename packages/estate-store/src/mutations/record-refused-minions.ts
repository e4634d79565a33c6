import type { AcceptedMinionKeyPage, MinionRequestOutcome } from '@colonnade/contracts';
import { compareIdsBytewise, LIMITS } from '@colonnade/contracts/basics';
import { readReport, readReports } from '../reads/reports.ts';
import type { Clock } from '../records/bookkeeping.ts';
import { parseRefusedMinions, type RefusedMinion, refusedMinionsKey } from '../records/reports.ts';
import type { RowStore } from '../records/rows.ts';
import { splitMinionKey, toMinionKey } from '../rules/page.ts';

/**
 * Keeps the latest failures of each master's unregistered minions, which have no state of their own.
 * @param registered minions that are known to be registered, as `master/id`. Their earlier failures are removed
 */
export async function recordRefusedMinions(
  rows: RowStore,
  {
    clock: { incarnation },
    nowMs,
    outcomes = [],
  }: { clock: Clock; nowMs: number; outcomes?: readonly MinionRequestOutcome[] },
  registered: ReadonlySet<string>,
): Promise<void> {
  const unregistered = outcomes.filter((outcome) => !registered.has(toMinionKey(outcome)));
  const byMaster = Map.groupBy(unregistered, ({ master }) => master);
  const masters = await rows.filterExistingKeys('masters', [...byMaster.keys()]);
  for (const key of registered) masters.add(splitMinionKey(key).master);
  const stored = await readReports(rows, [...masters].map(refusedMinionsKey));
  const changed = [...masters].flatMap((master) => {
    const before = parseRefusedMinions(stored.get(refusedMinionsKey(master)), incarnation);
    const stillUnregistered = before.filter(({ id }) => !registered.has(toMinionKey({ master, id })));
    const refused = JSON.stringify(applyOutcomes(stillUnregistered, byMaster.get(master) ?? [], nowMs));
    return refused === JSON.stringify(before) ? [] : { id: refusedMinionsKey(master), incarnation, refused };
  });
  await rows.putAll('reports', changed);
}

/** Forgets the refused minions whose keys have been deleted. One that never had a key may be a salt-ssh host. */
export async function syncRefusedMinionsWithKeys(
  rows: RowStore,
  page: AcceptedMinionKeyPage,
  { master, host }: { master: string; host: string },
  { incarnation }: Clock,
): Promise<void> {
  const id = refusedMinionsKey(master);
  const before = parseRefusedMinions(await readReport(rows, id), incarnation);
  const after = before.map((minion) => applyPage(minion, page, host));
  if (after.every((minion, index) => minion === before[index])) return;
  const refused = JSON.stringify(after.filter(({ keyHosts }) => keyHosts?.length !== 0));
  await rows.put('reports', { id, incarnation, refused });
}

function applyPage(minion: RefusedMinion, page: AcceptedMinionKeyPage, host: string): RefusedMinion {
  const { id, keyHosts = [] } = minion;
  const isCovered =
    compareIdsBytewise(page.after ?? '', id) < 0 && compareIdsBytewise(id, page.up_to ?? id) <= 0;
  const isListed = page.accepted.some((key) => key.id === id);
  if (!isCovered || isListed === keyHosts.includes(host)) return minion;
  return {
    ...minion,
    keyHosts: isListed ? [...keyHosts, host] : keyHosts.filter((keyHost) => keyHost !== host),
  };
}

function applyOutcomes(
  before: readonly RefusedMinion[],
  outcomes: readonly MinionRequestOutcome[],
  nowMs: number,
): RefusedMinion[] {
  // If the clock was set back, a failure must not stay newer than everything that follows.
  const byId = new Map(
    before.map((minion) => [minion.id, { ...minion, atMs: Math.min(minion.atMs, nowMs) }]),
  );
  for (const outcome of outcomes) {
    const { id } = outcome;
    const atMs = Math.min(outcome.at_ms, nowMs);
    const { sinceMs = atMs, atMs: lastMs = 0 } = byId.get(id) ?? {};
    if (lastMs > atMs) continue;
    if ('fault' in outcome)
      byId.set(id, { ...byId.get(id), id, code: outcome.code, reason: outcome.reason, sinceMs, atMs });
    else byId.delete(id);
  }
  return [...byId.values()].sort((a, b) => b.atMs - a.atMs).slice(0, LIMITS.refusedNames);
}
