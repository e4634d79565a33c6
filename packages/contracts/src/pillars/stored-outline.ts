import {
  isMapping,
  parseValue,
  stringifyOrdered,
  toOrderedObject,
  type Value,
  ValueError,
  type ValueObject,
} from '@colonnade/value';
import {
  checkOutline,
  getGeneratedPillarName,
  isGrainReference,
  listMarkerReferences,
  listMarkers,
  listSealedFields,
} from '@colonnade/value/outline';
import { ColonnadeError } from '../errors.ts';
import { LIMITS } from '../limits.ts';
import { ENC_MARKER, hasEncMarker } from './enc.ts';

/**
 * A pillar with an outline is stored as a secret: `{"$enc": …, "$outline": "…"}`. `$enc` maps the IDs of its secret
 * fields to their values, or holds null. `$outline` is a JSON string, because stores sort the keys of an encrypted
 * value. crypto-kms rejects a value with other keys next to `$enc`, so it can't be mistaken for a whole
 * secret.
 */
const OUTLINE_MEMBER = '$outline';

export type Outline = {
  value: Value;
  /** The pillar reaches minions only through references. */
  hidden: boolean;
  /** The pillar holds one minion's generated value, and is named `generated/ID`. */
  generated?: boolean;
};

export type StoredOutline = Outline & {
  /** All `!sealed` markers, including those of generated values. */
  sealed: readonly { id: string; marker: ValueObject }[];
  /** The names of the pillars that the markers depend on. */
  refersTo: ReadonlySet<string>;
  /** Whether the outline contains a `!remove`. */
  hasRemovals: boolean;
  /** The paths of the grains that it refers to, without `colonnade:grains`. */
  grains: readonly (readonly string[])[];
};

export function hasOutline(stored: Value): boolean {
  return isMapping(stored) && Object.hasOwn(stored, OUTLINE_MEMBER) && Object.hasOwn(stored, ENC_MARKER);
}

/** Whether a value has an outline that was written by a user rather than generated. The stores index these. */
export function hasUserOutline(stored: Value): boolean {
  return hasOutline(stored) && String((stored as ValueObject)[OUTLINE_MEMBER]).startsWith('{"hidden"');
}

/** Whether a pillar is encrypted as a whole, including its keys. */
export function isWholeSecret(pillar: { value: Value; isSecret: boolean }): boolean {
  return pillar.isSecret && !hasOutline(pillar.value);
}

/**
 * Builds the stored value for an outline.
 * @param sealed `{"$enc": …}`; any other keys are dropped
 */
export function joinOutline(sealed: Value, { value, hidden, generated }: Outline): Value {
  const head = `${generated ? '"generated":true,' : ''}"hidden":${hidden}`;
  return toOrderedObject([
    [ENC_MARKER, (sealed as ValueObject)[ENC_MARKER] ?? null],
    [OUTLINE_MEMBER, `{${head},"value":${stringifyOrdered(value)}}`],
  ]);
}

/** Copies the outline, if any, to a value that was encrypted again. */
export function copyOutline(resealed: Value, before: Value): Value {
  if (!hasOutline(before)) return resealed;
  return toOrderedObject([
    ...Object.entries(resealed as ValueObject),
    [OUTLINE_MEMBER, (before as ValueObject)[OUTLINE_MEMBER] ?? null],
  ]);
}

/** Returns the part of a stored value that crypto-kms accepts: `$enc`, without the outline or key order. */
export function getSealedPart(stored: Value): Value {
  if (!hasEncMarker(stored)) return stored;
  const members = Object.entries(stored as ValueObject);
  return toOrderedObject(members.filter(([key]) => key !== OUTLINE_MEMBER && key !== '$order'));
}

/** Stored values are immutable, so each is parsed only once. */
const outlineCache = new WeakMap<object, StoredOutline>();

/**
 * Returns the outline of a stored value, or undefined for a plain value or a whole secret.
 * @throws ColonnadeError `value_invalid` if the outline is damaged or has a marker from a later release
 */
export function readOutline(stored: Value): StoredOutline | undefined {
  if (!hasOutline(stored)) return undefined;
  const object = stored as ValueObject;
  const outline = outlineCache.get(object) ?? parseOutline(String(object[OUTLINE_MEMBER]));
  outlineCache.set(object, outline);
  return outline;
}

function parseOutline(text: string): StoredOutline {
  try {
    const { value, hidden, generated } = (parseValue(text) ?? {}) as ValueObject;
    if (value === undefined || typeof hidden !== 'boolean')
      throw new ValueError('syntax', 'a field is missing');
    checkOutline(value, LIMITS.valueDepth);
    const markers = listMarkers(value);
    const names = markers.flatMap(({ tag, marker }) =>
      tag === '!generate'
        ? (getGeneratedPillarName(marker) ?? [])
        : listMarkerReferences(marker).map(({ name }) => name),
    );
    return {
      value,
      hidden,
      generated: generated === true,
      sealed: listSealedFields(value),
      refersTo: new Set(names),
      grains: markers
        .flatMap(({ marker }) => listMarkerReferences(marker).filter(isGrainReference))
        .map(({ keys }) => keys.slice(1)),
      hasRemovals: markers.some(({ tag }) => tag === '!remove'),
    };
  } catch (cause) {
    if (!(cause instanceof ValueError)) throw cause;
    throw new ColonnadeError('value_invalid', `a stored outline cannot be read: ${cause.message}`, { cause });
  }
}
