// Compares outlines field by field. A list and a marker each count as one field.
import {
  isMapping,
  orderedEntries,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  type ValueObject,
  valuesEqualWithKeyOrder,
} from '@colonnade/value/json';
import { isMarker, listSealedFields } from '@colonnade/value/outline';

/** Undefined means that the field is not set. */
type Field = Value | undefined;

/**
 * A conflict: both sides changed a value or its field order, or the other side deleted something that this user
 * changed.
 */
export type MergeConflict = { path: string[]; kind: 'value' | 'order' | 'deleted' };
export type ThreeWayMergeResult = { outline: Value; conflicts: MergeConflict[] };

/** Whether an outline is a mapping whose fields are merged individually. */
export function isMergeableMapping(outline: Field): outline is ValueObject {
  return isMapping(outline) && !isMarker(outline);
}

/**
 * Applies both sides' changes to `base`, preferring `mine` in a conflict. Returns undefined if the result needs a
 * secret that the other side replaced.
 */
export function mergeThreeWay(base: Value, mine: Value, theirs: Value): ThreeWayMergeResult | undefined {
  const conflicts: MergeConflict[] = [];
  const outline = mergeField(base, mine, theirs, [], conflicts) ?? null;
  // Only the secrets of the stored version can be kept.
  const storedSecretIds = new Set(listSealedFields(theirs).map(({ id }) => id));
  return listSealedFields(outline).every(({ id }) => storedSecretIds.has(id))
    ? { outline, conflicts }
    : undefined;
}

function mergeField(
  base: Field,
  mine: Field,
  theirs: Field,
  path: string[],
  conflicts: MergeConflict[],
): Field {
  if (isIdentical(mine, base) || isIdentical(mine, theirs)) return theirs;
  if (isIdentical(theirs, base)) return mine;
  // If both sides added a mapping under the same key, merge their fields.
  const original = base === undefined ? toOrderedObject([]) : base;
  if (!isMergeableMapping(original) || !isMergeableMapping(mine) || !isMergeableMapping(theirs)) {
    conflicts.push({ path, kind: theirs === undefined ? 'deleted' : 'value' });
    return mine;
  }
  const keys = [listKeys(original), listKeys(mine), listKeys(theirs)] as const;
  if (hasOrderConflict(...keys)) conflicts.push({ path, kind: 'order' });
  const members = mergeOrder(...keys).flatMap((key) => {
    const member = mergeField(
      getField(original, key),
      getField(mine, key),
      getField(theirs, key),
      [...path, key],
      conflicts,
    );
    return member === undefined ? [] : [[key, member] as const];
  });
  return toOrderedObject(members);
}

function hasOrderConflict(base: string[], mine: string[], theirs: string[]): boolean {
  return !isInSameOrder(base, mine) && !isInSameOrder(base, theirs) && !isInSameOrder(mine, theirs);
}

/**
 * Returns the keys of both sides, in the order of `mine` if it reordered any and otherwise in the order of `theirs`.
 * The remaining keys are inserted after their neighbors.
 */
function mergeOrder(base: string[], mine: string[], theirs: string[]): string[] {
  const isMineReordered = !isInSameOrder(base, mine);
  const leading = isMineReordered ? mine : theirs;
  const following = isMineReordered ? theirs : mine;
  const order = [...leading];
  let insertIndex = 0;
  for (const key of following) {
    if (!order.includes(key)) order.splice(insertIndex, 0, key);
    insertIndex = order.indexOf(key) + 1;
  }
  return order;
}

function isInSameOrder(left: string[], right: string[]): boolean {
  const inLeft = new Set(left);
  const inRight = new Set(right);
  return valuesEqualWithKeyOrder(
    left.filter((key) => inRight.has(key)),
    right.filter((key) => inLeft.has(key)),
  );
}

/**
 * Returns what must be merged into `inherited` to get as close as possible to `desired`, or undefined if nothing is
 * needed.
 * @param appends whether the merge appends lists
 */
export function pickChangedFields(inherited: Field, desired: Value, appends = false): Value | undefined {
  if (appends && Array.isArray(inherited) && Array.isArray(desired)) {
    const added = subtractItems(desired, inherited);
    return added.length === 0 ? undefined : added;
  }
  if (!isMergeableMapping(inherited) || !isMergeableMapping(desired))
    return isIdentical(inherited, desired) ? undefined : desired;
  const members = orderedEntries(desired).flatMap(([key, member]) => {
    const changed = pickChangedFields(getField(inherited, key), member, appends);
    return changed === undefined ? [] : [[key, changed] as const];
  });
  return members.length === 0 ? undefined : toOrderedObject(members);
}

/** Returns the paths of the fields and lists where `desired` removes something that a merge would keep. */
export function findRemovalsIgnoredByMerge(inherited: Field, desired: Field, appends: boolean): string[][] {
  return findPaths(inherited, desired, (before, after) =>
    Array.isArray(before) && Array.isArray(after)
      ? appends && subtractItems(before, after).length > 0
      : after === undefined,
  );
}

/** Returns the paths of the lists that keep all inherited items, but in an order that appending cannot produce. */
export function findReorderedLists(inherited: Field, desired: Field): string[][] {
  return findPaths(
    inherited,
    desired,
    (before, after) =>
      Array.isArray(before) &&
      Array.isArray(after) &&
      subtractItems(before, after).length === 0 &&
      !valuesEqualWithKeyOrder(before, after.slice(0, before.length)),
  );
}

/** Returns the paths of the inherited fields that pass a test, descending into mappings that both sides have. */
function findPaths(
  inherited: Field,
  desired: Field,
  test: (before: Field, after: Field) => boolean,
): string[][] {
  if (!isMergeableMapping(inherited) || !isMergeableMapping(desired))
    return test(inherited, desired) ? [[]] : [];
  return orderedEntries(inherited).flatMap(([key, member]) =>
    findPaths(member, getField(desired, key), test).map((path) => [key, ...path]),
  );
}

/** Returns the items of `list` that remain after removing one match for each item of `other`. */
function subtractItems(list: Value[], other: Value[]): Value[] {
  const unmatched = Map.groupBy(other, (item) => stringifyOrdered(item));
  return list.filter((item) => unmatched.get(stringifyOrdered(item))?.pop() === undefined);
}

function isIdentical(a: Field, b: Field): boolean {
  return a === undefined || b === undefined ? a === b : valuesEqualWithKeyOrder(a, b);
}

function listKeys(mapping: ValueObject): string[] {
  return orderedEntries(mapping).map(([key]) => key);
}

function getField(mapping: ValueObject, key: string): Field {
  return Object.hasOwn(mapping, key) ? mapping[key] : undefined;
}
