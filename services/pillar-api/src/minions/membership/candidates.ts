import { decodeTree, type InventoryFacts, LIMITS, zInventoryFacts } from '@colonnade/contracts';
import type { Clock, CollectionRecord, MinionRecord } from '@colonnade/estate-store';
import { getRuleSet, isAtMembershipLimit } from '@colonnade/merge';
import type { Estate } from '../../estate/estate.ts';
import { readClockAndChangedKeys } from '../../estate/read-snapshot.ts';
import { formatMinionKey } from '../reach.ts';

type Store = Pick<Estate['store'], 'listMinions' | 'pickMinions' | 'pickInventories'>;

/** Deleted collections map to undefined. */
export type CollectionRecordsById = ReadonlyMap<string, CollectionRecord | undefined>;

/** `facts` is undefined if the minion has no inventory. */
export type MinionWithFacts = { minion: MinionRecord; facts: InventoryFacts | undefined };

/**
 * Yields stored minions with their facts. It holds one page at a time, and lets other requests run between pages.
 * @param keys all minions by default, in the store's order
 * @param shouldInclude decides whose inventory is worth reading
 */
export async function* readMinionsWithFacts(
  store: Store,
  keys?: readonly string[],
  shouldInclude: (minion: MinionRecord) => boolean = () => true,
): AsyncGenerator<MinionWithFacts[]> {
  for await (const page of keys === undefined ? readAll(store) : readByKeys(store, keys)) {
    const minions = page.filter(shouldInclude);
    const inventories = await store.pickInventories(minions.map(formatMinionKey));
    yield minions.map((minion) => {
      const inventory = inventories.get(formatMinionKey(minion));
      return { minion, facts: inventory && decodeTree(zInventoryFacts, inventory.facts) };
    });
  }
}

/**
 * Yields the minions that are in one of these collections by rule, that match its rule, or that may have had no room
 * for it. No other can be affected.
 */
export async function* readAffectedMinions(
  store: Store,
  collections: CollectionRecordsById,
): AsyncGenerator<MinionWithFacts> {
  if (collections.size === 0) return;
  const { findMatches, hasRules } = getRuleSet(listExistingCollections(collections));
  const mayLeave = (minion: MinionRecord) =>
    isAtMembershipLimit(minion) || (minion.byRule ?? []).some((id) => collections.has(id));
  for await (const page of readMinionsWithFacts(store, undefined, (minion) => hasRules || mayLeave(minion)))
    yield* page.filter(
      ({ minion, facts }) => mayLeave(minion) || findMatches({ ...minion, facts }).length > 0,
    );
}

export function listExistingCollections(collections: CollectionRecordsById): CollectionRecord[] {
  return [...collections.values()].filter((collection) => collection !== undefined);
}

/** Returns the minions whose record or inventory has been written since then. Undefined stands for all minions. */
export async function findChangedMinions(
  store: Estate['store'],
  since: Clock | undefined,
): Promise<string[] | undefined> {
  const { changed } = await readClockAndChangedKeys(store, since);
  if (changed === 'all') return undefined;
  return changed.flatMap((key) => /^(?:minion|inventory):(.*)/su.exec(key)?.[1] ?? []);
}

async function* readAll(store: Store): AsyncGenerator<readonly MinionRecord[]> {
  let after: string | undefined;
  do {
    const { rows, next } = await store.listMinions({}, { after, limit: LIMITS.pageRows });
    yield rows;
    after = next;
  } while (after !== undefined);
}

async function* readByKeys(store: Store, keys: readonly string[]): AsyncGenerator<readonly MinionRecord[]> {
  for (let offset = 0; offset < keys.length; offset += LIMITS.pageRows) {
    const minions = await store.pickMinions(keys.slice(offset, offset + LIMITS.pageRows));
    yield [...minions.values()].filter((minion) => minion !== undefined);
  }
}
