import {
  orderedKeys,
  parseValue,
  stringifyCanonical,
  toOrderedObject,
  type Value,
  type ValueObject,
  valuesEqual,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import { ENC_MARKER, hasEncMarker } from './enc.ts';

/**
 * Preserves the order of the keys in a secret. The plaintext inside `$enc` has sorted keys, so the order is stored
 * separately: the ciphertext's nonce, a space, and each key's position among the sorted keys in base 36.
 * In memory, it is the `$order` member next to `$enc`, so it follows the value through versions, restores and copies.
 * Stores, exports and crypto-kms receive the two separately.
 */
const ORDER_MEMBER = '$order';

export const KEY_ORDER_PATTERN = /^[A-Za-z0-9+/]{16} [0-9a-z,]+$/u;

/** Separates a stored value from its key order. A value without one is returned unchanged. */
export function splitKeyOrder(stored: Value): { value: Value; order: string | undefined } {
  if (!hasEncMarker(stored)) return { value: stored, order: undefined };
  const { [ORDER_MEMBER]: order, ...rest } = stored as ValueObject;
  if (typeof order !== 'string') return { value: stored, order: undefined };
  return { value: toOrderedObject(Object.entries(rest)), order };
}

/** The inverse of `splitKeyOrder`. An unencrypted value is returned unchanged. */
export function joinKeyOrder(value: Value, order: unknown): Value {
  if (typeof order !== 'string' || !hasEncMarker(value)) return value;
  return toOrderedObject([...Object.entries(value as ValueObject), [ORDER_MEMBER, order]]);
}

/** Attaches the plaintext's key order to a newly encrypted value, unless the keys are already sorted. */
export function attachKeyOrder(sealed: Value, plain: Value): Value {
  if (valuesEqualWithKeyOrder(plain, parseValue(stringifyCanonical(plain)))) return sealed;
  const positions = listKeyPositions(plain).map((position) => position.toString(36));
  return joinKeyOrder(sealed, `${getNonce(sealed)} ${positions.join(',')}`);
}

/** Copies the key order to a value that was encrypted again. */
export function copyKeyOrder(resealed: Value, before: Value): Value {
  const positions = getStoredPositions(before);
  return joinKeyOrder(resealed, positions && `${getNonce(resealed)} ${positions}`);
}

/** Restores the key order of a decrypted secret. If the order is missing or invalid, the keys stay sorted. */
export function restoreKeyOrder(decrypted: Value, stored: Value): Value {
  const positions = getStoredPositions(stored)?.split(',').values();
  if (positions === undefined) return decrypted;
  const arrange = (value: Value): Value => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map(arrange);
    const sorted = Object.keys(value).sort();
    const keys = sorted.flatMap(() => sorted[Number.parseInt(positions.next().value ?? '', 36)] ?? []);
    return toOrderedObject(keys.map((key) => [key, arrange(value[key] as Value)]));
  };
  const arranged = arrange(decrypted);
  return positions.next().done && valuesEqual(arranged, decrypted) ? arranged : decrypted;
}

function listKeyPositions(value: Value): number[] {
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value)) return value.flatMap(listKeyPositions);
  const keys = orderedKeys(value);
  const sorted = new Map(keys.toSorted().map((key, position) => [key, position]));
  return [
    ...keys.map((key) => sorted.get(key) ?? 0),
    ...keys.flatMap((key) => listKeyPositions(value[key] as Value)),
  ];
}

/**
 * Returns the stored key positions, unless they are stale. An order that belongs to a replaced value
 * has another nonce.
 */
function getStoredPositions(stored: Value): string | undefined {
  const [nonce, positions] = splitKeyOrder(stored).order?.split(' ') ?? [];
  return positions !== undefined && nonce === getNonce(stored) ? positions : undefined;
}

function getNonce(sealed: Value): Value | undefined {
  return ((sealed as ValueObject)[ENC_MARKER] as ValueObject | null)?.nonce_b64;
}
