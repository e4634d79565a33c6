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
  joinMemberships,
  type MinionRecord,
  namedCollections,
} from '@colonnade/estate-store';
import { type Candidate, fitRuled, ruleHolds } from '@colonnade/merge';
import { compareCodePoints } from '@colonnade/value';
import { type Estate, everyRow } from '../../estate/estate.ts';
import { minionEvent } from '../../estate/estate-events.ts';
import { actorNamed, type Outcome } from '../../estate/pipeline-types.ts';
import { keyOf } from '../reach.ts';
import { readRule } from './rule.ts';

type Store = Pick<
  Estate['store'],
  'listCollections' | 'getMinion' | 'getInventory' | 'listMinions' | 'listInventories'
>;
type Ruling = { rules: readonly { id: string; rule: CollectionRule }[]; mark: string };
type Change = { minion: MinionRecord; facts: InventoryFacts | undefined; collections: readonly string[] };

/** The maximum number of attempts when concurrent changes keep interfering. */
const TRIES = 20;

/** Returns the rule-based memberships of a minion that has no explicit ones, sorted by ID. */
export async function findRuled(
  store: Pick<Store, 'listCollections'>,
  candidate: Candidate,
): Promise<readonly string[]> {
  return fitRuled([], heldBy(candidate, await readRules(store)));
}

/**
 * Returns an imported minion's rule-based memberships before its facts are known.
 * @param minion the minion with its new explicit memberships
 */
export function withJoined(
  ruling: Ruling,
  minion: Candidate & Pick<MinionRecord, 'collections'>,
  byRule: readonly string[] = [],
): string[] | undefined {
  const held = [...new Set([...byRule, ...heldBy(minion, ruling)])].sort(compareCodePoints);
  const joined = fitRuled(minion.collections, held);
  return joined.length === 0 ? undefined : joined;
}

/**
 * Updates a minion's rule-based memberships from its inventory and the rules. Call it after changing either. It checks
 * again after writing, so that the later of two concurrent changes wins.
 * @throws ColonnadeError `conflict` if they keep changing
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
  throw new ColonnadeError('conflict', 'rule-based memberships kept changing; try again');
}

/**
 * Updates the memberships of all minions after a rule change, repeating until nothing is left to change.
 * @returns the number of minions changed
 * @throws ColonnadeError `conflict`
 */
export async function settleAll(estate: Estate, by: string): Promise<number> {
  let changed = 0;
  for (let i = 0; i < TRIES; i++) {
    const changes = await findChanges(estate.store);
    if (changes.length === 0) return changed;
    for (let at = 0; at < changes.length; at += LIMITS.batchPillars) {
      const some = changes.slice(at, at + LIMITS.batchPillars);
      // A concurrent change to one minion fails the whole batch, so fall back to one minion at a time.
      if (await write(estate, some, by)) changed += some.length;
      else for (const one of some) await settleMinion(estate, one.minion.master, one.minion.id, by);
    }
  }
  throw new ColonnadeError('conflict', 'rule-based memberships kept changing; try again');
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

/** @param collections sorted by ID */
export function rulingOf(collections: readonly CollectionRecord[]): Ruling {
  const ruled = collections.filter(({ rule }) => rule !== undefined);
  const rules = ruled.map(({ id, rule = '' }) => ({ id, rule: readRule(rule) }));
  return { rules, mark: ruled.map(({ id, tick }) => `${id}@${tick}`).join() };
}

/** Returns the IDs of the collections whose rule matches, in sorted order. */
function heldBy(candidate: Candidate, { rules }: Ruling): readonly string[] {
  return rules.filter(({ rule }) => ruleHolds(rule, candidate)).map(({ id }) => id);
}

/** Returns the rule-based memberships that a minion should have. `held` also has the matches that it can't use. */
export function matchRules(
  minion: MinionRecord,
  inventory: Pick<InventoryRecord, 'facts'> | undefined,
  ruling: Ruling,
): Change & { held: readonly string[] } {
  const facts = inventory === undefined ? undefined : decodeTree(zInventoryFacts, inventory.facts);
  const held = heldBy({ master: minion.master, id: minion.id, facts }, ruling);
  return { minion, facts, held, collections: fitRuled(namedCollections(minion), held) };
}

export function isChange({ minion, collections }: Change): boolean {
  return collections.join() !== (minion.byRule ?? []).join();
}

/** Returns undefined if the minion already has the rule-based memberships that it should have. */
function changeOf(...asked: Parameters<typeof matchRules>): Change | undefined {
  const matched = matchRules(...asked);
  return isChange(matched) ? matched : undefined;
}

/**
 * Builds the write that sets rule-based memberships. A tick of 0 means that the minion is written earlier in the same
 * change.
 */
export function writeRuled(changes: readonly Change[]): Outcome['ruled'] {
  return {
    records: changes.map(({ minion: before, collections }) => {
      const { byRule: _, ...rest } = before;
      const after = { ...rest, ...joinMemberships(namedCollections(before), collections) };
      return { kind: 'minion', id: before.id, master: before.master, before, after };
    }),
    mutations: changes.map(({ minion: { master, id, tick }, collections }) => {
      return { kind: 'minion.ruled', master, id, expect: tick || undefined, collections };
    }),
    events: changes.map(({ minion, facts, collections }) => {
      const now = { ...minion, collections: [...collections, ...namedCollections(minion)] };
      return minionEvent('minion.updated', now, facts);
    }),
  };
}

/** @returns false if any of the minions has changed since it was read */
async function write(estate: Estate, changes: readonly Change[], by: string): Promise<boolean> {
  try {
    // The write that changed the rule or inventory has already passed the guard.
    await estate.submit({ door: 'automatic', actor: actorNamed(by), ...writeRuled(changes) });
    return true;
  } catch (thrown) {
    if (!isOutdated(thrown)) throw thrown;
    return false;
  }
}

/** Whether a write may have failed because a minion or collection was changed or deleted after it was read. */
export function isOutdated(thrown: unknown): boolean {
  return (
    thrown instanceof ColonnadeError &&
    ['precondition_failed', 'not_found', 'unprocessable'].includes(thrown.code)
  );
}
