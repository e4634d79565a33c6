import {
  canonicalText,
  keysOf,
  objectOf,
  parseValue,
  type Value,
  type ValueObject,
  valuesEqual,
  valuesIdentical,
} from '@colonnade/value';
import { ENC_MARKER, hasEncMarker } from './enc.ts';

/**
 * The order of the keys in a secret. The plaintext inside `$enc` has sorted keys, so the order is kept beside it.
 * It is the nonce of its ciphertext, a blank, and for each key its position among the sorted keys, in base 36.
 *
 * In memory it is the member `$order` beside `$enc`, so it follows the value through versions, restores and copies.
 * Stores, exports and crypto-kms get the two apart.
 */
const ORDER_MEMBER = '$order';

export const KEY_ORDER = /^[A-Za-z0-9+/]{16} [0-9a-z,]+$/u;

/** A stored value without its order, and the order. Any other value is returned as it is. */
export function splitOrder(stored: Value): { value: Value; order: string | undefined } {
  if (!hasEncMarker(stored)) return { value: stored, order: undefined };
  const { [ORDER_MEMBER]: order, ...rest } = stored as ValueObject;
  if (typeof order !== 'string') return { value: stored, order: undefined };
  return { value: objectOf(Object.entries(rest)), order };
}

/** The opposite of splitOrder. A value that is not sealed takes no order. */
export function joinOrder(value: Value, order: unknown): Value {
  if (typeof order !== 'string' || !hasEncMarker(value)) return value;
  return objectOf([...Object.entries(value as ValueObject), [ORDER_MEMBER, order]]);
}

/** A newly sealed value, with the order of its plaintext unless that is sorted. */
export function keepOrder(sealed: Value, plain: Value): Value {
  if (valuesIdentical(plain, parseValue(canonicalText(plain)))) return sealed;
  const positions = positionsIn(plain).map((position) => position.toString(36));
  return joinOrder(sealed, `${nonceOf(sealed)} ${positions.join(',')}`);
}

/** A value that was sealed again, with the order that it had before. */
export function carryOrder(resealed: Value, before: Value): Value {
  const positions = positionsBeside(before);
  return joinOrder(resealed, positions && `${nonceOf(resealed)} ${positions}`);
}

/** An opened secret with its keys in their order. If the order is missing or does not fit, the keys stay sorted. */
export function restoreOrder(opened: Value, stored: Value): Value {
  const positions = positionsBeside(stored)?.split(',').values();
  if (positions === undefined) return opened;
  const arrange = (value: Value): Value => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map(arrange);
    const sorted = Object.keys(value).sort();
    const keys = sorted.flatMap(() => sorted[Number.parseInt(positions.next().value ?? '', 36)] ?? []);
    return objectOf(keys.map((key) => [key, arrange(value[key] as Value)]));
  };
  const arranged = arrange(opened);
  return positions.next().done && valuesEqual(arranged, opened) ? arranged : opened;
}

function positionsIn(value: Value): number[] {
  if (typeof value !== 'object' || value === null) return [];
  if (Array.isArray(value)) return value.flatMap(positionsIn);
  const keys = keysOf(value);
  const sorted = new Map(keys.toSorted().map((key, position) => [key, position]));
  return [
    ...keys.map((key) => sorted.get(key) ?? 0),
    ...keys.flatMap((key) => positionsIn(value[key] as Value)),
  ];
}

/** An earlier release replaces a value and leaves the old order in the store. The nonce shows that. */
function positionsBeside(stored: Value): string | undefined {
  const [nonce, positions] = splitOrder(stored).order?.split(' ') ?? [];
  return positions !== undefined && nonce === nonceOf(stored) ? positions : undefined;
}

function nonceOf(sealed: Value): Value | undefined {
  return ((sealed as ValueObject)[ENC_MARKER] as ValueObject | null)?.nonce_b64;
}
