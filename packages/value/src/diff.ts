import { diffArrays } from 'diff';
import { stringifyOrdered } from './canonical.ts';
import { orderedEntries, valuesEqualWithKeyOrder } from './key-order.ts';
import type { PathStep } from './outline/paths.ts';
import { isMapping, type Value } from './value.ts';

/** A difference at one path. An addition has no `before`, and a removal has no `after`. */
export type ValueDifference = { steps: readonly PathStep[]; before?: Value; after?: Value };
export type IsLeaf = (value: Value) => boolean;

/** Finding the common subsequence takes quadratic time. Beyond this many edits, lists are compared by position. */
const MAX_EDITS = 200;

/**
 * Yields the differences between two values, comparing mappings by key and lists by their longest common subsequence. A
 * removed item is reported at its old position, and any other item at its new one. `1` and `1.0` differ.
 * @param isLeaf decides which mappings are compared whole, such as markers
 */
export function* findDifferences(
  before: Value,
  after: Value,
  isLeaf: IsLeaf,
  steps: readonly PathStep[] = [],
): Generator<ValueDifference> {
  if (valuesEqualWithKeyOrder(before, after)) return;
  if (Array.isArray(before) && Array.isArray(after)) return yield* compareLists(before, after, isLeaf, steps);
  if (!isMapping(before) || !isMapping(after) || isLeaf(before) || isLeaf(after)) {
    yield { steps, before, after };
    return;
  }
  const left = new Map(orderedEntries(before));
  const right = new Map(orderedEntries(after));
  for (const [key, value] of left) {
    const other = right.get(key);
    if (other === undefined) yield { steps: [...steps, key], before: value };
    else yield* findDifferences(value, other, isLeaf, [...steps, key]);
  }
  for (const [key, value] of right) {
    if (!left.has(key)) yield { steps: [...steps, key], after: value };
  }
  // Reordering keys counts as a change, because a template may loop over the mapping.
  const oldOrder = [...left.keys()].filter((key) => right.has(key));
  const newOrder = [...right.keys()].filter((key) => left.has(key));
  if (oldOrder.some((key, i) => key !== newOrder[i])) yield { steps, before, after };
}

function* compareLists(
  before: Value[],
  after: Value[],
  isLeaf: IsLeaf,
  steps: readonly PathStep[],
): Generator<ValueDifference> {
  const changes =
    diffArrays(before.map(stringifyOrdered), after.map(stringifyOrdered), { maxEditLength: MAX_EDITS }) ?? [];
  let i = 0;
  let j = 0;
  /**
   * Reports the items up to these indexes as different. Items that pair up count as changed, and the rest as added or
   * removed.
   */
  function* reportDifferencesUpTo(endBefore: number, endAfter: number): Generator<ValueDifference> {
    for (; i < endBefore && j < endAfter; i++, j++)
      yield* findDifferences(before[i] as Value, after[j] as Value, isLeaf, [...steps, j]);
    for (; i < endBefore; i++) yield { steps: [...steps, i], before: before[i] as Value };
    for (; j < endAfter; j++) yield { steps: [...steps, j], after: after[j] as Value };
  }
  let seenBefore = 0;
  let seenAfter = 0;
  for (const { added, removed, count } of changes) {
    const isCommon = !added && !removed;
    if (isCommon) yield* reportDifferencesUpTo(seenBefore, seenAfter);
    if (!added) seenBefore += count;
    if (!removed) seenAfter += count;
    if (isCommon) {
      i = seenBefore;
      j = seenAfter;
    }
  }
  yield* reportDifferencesUpTo(before.length, after.length);
}
