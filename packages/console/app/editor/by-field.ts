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

/** Both sides changed a value or the order of its fields, or they deleted what I changed. */
export type Clash = { path: string[]; kind: 'value' | 'order' | 'deleted' };
export type Combined = { outline: Value; clashes: Clash[] };

/** Whether an outline is a mapping that a merge goes into. */
export function hasFields(outline: Field): outline is ValueObject {
  return isMapping(outline) && !isMarker(outline);
}

/** `base` with the changes of both sides. Mine wins a clash. Undefined: that needs a secret which they replaced. */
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
  // Two new mappings of one name may hold different fields.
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

/** The keys of both sides, in my order if I moved some, or else in theirs. The other side's keys follow their neighbours. */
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
  return findPaths(inherited, wanted, (old, now) =>
    Array.isArray(old) && Array.isArray(now)
      ? appends && itemsBeyond(old, now).length > 0
      : now === undefined,
  );
}

/** The paths of the lists that lost no item, but whose order appending cannot give. */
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

/** The paths of the inherited fields that pass a test. It goes into the mappings that both sides have. */
function findPaths(inherited: Field, wanted: Field, test: (old: Field, now: Field) => boolean): string[][] {
  if (!hasFields(inherited) || !hasFields(wanted)) return test(inherited, wanted) ? [[]] : [];
  return entriesOf(inherited).flatMap(([key, member]) =>
    findPaths(member, fieldOf(wanted, key), test).map((path) => [key, ...path]),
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
