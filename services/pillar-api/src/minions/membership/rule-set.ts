import type { CollectionRule } from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/estate-store';
import { type CandidateMinion, createRuleMatcher } from '@colonnade/merge';
import { memoizeByCollections } from '../../estate/collection-index.ts';
import { parseRule } from './rule.ts';

export type RuleSet = {
  hasRules: boolean;
  /** Returns the IDs of the collections whose rule matches, in sorted order. */
  findMatches(candidate: CandidateMinion): readonly string[];
  /** Changes whenever a rule does. */
  mark: string;
};

/** Lists share the records that have not changed, so changing one rule doesn't parse the others again. */
const parsed = new WeakMap<CollectionRecord, CollectionRule>();

/** The collections must be sorted by ID. */
export const getRuleSet = memoizeByCollections((collections): RuleSet => {
  const withRules = collections.filter(({ rule }) => rule !== undefined);
  const rules = withRules.map((collection) => {
    const rule = parsed.get(collection) ?? parseRule(collection.rule ?? '');
    parsed.set(collection, rule);
    return { id: collection.id, rule };
  });
  const version = withRules.map(({ id, tick }) => `${id}@${tick}`).join();
  return { hasRules: rules.length > 0, findMatches: createRuleMatcher(rules), mark: version };
});
