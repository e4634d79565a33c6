import { type CollectionRule, decodeTree, listRuleConditions, zCollectionRule } from '@colonnade/contracts';
import type { CollectionRecord } from '@colonnade/contracts/records';
import { compareCodePoints, parseValue } from '@colonnade/value';
import { memoize } from '../scope-index.ts';
import type { CandidateMinion } from './evaluate.ts';
import { createRuleMatcher } from './matcher.ts';

export type RuleSet = {
  hasRules: boolean;
  /** Whether any rule needs an inventory. */
  testsFacts: boolean;
  /** Returns the IDs of the collections whose rule matches, in sorted order. */
  findMatches(candidate: CandidateMinion): string[];
  /** Changes whenever a rule does. */
  mark: string;
};

/** Lists share the records that have not changed, so changing one rule doesn't parse the others again. */
const getRule = memoize(
  ({ rule = '' }: CollectionRecord): CollectionRule => decodeTree(zCollectionRule, parseValue(rule)),
);

/** The result is cached for the list, which the store keeps until a collection changes. */
export const getRuleSet = memoize((collections: readonly CollectionRecord[]): RuleSet => {
  const withRules = collections.filter(({ rule }) => rule).sort((a, b) => compareCodePoints(a.id, b.id));
  const rules = withRules.map((collection) => ({ id: collection.id, rule: getRule(collection) }));
  return {
    hasRules: rules.length > 0,
    testsFacts: rules
      .flatMap(({ rule }) => listRuleConditions(rule))
      .some(({ field }) => field !== 'minion_id' && field !== 'master'),
    findMatches: createRuleMatcher(rules),
    mark: withRules.map(({ id, tick }) => `${id}@${tick}`).join(),
  };
});
