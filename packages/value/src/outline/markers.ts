import { orderedEntries, toOrderedObject } from '../key-order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';

/**
 * An outline is a value in which markers stand for secrets, references and generated values. A marker is a mapping
 * whose only key is its tag. An ordinary key that begins with `!` is escaped with a second `!`, and the numeric key 80
 * is written as `!int 80`.
 */

export const REFERENCE_TAGS = ['!ref', '!text', '!secret-ref', '!secret-text'] as const;
export type ReferenceTag = (typeof REFERENCE_TAGS)[number];

/** Scalars that JSON lacks: bytes (as base64) and integers from 2^63 to 2^64-1 (as digits). */
const SCALAR_TAGS = ['!binary', '!int'] as const;

export const MARKER_TAGS = [
  '!secret',
  '!sealed',
  '!generate',
  '!remove',
  ...REFERENCE_TAGS,
  ...SCALAR_TAGS,
] as const;
export type MarkerTag = (typeof MARKER_TAGS)[number];

/** The ID format for secret fields and recipes. */
export const FIELD_ID_PATTERN = /^[0-9a-f]{12}$/u;

const NUMBER_KEY_PREFIX = '!int ';
const KNOWN_TAGS: ReadonlySet<string> = new Set(MARKER_TAGS);

/** Returns a marker's tag, or undefined for any other value. */
export function getMarkerTag(value: Value | undefined): MarkerTag | undefined {
  if (!isMapping(value)) return undefined;
  // In a validated outline, a tag is its mapping's only key. Probe for each tag, because reading the first key would
  // list all keys of a large mapping.
  for (const tag of MARKER_TAGS) if (Object.hasOwn(value, tag)) return tag;
  return undefined;
}

export function isMarkerTag(key: string): key is MarkerTag {
  return KNOWN_TAGS.has(key);
}

export function isMarker(value: Value | undefined): value is ValueObject {
  return getMarkerTag(value) !== undefined;
}

export function isReferenceTag(tag: MarkerTag | undefined): tag is ReferenceTag {
  return REFERENCE_TAGS.some((candidate) => candidate === tag);
}

export function isScalarTag(tag: MarkerTag | undefined): boolean {
  return tag === '!binary' || tag === '!int';
}

export function createMarker(tag: MarkerTag, content: Value): ValueObject {
  return toOrderedObject([[tag, content]]);
}

export function getMarkerContent(marker: ValueObject): Value {
  return marker[getMarkerTag(marker) ?? ''] ?? null;
}

/** Encodes a string or number as an outline key. */
export function encodeOutlineKey(key: string | bigint): string {
  if (typeof key === 'bigint') return `${NUMBER_KEY_PREFIX}${key}`;
  return key.startsWith('!') ? `!${key}` : key;
}

/** Decodes an outline key to a string or number. Returns undefined for a tag or an invalid key. */
export function decodeOutlineKey(key: string): string | bigint | undefined {
  if (!key.startsWith('!')) return key;
  if (key.startsWith('!!')) return key.slice(1);
  return key.startsWith(NUMBER_KEY_PREFIX)
    ? parseSaltInteger(key.slice(NUMBER_KEY_PREFIX.length))
    : undefined;
}

/** Parses an integer in the range that Salt can deliver. A plus sign or leading zeros are not allowed. */
export function parseSaltInteger(digits: string): bigint | undefined {
  if (!/^(?:0|-?[1-9][0-9]{0,19})$/u.test(digits)) return undefined;
  const integer = BigInt(digits);
  return integer >= -(2n ** 63n) && integer < 2n ** 64n ? integer : undefined;
}

/** Converts a plain value to an outline. Returns the same object unless a key begins with `!`. */
export function valueToOutline(plain: Value): Value {
  if (typeof plain !== 'object' || plain === null) return plain;
  if (Array.isArray(plain)) {
    const items = plain.map(valueToOutline);
    return items.every((item, i) => item === plain[i]) ? plain : items;
  }
  const members = orderedEntries(plain).map(
    ([key, value]) => [encodeOutlineKey(key), valueToOutline(value)] as const,
  );
  return members.every(([key, value]) => !key.startsWith('!') && plain[key] === value)
    ? plain
    : toOrderedObject(members);
}

/** Converts an outline to a plain value. Returns undefined if it has a marker or a numeric key. */
export function outlineToValue(outline: Value): Value | undefined {
  if (typeof outline !== 'object' || outline === null) return outline;
  if (Array.isArray(outline)) {
    const items = outline.map(outlineToValue);
    return items.includes(undefined) ? undefined : (items as Value[]);
  }
  const members: [string, Value][] = [];
  for (const [encodedKey, member] of orderedEntries(outline)) {
    const key = decodeOutlineKey(encodedKey);
    const value = typeof key === 'string' ? outlineToValue(member) : undefined;
    if (value === undefined) return undefined;
    members.push([key as string, value]);
  }
  return toOrderedObject(members);
}
