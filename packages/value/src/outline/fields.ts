import { ValueError } from '../errors.ts';
import { entriesOf, objectOf } from '../order.ts';
import { isMapping, type Value, type ValueObject } from '../value.ts';
import {
  contentOf,
  isMarker,
  isReferenceTag,
  isScalarTag,
  markerOf,
  readKey,
  type Tag,
  tagOf,
} from './markers.ts';
import { findStep, parseReference, parseText, type Reference, type Step, showPath } from './paths.ts';

/** A marker and its path in an outline. */
export type FoundMarker = { path: readonly Step[]; tag: Tag; marker: ValueObject };

/** Lists an outline's markers in order, excluding those nested inside other markers. */
export function markersIn(outline: Value): FoundMarker[] {
  const markers: FoundMarker[] = [];
  mapMarkers(outline, (entry) => {
    markers.push(entry);
    return entry.marker;
  });
  return markers;
}

/** Replaces each marker in an outline. Unchanged subtrees keep their identity. */
export function mapMarkers(outline: Value, replace: (entry: FoundMarker) => Value): Value {
  const path: Step[] = [];
  const visit = (step: Step, value: Value): Value => {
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
    const tag = tagOf(value);
    if (tag !== undefined) return replace({ path: [...path], tag, marker: value });
    const members = entriesOf(value).map(([key, member]) => [key, visit(key, member)] as const);
    return members.every(([key, member]) => value[key] === member) ? value : objectOf(members);
  };
  return map(outline);
}

/**
 * Returns the targets of a reference marker, or an empty list for any other marker.
 * @throws ValueError
 */
export function referencesOf(marker: ValueObject): Reference[] {
  const tag = tagOf(marker);
  if (!isReferenceTag(tag)) return [];
  const content = contentOf(marker) as string;
  if (tag === '!ref' || tag === '!secret-ref') return [parseReference(content)];
  return parseText(content).filter((piece) => typeof piece !== 'string');
}

/** Returns the field at a parsed path, or undefined if there is none. Paths can't reach inside a marker. */
export function findField(
  outline: Value,
  keys: readonly string[],
): { path: Step[]; value: Value } | undefined {
  const path: Step[] = [];
  let value = outline;
  for (const key of keys) {
    const step = findStep(value, key);
    if (step === undefined) return undefined;
    path.push(step);
    value = memberOf(value, step);
  }
  return { path, value };
}

/** Returns the member at a step that `findStep` returned. */
export function memberOf(container: Value, step: Step): Value {
  return (container as Record<Step, Value>)[step] as Value;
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
    const step = findStep(container, key);
    const member = step === undefined ? objectOf([]) : memberOf(container, step);
    if (Array.isArray(container) && typeof step === 'number')
      return container.with(step, set(member, depth + 1));
    if (Array.isArray(container) && readKey(key) === BigInt(container.length))
      return [...container, set(member, depth + 1)];
    if (isMapping(container) && !isMarker(container))
      return objectOf([...entriesOf(container), [String(step ?? key), set(member, depth + 1)]]);
    const description = Array.isArray(container)
      ? `a list with no position ${showPath([key])}; positions count from 0, and ${container.length} appends an item`
      : `${isMarker(container) ? `a ${tagOf(container)}` : 'not a mapping'}, so it has no fields`;
    throw new ValueError('syntax', `${showPath(keys.slice(0, depth))} is ${description}`);
  };
  return set(outline, 0);
}

/** Turns each plain scalar into a new secret field. Nulls and other markers are left alone. */
export function sealScalars(outline: Value): Value {
  if (outline === null) return null;
  if (typeof outline !== 'object' || isScalarTag(tagOf(outline))) return markerOf('!secret', outline);
  if (Array.isArray(outline)) return outline.map(sealScalars);
  if (isMarker(outline)) return outline;
  return objectOf(entriesOf(outline).map(([key, value]) => [key, sealScalars(value)]));
}

/** Whether a path from the YAML reader points at or inside a `!secret`. */
export function isInSecret(outline: Value, path: readonly Step[] = []): boolean {
  if (isMarker(outline)) return tagOf(outline) === '!secret';
  const [step, ...rest] = path;
  if (step === undefined || typeof outline !== 'object' || outline === null) return false;
  return isInSecret(memberOf(outline, step) ?? null, rest);
}

/** Whether an outline has a secret field, a generated value, or a reference that may name a secret. */
export function mayGiveSecret(outline: Value): boolean {
  return markersIn(outline).some(({ tag }) => /^!(?:sealed|generate|secret)/u.test(tag));
}
