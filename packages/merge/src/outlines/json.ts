import { orderedKeys, stringifyOrdered, type Value, type ValueObject } from '@colonnade/value';
import { getMember, isMarker } from '@colonnade/value/outline';
import { measureOutline } from './measure.ts';

/** The JSON of a list or mapping, as serialized fragments interleaved with the members that contain markers. */
type Template = readonly (string | Value[] | ValueObject)[];

/** Stored values are immutable, so their plain parts are serialized once rather than on every merge. */
const templates = new WeakMap<object, Template>();

/**
 * Serializes an outline as JSON, with each marker filled in.
 * @param fill receives the marker and its nesting depth
 */
export function serializeOutline(
  outline: Value,
  fill: (marker: ValueObject, depth: number) => string,
  depth = 0,
): string {
  if (isMarker(outline)) return fill(outline, depth);
  if (typeof outline !== 'object' || outline === null) return stringifyOrdered(outline);
  let text = '';
  for (const part of getTemplate(outline))
    text += typeof part === 'string' ? part : serializeOutline(part, fill, depth + 1);
  return text;
}

function getTemplate(container: Value[] | ValueObject): Template {
  const cached = templates.get(container);
  if (cached !== undefined) return cached;
  const isList = Array.isArray(container);
  const template: Template[number][] = [];
  let pieces = [isList ? '[' : '{'];
  for (const [i, step] of (isList ? [...container.keys()] : orderedKeys(container)).entries()) {
    pieces.push(i === 0 ? '' : ',', isList ? '' : `${stringifyOrdered(step)}:`);
    const member = getMember(container, step);
    if (typeof member !== 'object' || member === null || measureOutline(member).isLiteral)
      pieces.push(stringifyOrdered(member));
    else {
      template.push(pieces.join(''), member);
      pieces = [];
    }
  }
  template.push(pieces.join('') + (isList ? ']' : '}'));
  templates.set(container, template);
  return template;
}
