import { ValueError } from './errors.ts';

/**
 * A JSON value that keeps integers and floats apart: `bigint` is a JSON integer (signed 64 bits), and `number` is a
 * finite JSON float, so `1` is written as `1.0`. Objects created by this package have no prototype, which makes
 * `__proto__` an ordinary key.
 */
export type Value = null | boolean | bigint | number | string | Value[] | ValueObject;

export type ValueObject = { [key: string]: Value };

export interface ValueLimits {
  /**
   * The maximum nesting of arrays and objects. Defaults to 64 and is capped at {@link DEPTH_CEILING}. A scalar has
   * depth 0, and `[]` has depth 1.
   */
  readonly maxDepth?: number;
  /**
   * The maximum size of the text in UTF-8 bytes. Unlimited by default, and ignored when checking an in-memory value.
   */
  readonly maxBytes?: number;
}

const DEFAULT_DEPTH = 64;

/**
 * The cap on every depth limit, and the limit for `stringifyCanonical`. It is far above the default, so that a value at
 * its own limit still fits inside a message envelope, and far below the depth that would overflow the stack.
 */
export const DEPTH_CEILING = 512;

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

export function fitsInt64(integer: bigint): boolean {
  return integer >= INT64_MIN && integer <= INT64_MAX;
}

export function getDepthLimit(limits: ValueLimits | undefined): number {
  return Math.min(limits?.maxDepth ?? DEFAULT_DEPTH, DEPTH_CEILING);
}

/**
 * Creates an object without a prototype. `Object.create(null)` is avoided because V8 makes it a hash table from the
 * start, which is larger and about ten times slower to enumerate.
 */
export function createEmptyObject(): ValueObject {
  return Object.setPrototypeOf({}, null) as ValueObject;
}

/** Returns the text if it is well formed; throws `lone_surrogate` otherwise. */
export function requireWellFormedText(text: string): string {
  if (!text.isWellFormed()) throw new ValueError('lone_surrogate', 'a string with a lone surrogate');
  return text;
}

/** Returns the integer if it fits signed 64 bits; throws `number_range` otherwise. */
export function requireInt64(integer: bigint): bigint {
  if (!fitsInt64(integer)) throw new ValueError('number_range', 'an integer outside the signed 64-bit range');
  return integer;
}

/** Returns the float if it is finite; throws `number_range` otherwise. */
export function requireFiniteFloat(float: number): number {
  if (!Number.isFinite(float)) throw new ValueError('number_range', 'a number that is not finite');
  return float;
}

/** Returns the keys of a plain object. Throws `not_a_value` for a class instance or an object with symbol keys. */
export function requirePlainObjectKeys(object: object): string[] {
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype !== null && prototype !== Object.prototype) {
    throw new ValueError('not_a_value', 'an object that is an instance of a class');
  }
  if (Object.getOwnPropertySymbols(object).length > 0) {
    throw new ValueError('not_a_value', 'an object with a symbol for a key');
  }
  return Object.keys(object as ValueObject);
}

/** Builds the error for an unsupported JavaScript type. It names the type, never the content. */
export function createNotAValueError(input: unknown): ValueError {
  return new ValueError('not_a_value', `${typeof input} is not a value`);
}

/** Throws `too_deep` if a container at this depth exceeds the limit. This also catches cycles. */
export function checkDepth(depth: number, maxDepth: number): void {
  if (depth > maxDepth) throw new ValueError('too_deep', `nested deeper than ${maxDepth}`);
}

/** Throws `ValueError` unless `input` is a value that can be serialized and read back unchanged. */
export function checkValue(input: unknown, limits?: ValueLimits): asserts input is Value {
  check(input, 0, getDepthLimit(limits));
}

/** Whether {@link checkValue} accepts `input`. */
export function isValue(input: unknown, limits?: ValueLimits): input is Value {
  try {
    checkValue(input, limits);
    return true;
  } catch (error) {
    if (error instanceof ValueError) return false;
    throw error;
  }
}

function check(input: unknown, depth: number, maxDepth: number): void {
  switch (typeof input) {
    case 'string':
      requireWellFormedText(input);
      return;
    case 'bigint':
      requireInt64(input);
      return;
    case 'number':
      requireFiniteFloat(input);
      return;
    case 'boolean':
      return;
    case 'object':
      if (input !== null) checkContainer(input, depth + 1, maxDepth);
      return;
    default:
      throw createNotAValueError(input);
  }
}

function checkContainer(container: object, depth: number, maxDepth: number): void {
  checkDepth(depth, maxDepth);
  if (Array.isArray(container)) {
    // forEach would skip holes. Here a hole reads as undefined and is rejected.
    for (const item of container) check(item, depth, maxDepth);
    return;
  }
  for (const key of requirePlainObjectKeys(container)) {
    requireWellFormedText(key);
    check((container as Record<string, unknown>)[key], depth, maxDepth);
  }
}

/**
 * Whether two values have the same types and contents, ignoring key order. `1n` and `1` differ, as do `0` and `-0`, so
 * two values are equal exactly when their canonical texts are.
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
