import { parseEnv } from '@colonnade/contracts/basics';
import type { ChangeKey } from '../records/bookkeeping.ts';
import type { CollectionRecord } from '../records/records.ts';
import type { RowStore } from '../records/rows.ts';
import { toMinionKey } from '../rules/page.ts';

/** Returns the last tick up to `clock` that may have changed a minion's pillar. It can be too late, but never too early. */
type FindChangeTick = (minion: { master: string; id: string }, clock: number) => number;

/** The change that caused a compile is usually among the newest few, unless many minions are registering. */
const SMALL_WINDOW = 32;
const LARGE_WINDOW = 4096;
const ALL_MINIONS = '*';
const COLLECTION_PREFIX = 'collection:';

/**
 * Dates the changes to pillars that were compiled at these clocks. The clock itself is no such date, because every
 * write advances it, including the registration of another minion.
 */
export async function loadMinionChangeTickLookup(
  rows: RowStore,
  compiles: readonly { master: string; id: string; clock: number }[],
): Promise<FindChangeTick> {
  if (compiles.length === 0) return (_, clock) => clock;
  const last = Math.max(...compiles.map(({ clock }) => clock));
  const minionKeys = compiles.map(toMinionKey);
  const smallWindow = await readWindow(rows, last, SMALL_WINDOW);
  const findRecentTick = await createTickFinder(rows, smallWindow, minionKeys);
  if (compiles.every((compile) => findRecentTick(compile, compile.clock) > smallWindow.floor))
    return findRecentTick;
  return await createTickFinder(rows, await readWindow(rows, last, LARGE_WINDOW), minionKeys);
}

async function createTickFinder(
  rows: RowStore,
  { byReach, floor }: Awaited<ReturnType<typeof readWindow>>,
  minionKeys: readonly string[],
): Promise<FindChangeTick> {
  const collectionReaches = [...byReach.keys()].filter((reach) => reach?.startsWith(COLLECTION_PREFIX));
  const listOwnReaches = await loadCollectionReaches(rows, collectionReaches.length > 0 ? minionKeys : []);
  return (minion, clock) => {
    const key = toMinionKey(minion);
    const ticks = [ALL_MINIONS, minion.master, key, ...(listOwnReaches(key, clock) ?? collectionReaches)].map(
      (reach) => byReach.get(reach)?.find(({ tick }) => tick <= clock)?.tick ?? 0,
    );
    return Math.min(clock, Math.max(floor, ...ticks));
  };
}

/** The function that this returns lists a minion's collections and their ancestors, unless they changed after `clock`. */
async function loadCollectionReaches(rows: RowStore, minionKeys: readonly string[]) {
  const minions = await rows.getAll('minions', minionKeys);
  const collections = new Map<string, CollectionRecord | undefined>();
  let unread = new Set([...minions.values()].flatMap((minion) => minion?.collections ?? []));
  while (unread.size > 0) {
    const found = await rows.getAll('collections', [...unread]);
    for (const id of unread) collections.set(id, found.get(id));
    unread = new Set([...found.values()].flatMap((record) => record?.parentId ?? [])).difference(collections);
  }
  return (key: string, clock: number): string[] | undefined => {
    const minion = minions.get(key);
    if (minion === undefined || minion.tick > clock) return undefined;
    const ids = new Set(minion.collections);
    for (const id of ids) {
      const collection = collections.get(id);
      if (collection === undefined || collection.tick > clock) return undefined;
      if (collection.parentId !== undefined) ids.add(collection.parentId);
    }
    return Array.from(ids, (id) => COLLECTION_PREFIX + id);
  };
}

/** Anything may have changed at or before the returned `floor`. */
async function readWindow(rows: RowStore, upTo: number, limit: number) {
  const { changes, floor } = await rows.readLastChanges(upTo, limit);
  const byReach = Map.groupBy(changes, ({ key }) => getReach(key));
  return { byReach, floor: Math.max(floor, changes[limit - 1]?.tick ?? 0) };
}

/**
 * Returns whose own pillar a change can affect: `master/id`, a master's ID, `collection:ID`, `ALL_MINIONS`, or undefined
 * for nobody.
 */
function getReach(key: ChangeKey): string | undefined {
  if (key === 'collections') return ALL_MINIONS;
  if (key === 'veto-hook' || key.startsWith('task:')) return undefined;
  const name = key.slice(key.indexOf(':') + 1);
  if (!key.startsWith('scope:')) return name;
  const env = parseEnv(name);
  if (env.kind === 'task' || env.kind === 'task_tpl') return undefined;
  if (env.kind === 'collection') return COLLECTION_PREFIX + env.collectionId;
  return env.kind === 'minion' ? toMinionKey({ master: env.master, id: env.minionId }) : ALL_MINIONS;
}
