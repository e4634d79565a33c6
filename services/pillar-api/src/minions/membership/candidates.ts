import { setImmediate } from 'node:timers/promises';
import { decodeTree, type InventoryFacts, LIMITS, zInventoryFacts } from '@colonnade/contracts';
import type { MinionRecord } from '@colonnade/estate-store';
import type { Estate } from '../../estate/estate.ts';
import { keyOf } from '../reach.ts';

type Store = Pick<Estate['store'], 'listMinions' | 'pickMinions' | 'pickInventories'>;

/** `facts` is undefined if the minion has no inventory. */
export type WithFacts = { minion: MinionRecord; facts: InventoryFacts | undefined };

/**
 * Yields stored minions with their facts. It holds one page at a time, and lets other requests run between pages.
 * @param keys all minions by default, in the store's order
 * @param isWanted decides whose inventory is worth reading
 */
export async function* readWithFacts(
  store: Store,
  keys?: readonly string[],
  isWanted: (minion: MinionRecord) => boolean = () => true,
): AsyncGenerator<WithFacts[]> {
  for await (const page of keys === undefined ? readAll(store) : readSome(store, keys)) {
    const minions = page.filter(isWanted);
    const inventories = await store.pickInventories(minions.map(keyOf));
    yield minions.map((minion) => {
      const inventory = inventories.get(keyOf(minion));
      return { minion, facts: inventory && decodeTree(zInventoryFacts, inventory.facts) };
    });
    await setImmediate();
  }
}

async function* readAll(store: Store): AsyncGenerator<readonly MinionRecord[]> {
  let after: string | undefined;
  do {
    const { rows, next } = await store.listMinions({}, { after, limit: LIMITS.pageRows });
    yield rows;
    after = next;
  } while (after !== undefined);
}

async function* readSome(store: Store, keys: readonly string[]): AsyncGenerator<readonly MinionRecord[]> {
  for (let at = 0; at < keys.length; at += LIMITS.pageRows) {
    const found = await store.pickMinions(keys.slice(at, at + LIMITS.pageRows));
    yield [...found.values()].filter((minion) => minion !== undefined);
  }
}
