import {
  type CollectionRule,
  type InventoryFacts,
  LIMITS,
  matchesGlob,
  type RuleCondition,
  type RuleValue,
} from '@colonnade/contracts';
import { type Value, valuesEqual } from '@colonnade/value';
import { compareFact } from './compare.ts';
import { matchesLikePattern } from './like.ts';

/** A minion as seen by rules. `facts` is undefined if it has no inventory. */
export type CandidateMinion = {
  master: string;
  id: string;
  facts: InventoryFacts | undefined;
  /** Set if the facts are partial. Other fields are unknown, rather than absent. */
  isKnown?: (field: string) => boolean;
};

/**
 * Checks whether a minion matches a rule. A field missing from the inventory satisfies only `absent`, not even `ne`.
 * For a list, one matching item is enough, and `ne` requires that no item is equal.
 */
export function matchesRule(rule: CollectionRule, candidate: CandidateMinion): boolean {
  return evaluateRule(rule, candidate) === true;
}

/** Returns the rule-based memberships that fit within a minion's limit after its explicit ones. */
export function limitRuleMemberships(
  explicitIds: readonly string[],
  matchedIds: readonly string[],
): string[] {
  const freeSlots = Math.max(0, LIMITS.collectionsPerMinion - explicitIds.length);
  return matchedIds.filter((id) => !explicitIds.includes(id)).slice(0, freeSlots);
}

/** Evaluates a rule. Returns undefined if the result depends on an unknown field, such as any in a missing inventory. */
export function evaluateRule(rule: CollectionRule, candidate: CandidateMinion): boolean | undefined {
  if ('all' in rule) return evaluateGroup(rule.all, false, candidate);
  if ('any' in rule) return evaluateGroup(rule.any, true, candidate);
  if ('not' in rule) {
    const result = evaluateRule(rule.not, candidate);
    return result === undefined ? undefined : !result;
  }
  const hasFact = candidate.facts !== undefined && (candidate.isKnown?.(rule.field) ?? true);
  const isKnown = hasFact || rule.field === 'minion_id' || rule.field === 'master';
  return isKnown ? matchesCondition(rule, getCandidateField(rule.field, candidate)) : undefined;
}

export function getCandidateField(field: string, { master, id, facts }: CandidateMinion): Value | undefined {
  if (field === 'minion_id') return id;
  return field === 'master' ? master : facts && getInventoryFact(field, facts);
}

/**
 * @param decisive the result that decides the whole group as soon as one part has it, even if other parts are unknown
 */
function evaluateGroup(
  rules: readonly CollectionRule[],
  decisive: boolean,
  candidate: CandidateMinion,
): boolean | undefined {
  let groupResult: boolean | undefined = !decisive;
  for (const rule of rules) {
    const result = evaluateRule(rule, candidate);
    if (result === decisive) return decisive;
    if (result === undefined) groupResult = undefined;
  }
  return groupResult;
}

function matchesCondition(condition: RuleCondition, fact: Value | undefined): boolean {
  if (condition.op === 'like') return fact !== undefined && matchesLikePattern(fact, condition.pattern);
  const items = toFactItems(fact);
  if (condition.op === 'absent') return items.length === 0;
  if (items.length === 0) return false;
  switch (condition.op) {
    case 'exists':
      return true;
    case 'eq':
      return items.some((item) => isSame(item, condition.value));
    case 'ne':
      return !items.some((item) => isSame(item, condition.value));
    case 'in':
      return items.some((item) => condition.values.some((value) => isSame(item, value)));
    case 'glob': {
      // This operator has no sets, so a bracket is literal.
      const glob = condition.pattern.replaceAll('[', '[[]');
      return items.some((item) => typeof item === 'string' && matchesGlob(glob, item));
    }
    case 'gt':
      return items.some((item) => compareFact(item, condition.value) > 0);
    case 'ge':
      return items.some((item) => compareFact(item, condition.value) >= 0);
    case 'lt':
      return items.some((item) => compareFact(item, condition.value) < 0);
    case 'le':
      return items.some((item) => compareFact(item, condition.value) <= 0);
  }
}

function isSame(item: Value, value: RuleValue): boolean {
  return valuesEqual(item, value);
}

export function toFactItems(value: Value | undefined): readonly Value[] {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : [value];
}

export function getInventoryFact(field: string, facts: InventoryFacts): Value | undefined {
  const [first, second, ...deeper] = field.split('.');
  if (first === 'properties') return getProperty(facts.properties, [second ?? '', ...deeper]);
  if (first === 'os') return facts.os?.[second as keyof NonNullable<InventoryFacts['os']>];
  return facts[first as 'hostname' | 'ips' | 'agent_type' | 'roles'];
}

function getProperty(properties: Value | undefined, path: readonly string[]): Value | undefined {
  return path.reduce<Value | undefined>((node, key) => {
    if (typeof node !== 'object' || node === null) return undefined;
    if (!Array.isArray(node)) return Object.hasOwn(node, key) ? node[key] : undefined;
    if (key === '_length') return BigInt(node.length);
    return /^_\d+$/u.test(key) ? node[Number(key.slice(1))] : undefined;
  }, properties);
}
