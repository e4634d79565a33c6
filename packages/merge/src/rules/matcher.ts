// Finds the rules that match a minion without evaluating them all, because large fleets also have many rules.
import { type CollectionRule, isServiceMember } from '@colonnade/contracts';
import { type CandidateMinion, getCandidateField, matchesRule, toFactItems } from './evaluate.ts';
import { toGlobMatchableStrings } from './like.ts';

/** A text that a field must begin with. `isLike` compares the way that the `like` operator does. */
type RequiredPrefix = { field: string; isLike: boolean; prefix: string };
type PrefixIndex = Omit<RequiredPrefix, 'prefix'> & { lengths: Set<number>; byPrefix: Map<string, number[]> };

/** Returns a function that lists the IDs of the rules that hold for a minion, in the order of `rules`. */
export function createRuleMatcher(
  rules: readonly { id: string; rule: CollectionRule }[],
): (candidate: CandidateMinion) => string[] {
  const indexes = new Map<string, PrefixIndex>();
  const unindexed: number[] = [];
  for (const [position, { rule }] of rules.entries()) {
    const prefixes = findRequiredPrefixes(rule);
    if (prefixes === undefined) unindexed.push(position);
    for (const { field, isLike, prefix } of prefixes ?? []) {
      const key = `${isLike} ${field}`;
      const index = indexes.get(key) ?? { field, isLike, lengths: new Set(), byPrefix: new Map() };
      indexes.set(key, index);
      index.lengths.add(prefix.length);
      if (!index.byPrefix.has(prefix)) index.byPrefix.set(prefix, []);
      index.byPrefix.get(prefix)?.push(position);
    }
  }
  return (candidate) => {
    // Joining a collection gives a service secrets, so only an explicit write may do that.
    if (isServiceMember(candidate)) return [];
    const positions = new Set(unindexed);
    for (const index of indexes.values())
      for (const text of getIndexedStrings(index, candidate))
        for (const length of index.lengths)
          for (const position of index.byPrefix.get(text.slice(0, length)) ?? []) positions.add(position);
    return [...positions]
      .sort((a, b) => a - b)
      .map((position) => rules[position] as (typeof rules)[number])
      .filter(({ rule }) => matchesRule(rule, candidate))
      .map(({ id }) => id);
  };
}

/** A minion that matches the rule has at least one of these prefixes. Returns undefined if the rule offers none. */
function findRequiredPrefixes(rule: CollectionRule): RequiredPrefix[] | undefined {
  if ('all' in rule) return rule.all.map(findRequiredPrefixes).find((prefixes) => prefixes !== undefined);
  if ('any' in rule) {
    const alternatives = rule.any.map(findRequiredPrefixes);
    return alternatives.every((prefixes) => prefixes !== undefined) ? alternatives.flat() : undefined;
  }
  if ('not' in rule) return undefined;
  const { field, op } = rule;
  if (op === 'glob' || op === 'like') {
    const isLike = op === 'like';
    const [prefix] = (isLike ? rule.pattern.toLowerCase() : rule.pattern).split(/[*?[]/u);
    return prefix ? [{ field, isLike, prefix }] : undefined;
  }
  const values = op === 'eq' ? [rule.value] : op === 'in' ? rule.values : undefined;
  if (!values?.every((value) => typeof value === 'string')) return undefined;
  return values.map((prefix) => ({ field, isLike: false, prefix }));
}

function getIndexedStrings({ field, isLike }: PrefixIndex, candidate: CandidateMinion): string[] {
  const value = getCandidateField(field, candidate);
  if (value === undefined) return [];
  return isLike
    ? toGlobMatchableStrings(value)
    : toFactItems(value).filter((item) => typeof item === 'string');
}
