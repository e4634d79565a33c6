// The console imports this file, so it must not import any schema.
import type { CollectionRule, RuleCondition } from './http/collections.ts';

export function conditionsOf(rule: CollectionRule): RuleCondition[] {
  if ('field' in rule) return [rule];
  return 'not' in rule ? conditionsOf(rule.not) : ('all' in rule ? rule.all : rule.any).flatMap(conditionsOf);
}
