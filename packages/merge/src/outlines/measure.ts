import type { Value } from '@colonnade/value';
import { getMarkerContent, getMarkerTag, isScalarTag } from '@colonnade/value/outline';

/** The facts that the resolver needs about part of an outline before copying it. */
export type OutlineMeasure = {
  /** The approximate length of the JSON. */
  bytes: number;
  depth: number;
  /** True if there are no markers to resolve. */
  isLiteral: boolean;
  /** True if there is a doubled `!`, a numeric key, bytes or a large integer. */
  isTagged: boolean;
};

const SCALAR: OutlineMeasure = { bytes: 8, depth: 0, isLiteral: true, isTagged: false };
const UNRESOLVED: OutlineMeasure = { ...SCALAR, isLiteral: false };

/** Stored values are immutable, so each list and mapping is measured only once. */
const measureCache = new WeakMap<object, OutlineMeasure>();

export function measureOutline(value: Value): OutlineMeasure {
  if (typeof value === 'string')
    return { bytes: Buffer.byteLength(value) + 2, depth: 0, isLiteral: true, isTagged: false };
  if (typeof value !== 'object' || value === null) return SCALAR;
  const tag = getMarkerTag(value);
  if (tag !== undefined && !Array.isArray(value))
    return isScalarTag(tag) ? { ...measureOutline(getMarkerContent(value)), isTagged: true } : UNRESOLVED;
  let result = measureCache.get(value);
  if (result === undefined) {
    result = measureContainer(
      Array.isArray(value) ? [] : Object.keys(value),
      Object.values(value).map(measureOutline),
    );
    measureCache.set(value, result);
  }
  return result;
}

/** Measures a list or mapping from its keys and the measures of its members. */
export function measureContainer(
  keys: readonly string[],
  members: readonly OutlineMeasure[],
): OutlineMeasure {
  const total = { bytes: 2, depth: 1, isLiteral: true, isTagged: false };
  for (const key of keys) {
    total.bytes += key.length + 3;
    total.isTagged ||= key.startsWith('!');
  }
  for (const { bytes, depth, isLiteral, isTagged } of members) {
    total.bytes += bytes + 1;
    total.depth = Math.max(total.depth, depth + 1);
    total.isLiteral &&= isLiteral;
    total.isTagged ||= isTagged;
  }
  return total;
}
