// The console imports this file, so it must not import any schema.

export const RULE_COMPARISONS = ['gt', 'ge', 'lt', 'le'] as const;
export type RuleComparison = (typeof RULE_COMPARISONS)[number];

export type RuleValue = string | number | bigint | boolean;
export type RuleCondition =
  | { field: string; op: 'exists' | 'absent' }
  | { field: string; op: 'eq' | 'ne' | RuleComparison; value: RuleValue }
  | { field: string; op: 'in'; values: readonly RuleValue[] }
  | { field: string; op: 'glob' | 'like'; pattern: string };
/** A membership rule: a condition, a negation, or a list of rules of which all or any must match. */
export type CollectionRule =
  | RuleCondition
  | { not: CollectionRule }
  | { all: readonly CollectionRule[] }
  | { any: readonly CollectionRule[] };

export function listRuleConditions(rule: CollectionRule): RuleCondition[] {
  if ('field' in rule) return [rule];
  return 'not' in rule
    ? listRuleConditions(rule.not)
    : ('all' in rule ? rule.all : rule.any).flatMap(listRuleConditions);
}

/** Lists the fields that a rule excludes by. A missing field satisfies `absent`, and the negation of any other test. */
export function listExcludingFields(rule: CollectionRule, isNegated = false): string[] {
  if ('not' in rule) return listExcludingFields(rule.not, !isNegated);
  if ('field' in rule) return (rule.op === 'absent') === isNegated ? [] : [rule.field];
  return ('all' in rule ? rule.all : rule.any).flatMap((part) => listExcludingFields(part, isNegated));
}

/** Lists the conditions whose values or pattern describe the minions to leave out. */
export function listExclusions(rule: CollectionRule, isNegated = false): RuleCondition[] {
  if ('not' in rule) return listExclusions(rule.not, !isNegated);
  if ('field' in rule) return (rule.op === 'ne') === isNegated ? [] : [rule];
  return ('all' in rule ? rule.all : rule.any).flatMap((part) => listExclusions(part, isNegated));
}

/** Lists the values that a condition tests for equality. */
export function listComparedValues(condition: RuleCondition): readonly RuleValue[] {
  if (condition.op === 'in') return condition.values;
  return condition.op === 'eq' || condition.op === 'ne' ? [condition.value] : [];
}

const SUBNET = /^(?:[\d*]+(?:\.[\d*]+){3}|[\da-f]*:[\da-f:]*)\/\d{1,3}$/iu;

export const SUBNET_ADVICE =
  'Write a pattern such as 10.1.0.* for each part of the subnet, and join them with "any"';

export function namesSubnet(condition: RuleCondition): boolean {
  const operands = 'pattern' in condition ? [condition.pattern] : listComparedValues(condition);
  return operands.some((operand) => SUBNET.test(String(operand)));
}

/** Warns of patterns that are valid, but were probably meant as subnets. */
export function getSubnetPatternWarnings(rule: CollectionRule): string[] {
  const fields = listRuleConditions(rule).flatMap((condition) =>
    'pattern' in condition && SUBNET.test(condition.pattern) ? condition.field : [],
  );
  return [...new Set(fields)].map(
    (field) => `the pattern for ${field} looks like a subnet, but patterns match only text. ${SUBNET_ADVICE}`,
  );
}
