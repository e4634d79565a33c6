// List items have no keys, so they are matched by content when checking whether a secret has moved.
import { isMapping, stringifyCanonical, type Value } from '@colonnade/value';
import { getMarkerTag, getMember, type PathStep } from '@colonnade/value/outline';
import { createLabelMatcher, isSecretField, NAME_KEYS } from './item-labels.ts';

const SECRET = Symbol('secret');
/** A value as a tree whose leaves are secrets and the texts of plain fields. */
type FieldTree = typeof SECRET | string | Map<PathStep, FieldTree>;
/** The number of field comparisons that remain. */
type Budget = { remaining: number };

const EQUAL = 2;

/** Each edited item is compared with every other, so one budget limits the work for all the lists in a value. */
export const createComparisonBudget = (): Budget => ({ remaining: 10_000_000 });

/**
 * Returns each item's previous index. Equal items are paired first, so that reordering needs no permission. Next come
 * the items that keep their label and a secret, and the rest are paired in order. An item with a secret stays unpaired
 * if it takes on the plain fields of another item, or if the budget runs out before that is ruled out.
 */
export function pairListItems(
  before: readonly Value[],
  after: readonly Value[],
  budget: Budget,
): (number | undefined)[] {
  const byText = Map.groupBy(before.keys(), (index) => stringifyCanonical(before[index] as Value));
  const equalIndexes = after.map((item) => byText.get(stringifyCanonical(item))?.shift());
  if (!equalIndexes.includes(undefined)) return equalIndexes;
  const unpaired = new Set(before.keys()).difference(new Set(equalIndexes));
  const takeLabeled = createLabelMatcher(before, unpaired);
  const labelMatches = after.map((item, i) =>
    equalIndexes[i] === undefined ? takeLabeled(item) : undefined,
  );
  const rest = unpaired.values();
  const previousTrees = before.map(toFieldTree);
  // An item that keeps its name cannot resemble one with another name, so a list of named items uses no budget.
  const unnamed = new Map(
    NAME_KEYS.map((key) => [
      key,
      previousTrees.filter((tree) => !(tree instanceof Map && typeof tree.get(key) === 'string')),
    ]),
  );
  return after.map((item, i) => {
    const index = equalIndexes[i] ?? labelMatches[i]?.index ?? rest.next().value;
    if (index === undefined || index === equalIndexes[i]) return index;
    const others = unnamed.get(labelMatches[i]?.nameKey ?? '') ?? previousTrees;
    return imitatesOtherItem(toFieldTree(item), previousTrees[index] as FieldTree, others, budget)
      ? undefined
      : index;
  });
}

/** Whether an edited item that holds a secret now resembles one of the `others` more than its previous version. */
function imitatesOtherItem(
  item: FieldTree,
  previous: FieldTree,
  others: readonly FieldTree[],
  budget: Budget,
): boolean {
  if (!hasSecret(item)) return false;
  const ownScore = scoreSimilarity(item, previous, budget);
  if (ownScore === EQUAL) return false;
  return others.some((other) => {
    if (budget.remaining < 0) return true;
    const otherScore = scoreSimilarity(item, other, budget);
    return otherScore > ownScore && otherScore > scoreSimilarity(previous, other, budget);
  });
}

/** Returns 1 if one item has all the plain fields of the other, 2 if each does, and otherwise 0. */
function scoreSimilarity(a: FieldTree, b: FieldTree, budget: Budget): number {
  return Number(countShared(a, b, budget) > 0) + Number(countShared(b, a, budget) > 0);
}

/** Counts the plain fields of `a`, except where `b` has a secret. Returns -1 if `b` lacks any of them. */
function countShared(a: FieldTree, b: FieldTree | undefined, budget: Budget): number {
  budget.remaining -= 1;
  if (a === SECRET || b === SECRET) return 0;
  if (typeof a === 'string') return a === b ? 1 : -1;
  let count = 0;
  for (const [step, child] of a) {
    const shared = countShared(child, b instanceof Map ? b.get(step) : undefined, budget);
    if (shared < 0) return -1;
    count += shared;
  }
  return count;
}

function hasSecret(fields: FieldTree): boolean {
  return fields instanceof Map ? [...fields.values()].some(hasSecret) : fields === SECRET;
}

function toFieldTree(value: Value): FieldTree {
  if (isSecretField(value)) return SECRET;
  if (Array.isArray(value)) return new Map<PathStep, FieldTree>(value.map(toFieldTree).entries());
  if (!isMapping(value) || getMarkerTag(value) !== undefined) return stringifyCanonical(value);
  return new Map<PathStep, FieldTree>(
    Object.keys(value).map((key) => [key, toFieldTree(getMember(value, key))]),
  );
}
