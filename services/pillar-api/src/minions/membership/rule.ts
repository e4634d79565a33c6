import { type CollectionRule, decodeTree, encodeTree, zCollectionRule } from '@colonnade/contracts';
import { parseValue, stringifyCanonical } from '@colonnade/value';

/** Serializes a rule as canonical JSON for the store. Null means no rule. */
export function serializeRule<T extends CollectionRule | null>(rule: T): string | Extract<T, null> {
  return rule === null ? (null as Extract<T, null>) : stringifyCanonical(encodeTree(zCollectionRule, rule));
}

/** Parses a stored rule, which was validated when it was saved. */
export function parseRule(text: string): CollectionRule {
  return decodeTree(zCollectionRule, parseValue(text));
}
