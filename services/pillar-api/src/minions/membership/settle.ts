import {
  type CollectionRule,
  ColonnadeError,
  decodeTree,
  type InventoryFacts,
  LIMITS,
  zInventoryFacts,
} from '@colonnade/contracts';
import {
  type CollectionRecord,
  type InventoryRecord,
  type MinionRecord,
  namedCollections,
} from '@colonnade/estate-store';
import { compareCodePoints } from '@colonnade/value';
import { actorNamed, type Write } from '../../estate/change.ts';
import { type Estate, everyRow } from '../../estate/estate.ts';
import { minionEvent } from '../../estate/estate-events.ts';
import { keyOf } from '../reach.ts';
import { type Candidate, readRule, ruleHolds } from './rule.ts';

type Store = Pick<
  Estate['store'],
  'listCollections' | 'getMinion' | 'getInventory' | 'listMinions' | 'listInventories'
>;
type Ruling = { rules: readonly { id: string; rule: CollectionRule }[]; mark: string };
type Change = { minion: MinionRecord; facts: InventoryFacts | undefined; collections: readonly string[] };

/** Each further try means that another change came in between. */
const TRIES = 20;

/** The memberships by rule that a minion would have besides those by name, in the order of their ids. */
export async function findRuled(
  store: Pick<Store, 'listCollections'>,
  candidate: Candidate,
  named: readonly string[] = [],
): Promise<readonly string[]> {
  return besides(named, heldBy(candidate, await readRules(store)));
}

/** Memberships by name come first, and those by rule fill the room that is left. */
function besides(named: readonly string[], held: readonly string[]): string[] {
  const room = Math.max(0, LIMITS.collectionsPerMinion - named.length);
  return held.filter((id) => !named.includes(id)).slice(0, room);
}

/**
 * The memberships by rule that an imported minion has before its facts are known.
 * @param minion with its new memberships by name
 */
export function withJoined(
  ruling: Ruling,
  minion: Candidate & Pick<MinionRecord, 'collections'>,
  byRule: readonly string[] = [],
): string[] | undefined {
  const held = [...new Set([...byRule, ...heldBy(minion, ruling)])].sort(compareCodePoints);
  const joined = besides(minion.collections, held);
  return joined.length === 0 ? undefined : joined;
}

/**
 * Sets a minion's memberships by rule from its inventory and the rules. Call it after changing either. It checks again
 * after writing, so that the later of two simultaneous changes wins.
 * @throws ColonnadeError `conflict`: they kept changing
 */
export async function settleMinion(estate: Estate, master: string, id: string, by: string): Promise<void> {
  let seen = '';
  for (let i = 0; i < TRIES; i++) {
    const ruling = await readRules(estate.store);
    const minion = await estate.store.getMinion(master, id);
    const inventory = await estate.store.getInventory(master, id);
    if (minion === undefined) return;
    const now = `${ruling.mark} ${inventory?.tick ?? ''}`;
    if (now === seen) return;
    const change = changeOf(minion, inventory, ruling);
    if (change === undefined || (await write(estate, [change], by))) seen = now;
  }
  throw new ColonnadeError('conflict', 'memberships by rule kept changing; try again');
}

/**
 * The same for all minions, after a rule has changed. Goes over them until nothing is left to change.
 * @returns how many minions it changed
 * @throws ColonnadeError `conflict`
 */
export async function settleAll(estate: Estate, by: string): Promise<number> {
  let changed = 0;
  for (let i = 0; i < TRIES; i++) {
    const changes = await findChanges(estate.store);
    if (changes.length === 0) return changed;
    for (let at = 0; at < changes.length; at += LIMITS.batchPillars) {
      const some = changes.slice(at, at + LIMITS.batchPillars);
      // One minion that changed meanwhile fails its whole batch. The batch's minions are then settled one by one.
      if (await write(estate, some, by)) changed += some.length;
      else for (const one of some) await settleMinion(estate, one.minion.master, one.minion.id, by);
    }
  }
  throw new ColonnadeError('conflict', 'memberships by rule kept changing; try again');
}

/** Holds the minions in memory, and streams their inventories, which are much larger. */
async function findChanges(store: Store): Promise<Change[]> {
  const ruling = await readRules(store);
  const hasRules = ruling.rules.length > 0;
  const minions = new Map<string, MinionRecord>();
  for await (const minion of everyRow((page) => store.listMinions({}, page)))
    if (hasRules || minion.byRule !== undefined) minions.set(keyOf(minion), minion);
  if (minions.size === 0) return [];
  const changes: Change[] = [];
  for await (const inventory of everyRow((page) => store.listInventories({ accepted: true }, page))) {
    const minion = minions.get(keyOf(inventory));
    const change = minion && changeOf(minion, inventory, ruling);
    if (change !== undefined) changes.push(change);
    minions.delete(keyOf(inventory));
  }
  const others = [...minions.values()].flatMap((minion) => changeOf(minion, undefined, ruling) ?? []);
  return [...changes, ...others];
}

async function readRules(store: Pick<Store, 'listCollections'>): Promise<Ruling> {
  return rulingOf(await store.listCollections());
}

/** @param collections in the order of their ids */
export function rulingOf(collections: readonly CollectionRecord[]): Ruling {
  const ruled = collections.filter(({ rule }) => rule !== undefined);
  const rules = ruled.map(({ id, rule = '' }) => ({ id, rule: readRule(rule) }));
  return { rules, mark: ruled.map(({ id, tick }) => `${id}@${tick}`).join() };
}

/** In the order of the collections' ids. */
function heldBy(candidate: Candidate, { rules }: Ruling): readonly string[] {
  return rules.filter(({ rule }) => ruleHolds(rule, candidate)).map(({ id }) => id);
}

/** The memberships by rule that a minion should have. Undefined: it has them. */
export function changeOf(
  minion: MinionRecord,
  inventory: Pick<InventoryRecord, 'facts'> | undefined,
  ruling: Ruling,
): Change | undefined {
  const { master, id, byRule = [] } = minion;
  const facts = inventory === undefined ? undefined : decodeTree(zInventoryFacts, inventory.facts);
  const collections = besides(namedCollections(minion), heldBy({ master, id, facts }, ruling));
  if (collections.join() === byRule.join()) return undefined;
  return { minion, facts, collections };
}

/** The write that gives minions their memberships by rule. A minion with the tick 0 is written earlier in the same change. */
export function writeRuled(changes: readonly Change[]): Required<Write> {
  return {
    mutations: changes.map(({ minion: { master, id, tick }, collections }) => {
      return { kind: 'minion.ruled', master, id, expect: tick || undefined, collections };
    }),
    events: changes.map(({ minion, facts, collections }) => {
      const now = { ...minion, collections: [...collections, ...namedCollections(minion)] };
      return minionEvent('minion.updated', now, facts);
    }),
  };
}

/** @returns false: one of them has changed since it was read */
async function write(estate: Estate, changes: readonly Change[], by: string): Promise<boolean> {
  try {
    // The write that changed a rule or an inventory has passed the guard.
    await estate.submit({ door: 'automatic', actor: actorNamed(by), ...writeRuled(changes) });
    return true;
  } catch (thrown) {
    if (!isOutdated(thrown)) throw thrown;
    return false;
  }
}

/** Whether the store may have refused a write because a minion has changed or is gone, or a collection is. */
export function isOutdated(thrown: unknown): boolean {
  return (
    thrown instanceof ColonnadeError &&
    ['precondition_failed', 'not_found', 'unprocessable'].includes(thrown.code)
  );
}
