import { parseEnv } from '@colonnade/contracts/basics';
import type { ChangeKey } from '../records/bookkeeping.ts';
import type { RowStore } from '../records/rows.ts';
import { toMinionKey } from '../rules/page.ts';

/** Returns the last tick up to `clock` that may have changed a minion's pillar. It can be too late, but never too early. */
type FindChangeTick = (minion: { master: string; id: string }, clock: number) => number;

/** The last shared change is usually among the first few, unless many minions are registering. */
const SMALL_WINDOW = 32;
const LARGE_WINDOW = 4096;
const ALL_MINIONS = '*';

/**
 * Dates the changes to pillars that were compiled at these clocks. The clock itself is no such date, because every
 * write advances it, including the registration of another minion.
 */
export async function loadMinionChangeTickLookup(
  rows: RowStore,
  clocks: readonly number[],
): Promise<FindChangeTick> {
  if (clocks.length === 0) return (_, clock) => clock;
  const first = Math.min(...clocks);
  const last = Math.max(...clocks);
  const smallWindow = await readWindow(rows, last, SMALL_WINDOW);
  const isEnough = smallWindow.byReach.get(ALL_MINIONS)?.some(({ tick }) => tick <= first);
  const { byReach, floor } = isEnough ? smallWindow : await readWindow(rows, last, LARGE_WINDOW);
  return (minion, clock) => {
    const ticks = [ALL_MINIONS, minion.master, toMinionKey(minion)].map(
      (reach) => byReach.get(reach)?.find(({ tick }) => tick <= clock)?.tick ?? 0,
    );
    return Math.min(clock, Math.max(floor, ...ticks));
  };
}

/** Anything may have changed at or before the returned `floor`. */
async function readWindow(rows: RowStore, upTo: number, limit: number) {
  const { changes, floor } = await rows.readLastChanges(upTo, limit);
  const byReach = Map.groupBy(changes, ({ key }) => getReach(key));
  return { byReach, floor: Math.max(floor, changes[limit - 1]?.tick ?? 0) };
}

/** Returns whose own pillar a change can affect: `master/id`, a master's ID, `ALL_MINIONS`, or undefined for nobody. */
function getReach(key: ChangeKey): string | undefined {
  if (key === 'collections') return ALL_MINIONS;
  if (key.startsWith('task:')) return undefined;
  const name = key.slice(key.indexOf(':') + 1);
  if (!key.startsWith('scope:')) return name;
  const env = parseEnv(name);
  if (env.kind === 'task' || env.kind === 'task_tpl') return undefined;
  return env.kind === 'minion' ? toMinionKey({ master: env.master, id: env.minionId }) : ALL_MINIONS;
}
