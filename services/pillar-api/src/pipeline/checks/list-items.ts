// List items have no keys, so they are matched by content when checking whether a secret has moved.
import { canonicalText, isMapping, type Value } from '@colonnade/value';
import { memberOf, type Step, tagOf } from '@colonnade/value/outline';
import { createLabelMatcher, isSecretField, NAME_KEYS } from './item-labels.ts';

const SECRET = Symbol('secret');
/** A value as a tree whose leaves are secrets and the texts of plain fields. */
type Fields = typeof SECRET | string | Map<Step, Fields>;
/** The number of field comparisons that remain. */
type Budget = { left: number };

const EQUAL = 2;

/** Each edited item is compared with every other, so one budget limits the work for all the lists in a value. */
export const createBudget = (): Budget => ({ left: 10_000_000 });

/**
 * Returns each item's previous index. Equal items are paired first, so that reordering needs no permission. Next come
 * the items that keep their label and a secret, and the rest are paired in order. An item with a secret stays unpaired
 * if it takes on the plain fields of another item, or if the budget runs out before that is ruled out.
 */
export function pairItems(
  before: readonly Value[],
  after: readonly Value[],
  budget: Budget,
): (number | undefined)[] {
  const byText = Map.groupBy(before.keys(), (at) => canonicalText(before[at] as Value));
  const equal = after.map((item) => byText.get(canonicalText(item))?.shift());
  if (!equal.includes(undefined)) return equal;
  const free = new Set(before.keys()).difference(new Set(equal));
  const takeLabeled = createLabelMatcher(before, free);
  const labeled = after.map((item, i) => (equal[i] === undefined ? takeLabeled(item) : undefined));
  const rest = free.values();
  const earlier = before.map(fieldsOf);
  // An item that keeps its name cannot resemble one with another name, so a list of named items uses no budget.
  const unnamed = new Map(
    NAME_KEYS.map((key) => [
      key,
      earlier.filter((one) => !(one instanceof Map && typeof one.get(key) === 'string')),
    ]),
  );
  return after.map((item, i) => {
    const at = equal[i] ?? labeled[i]?.at ?? rest.next().value;
    if (at === undefined || at === equal[i]) return at;
    const others = unnamed.get(labeled[i]?.nameKey ?? '') ?? earlier;
    return imitates(fieldsOf(item), earlier[at] as Fields, others, budget) ? undefined : at;
  });
}

/** Whether an edited item that holds a secret now resembles one of the `others` more than its previous version. */
function imitates(item: Fields, former: Fields, others: readonly Fields[], budget: Budget): boolean {
  if (!hasSecret(item)) return false;
  const own = likeness(item, former, budget);
  if (own === EQUAL) return false;
  return others.some((other) => {
    if (budget.left < 0) return true;
    const now = likeness(item, other, budget);
    return now > own && now > likeness(former, other, budget);
  });
}

/** Returns 1 if one item has all the plain fields of the other, 2 if each does, and otherwise 0. */
function likeness(a: Fields, b: Fields, budget: Budget): number {
  return Number(countShared(a, b, budget) > 0) + Number(countShared(b, a, budget) > 0);
}

/** Counts the plain fields of `a`, except where `b` has a secret. Returns -1 if `b` lacks any of them. */
function countShared(a: Fields, b: Fields | undefined, budget: Budget): number {
  budget.left -= 1;
  if (a === SECRET || b === SECRET) return 0;
  if (typeof a === 'string') return a === b ? 1 : -1;
  let count = 0;
  for (const [step, one] of a) {
    const shared = countShared(one, b instanceof Map ? b.get(step) : undefined, budget);
    if (shared < 0) return -1;
    count += shared;
  }
  return count;
}

function hasSecret(fields: Fields): boolean {
  return fields instanceof Map ? [...fields.values()].some(hasSecret) : fields === SECRET;
}

function fieldsOf(value: Value): Fields {
  if (isSecretField(value)) return SECRET;
  if (Array.isArray(value)) return new Map<Step, Fields>(value.map(fieldsOf).entries());
  if (!isMapping(value) || tagOf(value) !== undefined) return canonicalText(value);
  return new Map<Step, Fields>(Object.keys(value).map((key) => [key, fieldsOf(memberOf(value, key))]));
}
