import { ValueError } from './errors.ts';

/**
 * A JSON value with its kinds kept apart: `bigint` is a JSON integer (signed 64 bits), `number` is a JSON
 * float (finite, so `1` is the text `1.0`). Objects made by this package have no prototype, which makes
 * `__proto__` an ordinary key.
 */
export type Value = null | boolean | bigint | number | string | Value[] | ValueObject;

/** An object of {@link Value}s. */
export type ValueObject = { [key: string]: Value };

/** What a reader or a check allows. */
export interface Limits {
  /** Nested arrays and objects; 64 unless said, never above {@link DEPTH_CEILING}. A scalar has depth 0, `[]` has 1. */
  readonly maxDepth?: number;
  /** Bytes of the text in UTF-8; no limit unless said. A check of a value in memory does not look at it. */
  readonly maxBytes?: number;
}

const DEFAULT_DEPTH = 64;

/**
 * The depth no limit goes beyond, and the one `canonicalText` stops at. It is far above the default so that a value
 * at its own limit still fits into the envelope that carries it, and far below what the stack can bear.
 */
export const DEPTH_CEILING = 512;

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

/** Whether an integer fits signed 64 bits. */
export function fitsInt64(integer: bigint): boolean {
  return integer >= INT64_MIN && integer <= INT64_MAX;
}

/** The depth that applies: the caller's, or the default, never above the ceiling. */
export function depthLimit(limits: Limits | undefined): number {
  return Math.min(limits?.maxDepth ?? DEFAULT_DEPTH, DEPTH_CEILING);
}

/**
 * An object without a prototype. Not `Object.create(null)`: V8 makes that one a hash table from the start, which is
 * larger, and about ten times slower to list the keys of.
 */
export function emptyObject(): ValueObject {
  return Object.setPrototypeOf({}, null) as ValueObject;
}

/** Returns the text if it is well formed; throws `lone_surrogate` otherwise. */
export function checkText(text: string): string {
  if (!text.isWellFormed()) throw new ValueError('lone_surrogate', 'a text with a lone surrogate');
  return text;
}

/** Returns the integer if it fits signed 64 bits; throws `number_range` otherwise. */
export function checkInteger(integer: bigint): bigint {
  if (!fitsInt64(integer)) throw new ValueError('number_range', 'an integer past signed 64 bits');
  return integer;
}

/** Returns the float if it is finite; throws `number_range` otherwise. */
export function checkFloat(float: number): number {
  if (!Number.isFinite(float)) throw new ValueError('number_range', 'a number that is not finite');
  return float;
}

/**
 * Returns an object's keys if it is a plain one: no class instance, no symbol keys. Throws `not_a_value` otherwise.
 */
export function checkKeys(object: object): string[] {
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype !== null && prototype !== Object.prototype) {
    throw new ValueError('not_a_value', 'an object that is an instance of a class');
  }
  if (Object.getOwnPropertySymbols(object).length > 0) {
    throw new ValueError('not_a_value', 'an object with a symbol for a key');
  }
  return Object.keys(object as ValueObject);
}

/** The error for what is no value at all. Names its type, never its content. */
export function notAValue(x: unknown): ValueError {
  return new ValueError('not_a_value', `${typeof x} is not a value`);
}

/** Throws `too_deep` if a container at this depth is one too many. A cycle ends here as well. */
export function checkDepth(depth: number, maxDepth: number): void {
  if (depth > maxDepth) throw new ValueError('too_deep', `nested deeper than ${maxDepth}`);
}

/** Throws `ValueError` if something is not a value that can be written, sent and read back the same. */
export function checkValue(x: unknown, limits?: Limits): asserts x is Value {
  check(x, 0, depthLimit(limits));
}

/** Whether {@link checkValue} accepts it. */
export function isValue(x: unknown, limits?: Limits): x is Value {
  try {
    checkValue(x, limits);
    return true;
  } catch (error) {
    if (error instanceof ValueError) return false;
    throw error;
  }
}

function check(x: unknown, depth: number, maxDepth: number): void {
  switch (typeof x) {
    case 'string':
      checkText(x);
      return;
    case 'bigint':
      checkInteger(x);
      return;
    case 'number':
      checkFloat(x);
      return;
    case 'boolean':
      return;
    case 'object':
      if (x !== null) checkContainer(x, depth + 1, maxDepth);
      return;
    default:
      throw notAValue(x);
  }
}

function checkContainer(container: object, depth: number, maxDepth: number): void {
  checkDepth(depth, maxDepth);
  if (Array.isArray(container)) {
    // Not forEach, which steps over holes: a hole reads as undefined and is refused.
    for (const item of container) check(item, depth, maxDepth);
    return;
  }
  for (const key of checkKeys(container)) {
    checkText(key);
    check((container as Record<string, unknown>)[key], depth, maxDepth);
  }
}

/**
 * Whether two values are the same: same kinds, same texts, keys in any order. `1n` and `1` differ, and so do `0`
 * and `-0`, so that two values are equal exactly when their canonical texts are.
 */
export function valuesEqual(a: Value, b: Value): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return Object.is(a, b);
  if (a === b) return true;
  if (Array.isArray(a)) {
    if (!Array.isArray(b) || a.length !== b.length) return false;
    return a.every((item, index) => valuesEqual(item, b[index] as Value));
  }
  if (Array.isArray(b)) return false;
  const keys = Object.keys(a);
  if (keys.length !== Object.keys(b).length) return false;
  return keys.every((key) => Object.hasOwn(b, key) && valuesEqual(a[key] as Value, b[key] as Value));
}

export function isMapping(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
