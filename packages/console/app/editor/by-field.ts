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

/** Undefined: the field is not set. */
type Field = Value | undefined;

const CONFLICT = Symbol('conflict');

/** Whether an outline is a mapping that a merge goes into. */
export function hasFields(outline: Field): outline is ValueObject {
  return isMapping(outline) && !isMarker(outline);
}

/** `base` with the changes of both sides. Undefined: both changed the same field, or the order of the same fields. */
export function keepBoth(base: Value, mine: Value, theirs: Value): Value | undefined {
  const merged = mergeField(base, mine, theirs);
  if (merged === CONFLICT || merged === undefined) return undefined;
  // Only the secrets of the stored version can be kept.
  const stored = new Set(sealedIn(theirs).map(({ id }) => id));
  return sealedIn(merged).every(({ id }) => stored.has(id)) ? merged : undefined;
}

function mergeField(base: Field, mine: Field, theirs: Field): Field | typeof CONFLICT {
  if (isIdentical(mine, base) || isIdentical(mine, theirs)) return theirs;
  if (isIdentical(theirs, base)) return mine;
  if (!hasFields(base) || !hasFields(mine) || !hasFields(theirs)) return CONFLICT;
  const order = mergeOrder(keysOf(base), keysOf(mine), keysOf(theirs));
  if (order === CONFLICT) return CONFLICT;
  const members: [string, Value][] = [];
  for (const key of order) {
    const member = mergeField(fieldOf(base, key), fieldOf(mine, key), fieldOf(theirs, key));
    if (member === CONFLICT) return CONFLICT;
    if (member !== undefined) members.push([key, member]);
  }
  return objectOf(members);
}

/** The keys of both sides, in the order of the side that moved some. The other side's keys follow their neighbours. */
function mergeOrder(base: string[], mine: string[], theirs: string[]): string[] | typeof CONFLICT {
  const hasMovedMine = !isInSameOrder(base, mine);
  if (hasMovedMine && !isInSameOrder(base, theirs) && !isInSameOrder(mine, theirs)) return CONFLICT;
  const [leading, following] = hasMovedMine ? [mine, theirs] : [theirs, mine];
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
 * What a merge must add to `inherited` to come nearest to `wanted`. Undefined: nothing.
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

/** The paths of what a merge keeps although `wanted` lacks it: fields, and lists that lost an item. */
export function keptFields(inherited: Field, wanted: Field, appends: boolean): string[][] {
  if (wanted === undefined) return [[]];
  if (Array.isArray(inherited) && Array.isArray(wanted))
    return appends && itemsBeyond(inherited, wanted).length > 0 ? [[]] : [];
  if (!hasFields(inherited) || !hasFields(wanted)) return [];
  return entriesOf(inherited).flatMap(([key, member]) =>
    keptFields(member, fieldOf(wanted, key), appends).map((path) => [key, ...path]),
  );
}

/** The items of a list that are left when each item of `other` has taken one equal item away. */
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
