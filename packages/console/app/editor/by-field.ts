// Compares outlines field by field. A list and a marker each count as one field.
import {
  entriesOf,
  isMapping,
  objectOf,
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

/** The fields of `wanted` that `inherited` lacks or has otherwise. Undefined: there are none. */
export function changedFields(inherited: Field, wanted: Value): Value | undefined {
  if (!hasFields(inherited) || !hasFields(wanted)) return isIdentical(inherited, wanted) ? undefined : wanted;
  const members = entriesOf(wanted).flatMap(([key, member]) => {
    const changed = changedFields(fieldOf(inherited, key), member);
    return changed === undefined ? [] : [[key, changed] as const];
  });
  return members.length === 0 ? undefined : objectOf(members);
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
