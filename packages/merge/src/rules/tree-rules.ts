import { decodeTree, listRuleConditions, zCollectionRule } from '@colonnade/contracts';
import { parseValue } from '@colonnade/value';
import type { CollectionTree } from '../tree.ts';
import type { CandidateMinion } from './evaluate.ts';
import { createRuleMatcher } from './matcher.ts';

type TreeRules = { testsFacts: boolean; findMatches(candidate: CandidateMinion): string[] };

const rulesCache = new WeakMap<CollectionTree, TreeRules>();

export function getTreeRules(tree: CollectionTree): TreeRules {
  const cached = rulesCache.get(tree);
  if (cached !== undefined) return cached;
  const parsed = tree.records
    .flatMap(({ id, rule }) => (rule ? { id, rule: decodeTree(zCollectionRule, parseValue(rule)) } : []))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const testsFacts = parsed
    .flatMap(({ rule }) => listRuleConditions(rule))
    .some(({ field }) => field !== 'minion_id' && field !== 'master');
  const rules = { testsFacts, findMatches: createRuleMatcher(parsed) };
  rulesCache.set(tree, rules);
  return rules;
}
