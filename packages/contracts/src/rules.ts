// The console imports this file, so it must not import any schema.
import type { CollectionRule, RuleCondition } from './http/collections.ts';

export function conditionsOf(rule: CollectionRule): RuleCondition[] {
  if ('field' in rule) return [rule];
  return 'not' in rule ? conditionsOf(rule.not) : ('all' in rule ? rule.all : rule.any).flatMap(conditionsOf);
}

const SUBNET = /^(?:[\d*]+(?:\.[\d*]+){3}|[\da-f]*:[\da-f:]*)\/\d{1,3}$/iu;

/** Warns of patterns that are valid, but were probably meant as subnets. */
export function warnAboutRule(rule: CollectionRule): string[] {
  const fields = conditionsOf(rule).flatMap((one) =>
    'pattern' in one && SUBNET.test(one.pattern) ? one.field : [],
  );
  return [...new Set(fields)].map(
    (field) =>
      `the pattern for ${field} looks like a subnet, but patterns match only text. Write one such as 10.1.0.* for each part of the subnet, and join them with "any"`,
  );
}
