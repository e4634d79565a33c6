// Read-only previews of how a rule or registration would change memberships.

import { type CollectionRule, decodeTree, type RulePreview, zInventoryFacts } from '@colonnade/contracts';
import { joinMemberships, type MinionRecord, namedCollections } from '@colonnade/estate-store';
import { ruleHolds } from '@colonnade/merge';
import type { Estate } from '../../estate/estate.ts';
import { visitAll } from '../counts.ts';
import { keyOf } from '../reach.ts';
import { findRuled } from './settle.ts';

type Store = Estate['store'];

const MINIONS_NAMED = 100;

/**
 * Lists the registered minions that a collection's rule matches, and those that would join or leave. Pass null for no
 * rule.
 */
export async function previewRule(
  store: Store,
  collection: string,
  rule: CollectionRule | null,
): Promise<RulePreview> {
  const matches = rule === null ? () => false : await createMatcher(store, rule);
  const preview: RulePreview = {
    matching: { count: 0, minions: [] },
    joining: { count: 0, minions: [] },
    leaving: { count: 0, minions: [] },
  };
  const add = (group: Exclude<keyof RulePreview, 'warnings'>, minion: MinionRecord) => {
    preview[group].count += 1;
    if (preview[group].count <= MINIONS_NAMED) preview[group].minions.push(keyOf(minion));
  };
  await visitAll(
    (page) => store.listMinions({}, page),
    (minion) => {
      const isMatch = matches(minion);
      if (isMatch) add('matching', minion);
      if (isMatch && !minion.collections.includes(collection)) add('joining', minion);
      if (!isMatch && minion.byRule?.includes(collection)) add('leaving', minion);
    },
  );
  return preview;
}

/** Evaluates each inventory as it is read, so that only the results stay in memory. */
async function createMatcher(store: Store, rule: CollectionRule): Promise<(minion: MinionRecord) => boolean> {
  const verdicts = new Map<string, boolean>();
  await visitAll(
    (page) => store.listInventories({ accepted: true }, page),
    ({ master, id, facts }) => {
      const candidate = { master, id, facts: decodeTree(zInventoryFacts, facts) };
      verdicts.set(keyOf(candidate), ruleHolds(rule, candidate));
    },
  );
  return ({ master, id }) =>
    verdicts.get(keyOf({ master, id })) ?? ruleHolds(rule, { master, id, facts: undefined });
}

/**
 * Returns all the memberships that a minion would have, whether or not it is registered.
 * @param wanted its explicit memberships, or undefined to keep the current ones
 */
export async function previewMemberships(
  store: Store,
  master: string,
  id: string,
  wanted: readonly string[] | undefined,
): Promise<Pick<MinionRecord, 'collections' | 'byRule'>> {
  const named = wanted ?? namedCollections((await store.getMinion(master, id)) ?? { collections: [] });
  const inventory = await store.getInventory(master, id);
  const facts = inventory && decodeTree(zInventoryFacts, inventory.facts);
  return joinMemberships(named, await findRuled(store, { master, id, facts }, named));
}
