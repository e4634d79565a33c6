// A minion reports its own inventory, so only its ID and its master limit the rules that it can match.
import { type CollectionRule, listRuleConditions } from '@colonnade/contracts';

export function isInventoryField(field: string): boolean {
  return field !== 'minion_id' && field !== 'master';
}

export function listRuleFields(rule: CollectionRule): string[] {
  return [...new Set(listRuleConditions(rule).map(({ field }) => field))];
}

/**
 * Returns the rule as it applies to someone who chooses some fields: each condition on them goes their way. It matches
 * whenever the original is true or unknown, so it ignores that two such conditions may contradict each other.
 */
export function assumeChosenFields(
  rule: CollectionRule,
  isChosen: (field: string) => boolean,
  isNegated = false,
): CollectionRule {
  const convert = (part: CollectionRule) => assumeChosenFields(part, isChosen, isNegated);
  if ('all' in rule) return { all: rule.all.map(convert) };
  if ('any' in rule) return { any: rule.any.map(convert) };
  if ('not' in rule) return { not: assumeChosenFields(rule.not, isChosen, !isNegated) };
  if (!isChosen(rule.field)) return rule;
  return isNegated ? { any: [] } : { all: [] };
}
