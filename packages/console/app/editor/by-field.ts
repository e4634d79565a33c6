// Compares outlines field by field. A list and a marker each count as one field.
import {
  entriesOf,
  isMapping,
  objectOf,
  orderedText,
  type Value,
  type ValueObject,
  valuesIdentical,
} from '@colonnade/value/json';
import { isMarker, sealedIn } from '@colonnade/value/outline';

/** Undefined means that the field is not set. */
type Field = Value | undefined;

/**
 * A conflict: both sides changed a value or its field order, or the other side deleted something that this user
 * changed.
 */
export type Clash = { path: string[]; kind: 'value' | 'order' | 'deleted' };
export type Combined = { outline: Value; clashes: Clash[] };

/** Whether an outline is a mapping whose fields are merged individually. */
export function hasFields(outline: Field): outline is ValueObject {
  return isMapping(outline) && !isMarker(outline);
}

/**
 * Applies both sides' changes to `base`, preferring `mine` in a conflict. Returns undefined if the result needs a
 * secret that the other side replaced.
 */
export function keepBoth(base: Value, mine: Value, theirs: Value): Combined | undefined {
  const clashes: Clash[] = [];
  const outline = mergeField(base, mine, theirs, [], clashes) ?? null;
  // Only the secrets of the stored version can be kept.
  const stored = new Set(sealedIn(theirs).map(({ id }) => id));
  return sealedIn(outline).every(({ id }) => stored.has(id)) ? { outline, clashes } : undefined;
}

function mergeField(base: Field, mine: Field, theirs: Field, path: string[], clashes: Clash[]): Field {
  if (isIdentical(mine, base) || isIdentical(mine, theirs)) return theirs;
  if (isIdentical(theirs, base)) return mine;
  // If both sides added a mapping under the same key, merge their fields.
  const old = base === undefined ? objectOf([]) : base;
  if (!hasFields(old) || !hasFields(mine) || !hasFields(theirs)) {
    clashes.push({ path, kind: theirs === undefined ? 'deleted' : 'value' });
    return mine;
  }
  const keys = [keysOf(old), keysOf(mine), keysOf(theirs)] as const;
  if (hasTwoNewOrders(...keys)) clashes.push({ path, kind: 'order' });
  const members = mergeOrder(...keys).flatMap((key) => {
    const member = mergeField(
      fieldOf(old, key),
      fieldOf(mine, key),
      fieldOf(theirs, key),
      [...path, key],
      clashes,
    );
    return member === undefined ? [] : [[key, member] as const];
  });
  return objectOf(members);
}

function hasTwoNewOrders(base: string[], mine: string[], theirs: string[]): boolean {
  return !isInSameOrder(base, mine) && !isInSameOrder(base, theirs) && !isInSameOrder(mine, theirs);
}

/**
 * Returns the keys of both sides, in the order of `mine` if it reordered any and otherwise in the order of `theirs`.
 * The remaining keys are inserted after their neighbors.
 */
function mergeOrder(base: string[], mine: string[], theirs: string[]): string[] {
  const [leading, following] = isInSameOrder(base, mine) ? [theirs, mine] : [mine, theirs];
  const order = [...leading];
  let next = 0;
  for (const key of following) {
    if (!order.includes(key)) order.splice(next, 0, key);
    next = order.indexOf(key) + 1;
  }
  return order;
}

function isInSameOrder(left: string[], right: string[]): boolean {
  const [inLeft, inRight] = [new Set(left), new Set(right)];
  return valuesIdentical(
    left.filter((key) => inRight.has(key)),
    right.filter((key) => inLeft.has(key)),
  );
}

/**
 * Returns what must be merged into `inherited` to get as close as possible to `wanted`, or undefined if nothing is
 * needed.
 * @param appends whether the merge appends lists
 */
export function changedFields(inherited: Field, wanted: Value, appends = false): Value | undefined {
  if (appends && Array.isArray(inherited) && Array.isArray(wanted)) {
    const added = itemsBeyond(wanted, inherited);
    return added.length === 0 ? undefined : added;
  }
  if (!hasFields(inherited) || !hasFields(wanted)) return isIdentical(inherited, wanted) ? undefined : wanted;
  const members = entriesOf(wanted).flatMap(([key, member]) => {
    const changed = changedFields(fieldOf(inherited, key), member, appends);
    return changed === undefined ? [] : [[key, changed] as const];
  });
  return members.length === 0 ? undefined : objectOf(members);
}

/** Returns the paths of the fields and lists where `wanted` removes something that a merge would keep. */
export function keptFields(inherited: Field, wanted: Field, appends: boolean): string[][] {
  return findPaths(inherited, wanted, (old, now) =>
    Array.isArray(old) && Array.isArray(now)
      ? appends && itemsBeyond(old, now).length > 0
      : now === undefined,
  );
}

/** Returns the paths of the lists that keep all inherited items, but in an order that appending cannot produce. */
export function reorderedLists(inherited: Field, wanted: Field): string[][] {
  return findPaths(
    inherited,
    wanted,
    (old, now) =>
      Array.isArray(old) &&
      Array.isArray(now) &&
      itemsBeyond(old, now).length === 0 &&
      !valuesIdentical(old, now.slice(0, old.length)),
  );
}

/** Returns the paths of the inherited fields that pass a test, descending into mappings that both sides have. */
function findPaths(inherited: Field, wanted: Field, test: (old: Field, now: Field) => boolean): string[][] {
  if (!hasFields(inherited) || !hasFields(wanted)) return test(inherited, wanted) ? [[]] : [];
  return entriesOf(inherited).flatMap(([key, member]) =>
    findPaths(member, fieldOf(wanted, key), test).map((path) => [key, ...path]),
  );
}

/** Returns the items of `list` that remain after removing one match for each item of `other`. */
function itemsBeyond(list: Value[], other: Value[]): Value[] {
  const unmatched = Map.groupBy(other, (item) => orderedText(item));
  return list.filter((item) => unmatched.get(orderedText(item))?.pop() === undefined);
}

function isIdentical(a: Field, b: Field): boolean {
  return a === undefined || b === undefined ? a === b : valuesIdentical(a, b);
}

function keysOf(mapping: ValueObject): string[] {
  return entriesOf(mapping).map(([key]) => key);
}

function fieldOf(mapping: ValueObject, key: string): Field {
  return Object.hasOwn(mapping, key) ? mapping[key] : undefined;
}
