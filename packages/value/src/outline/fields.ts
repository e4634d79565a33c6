import { ValueError } from '../errors.ts';
import { orderedEntries, toOrderedObject } from '../key-order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import {
  createMarker,
  decodeOutlineKey,
  getMarkerContent,
  getMarkerTag,
  isMarker,
  isReferenceTag,
  isScalarTag,
  type MarkerTag,
} from './markers.ts';
import {
  describeFieldPath,
  findMemberKeyOrIndex,
  type PathStep,
  type PillarReference,
  parseReference,
  parseTextTemplate,
} from './paths.ts';

/** A marker and its path in an outline. */
export type FoundMarker = { path: readonly PathStep[]; tag: MarkerTag; marker: ValueObject };

/** Lists an outline's markers in order, excluding those nested inside other markers. */
export function listMarkers(outline: Value): FoundMarker[] {
  const markers: FoundMarker[] = [];
  mapMarkers(outline, (entry) => {
    markers.push(entry);
    return entry.marker;
  });
  return markers;
}

/** Replaces each marker in an outline. Unchanged subtrees keep their identity. */
export function mapMarkers(outline: Value, replace: (entry: FoundMarker) => Value): Value {
  const path: PathStep[] = [];
  const visit = (step: PathStep, value: Value): Value => {
    path.push(step);
    const mapped = map(value);
    path.pop();
    return mapped;
  };
  const map = (value: Value): Value => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) {
      const items = value.map((item, i) => visit(i, item));
      return items.every((item, i) => item === value[i]) ? value : items;
    }
    const tag = getMarkerTag(value);
    if (tag !== undefined) return replace({ path: [...path], tag, marker: value });
    const members = orderedEntries(value).map(([key, member]) => [key, visit(key, member)] as const);
    return members.every(([key, member]) => value[key] === member) ? value : toOrderedObject(members);
  };
  return map(outline);
}

/**
 * Returns the targets of a reference marker, or an empty list for any other marker.
 * @throws ValueError
 */
export function listMarkerReferences(marker: ValueObject): PillarReference[] {
  const tag = getMarkerTag(marker);
  if (!isReferenceTag(tag)) return [];
  const content = getMarkerContent(marker) as string;
  if (tag === '!ref' || tag === '!secret-ref') return [parseReference(content)];
  return parseTextTemplate(content).filter((piece) => typeof piece !== 'string');
}

/** Returns the field at a parsed path, or undefined if there is none. Paths can't reach inside a marker. */
export function findField(
  outline: Value,
  keys: readonly string[],
): { path: PathStep[]; value: Value } | undefined {
  const path: PathStep[] = [];
  let value = outline;
  for (const key of keys) {
    const step = findMemberKeyOrIndex(value, key);
    if (step === undefined) return undefined;
    path.push(step);
    value = getMember(value, step);
  }
  return { path, value };
}

/** Returns the member at a step that `findMemberKeyOrIndex` returned. */
export function getMember(container: Value, step: PathStep): Value {
  return (container as Record<PathStep, Value>)[step] as Value;
}

/**
 * Returns a copy of the outline with one field set, creating any missing mappings along the path. Setting the position
 * just after a list's last item appends to the list.
 * @throws ValueError if the path runs through a scalar or a marker, or to any later position in a list
 */
export function setField(outline: Value, keys: readonly string[], field: Value): Value {
  const set = (container: Value, depth: number): Value => {
    const key = keys[depth];
    if (key === undefined) return field;
    const step = findMemberKeyOrIndex(container, key);
    const member = step === undefined ? toOrderedObject([]) : getMember(container, step);
    if (Array.isArray(container) && typeof step === 'number')
      return container.with(step, set(member, depth + 1));
    if (Array.isArray(container) && decodeOutlineKey(key) === BigInt(container.length))
      return [...container, set(member, depth + 1)];
    if (isMapping(container) && !isMarker(container))
      return toOrderedObject([...orderedEntries(container), [String(step ?? key), set(member, depth + 1)]]);
    const description = Array.isArray(container)
      ? `a list with no position ${describeFieldPath([key])}; positions count from 0, and ${container.length} appends an item`
      : `${isMarker(container) ? `a ${getMarkerTag(container)}` : 'not a mapping'}, so it has no fields`;
    throw new ValueError('syntax', `${describeFieldPath(keys.slice(0, depth))} is ${description}`);
  };
  return set(outline, 0);
}

/** Turns each plain scalar into a new secret field. Nulls and other markers are left alone. */
export function markScalarsSecret(outline: Value): Value {
  if (outline === null) return null;
  if (typeof outline !== 'object' || isScalarTag(getMarkerTag(outline)))
    return createMarker('!secret', outline);
  if (Array.isArray(outline)) return outline.map(markScalarsSecret);
  if (isMarker(outline)) return outline;
  return toOrderedObject(orderedEntries(outline).map(([key, value]) => [key, markScalarsSecret(value)]));
}

/**
 * Whether a path from the YAML reader points at or inside a `!secret`.
 * @param isAllSecret unmarked values will be encrypted too, unlike recipes and references
 */
export function isInSecret(outline: Value, path: readonly PathStep[] = [], isAllSecret = false): boolean {
  const tag = getMarkerTag(outline);
  if (tag !== undefined) return tag === '!secret' || (isAllSecret && isScalarTag(tag));
  const [step, ...rest] = path;
  if (step === undefined || typeof outline !== 'object' || outline === null) return isAllSecret;
  return isInSecret(getMember(outline, step) ?? null, rest, isAllSecret);
}

/** Whether an outline has a secret field, a generated value, or a reference that may name a secret. */
export function canYieldSecret(outline: Value): boolean {
  return listMarkers(outline).some(({ tag }) => /^!(?:sealed|generate|secret)/u.test(tag));
}
