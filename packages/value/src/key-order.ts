import { createEmptyObject, type Value, type ValueObject } from './value.ts';

/**
 * Preserves the order of an object's keys. JavaScript keeps insertion order, except that it moves integer keys such as
 * `22` to the front. Only affected objects carry an explicit key list, so the others cost no more than a check of their
 * first key.
 */

const ZERO = 0x30;
const NINE = 0x39;
/** The number of digits in the largest array index, 4294967294. */
const INDEX_DIGITS = 10;

/** Whether JavaScript treats a key as an array index, and so lists it first, in numeric order. */
export function isIndexKey(key: string): boolean {
  const { length } = key;
  const first = key.charCodeAt(0);
  if (!(first >= ZERO && first <= NINE) || length > INDEX_DIGITS) return false;
  if (first === ZERO) return length === 1;
  for (let i = 1; i < length; i++) {
    const char = key.charCodeAt(i);
    if (char < ZERO || char > NINE) return false;
  }
  return length < INDEX_DIGITS || Number(key) < 2 ** 32 - 1;
}

/**
 * Whether JavaScript would list an index key ahead of the previous key, assuming that no earlier key has been moved.
 */
export function wouldBeReordered(indexKey: string, previousKey: string | undefined): boolean {
  return previousKey !== undefined && (!isIndexKey(previousKey) || Number(indexKey) < Number(previousKey));
}

const Identity = function identity(object: object) {
  return object;
} as unknown as new (
  object: object,
) => object;

/**
 * Stores the key list in a private field of the object itself, where listing, copying and comparing can't see it. Code
 * that drops the list reorders keys but breaks nothing else. A WeakMap would work too, but is slow to garbage-collect.
 */
class KeyOrder extends Identity {
  #keys: readonly string[];

  constructor(object: object, keys: readonly string[]) {
    super(object);
    this.#keys = keys;
  }

  static getKeys(object: object): readonly string[] | undefined {
    return #keys in object ? object.#keys : undefined;
  }
}

/** Records the key order of a new object whose keys JavaScript would reorder. */
export function recordKeyOrder(object: object, keys: readonly string[]): void {
  new KeyOrder(object, keys);
}

/** Restores the original order of `keys`, as returned by `Object.keys(object)`. */
export function restoreKeyOrder(object: object, keys: string[]): readonly string[] {
  if (keys.length < 2 || !isIndexKey(keys[0] as string)) return keys;
  const recordedKeys = KeyOrder.getKeys(object);
  if (recordedKeys === undefined) return keys;
  if (recordedKeys.length === keys.length && recordedKeys.every((key) => Object.hasOwn(object, key)))
    return recordedKeys;
  // The object has changed since its order was recorded, so list the remaining keys in order and then the new ones.
  const remainingKeys = new Set(recordedKeys.filter((key) => Object.hasOwn(object, key)));
  return [...remainingKeys, ...keys.filter((key) => !remainingKeys.has(key))];
}

/** Like `Object.keys`, but in the original order. */
export function orderedKeys(object: object): readonly string[] {
  return restoreKeyOrder(object, Object.keys(object));
}

/** Like `Object.entries`, but in the original order. */
export function orderedEntries(object: ValueObject): [key: string, value: Value][] {
  return orderedKeys(object).map((key) => [key, object[key] as Value]);
}

/**
 * Builds an object that keeps the order of these entries. A repeated key keeps its first position and its last value.
 */
export function toOrderedObject(entries: Iterable<readonly [key: string, value: Value]>): ValueObject {
  const object = createEmptyObject();
  let previousKey: string | undefined;
  let keys: string[] | undefined;
  for (const [key, value] of entries) {
    if (object[key] === undefined) {
      if (keys !== undefined) keys.push(key);
      else if (isIndexKey(key) && wouldBeReordered(key, previousKey)) keys = [...Object.keys(object), key];
      previousKey = key;
    }
    object[key] = value;
  }
  if (keys !== undefined) recordKeyOrder(object, keys);
  return object;
}

/**
 * Whether two values are equal and have the same key order at every depth, which is when their ordered texts match.
 * Order matters to a template that loops over a mapping, but `valuesEqual` ignores it.
 */
export function valuesEqualWithKeyOrder(a: Value, b: Value): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return Object.is(a, b);
  if (a === b) return true;
  if (Array.isArray(a)) {
    if (!Array.isArray(b) || a.length !== b.length) return false;
    return a.every((item, index) => valuesEqualWithKeyOrder(item, b[index] as Value));
  }
  if (Array.isArray(b)) return false;
  const left = orderedKeys(a);
  const right = orderedKeys(b);
  if (left.length !== right.length) return false;
  return left.every(
    (key, i) => key === right[i] && valuesEqualWithKeyOrder(a[key] as Value, b[key] as Value),
  );
}
