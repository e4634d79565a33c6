import { ValueError } from '../errors.ts';
import { fitsInt64, isMapping, type Value, type ValueObject } from '../value.ts';
import { listMarkerReferences } from './fields.ts';
import {
  decodeOutlineKey,
  FIELD_ID_PATTERN,
  getMarkerTag,
  isMarkerTag,
  isScalarTag,
  MARKER_TAGS,
  type MarkerTag,
  parseSaltInteger,
} from './markers.ts';
import { describeFieldPath, type PathStep } from './paths.ts';

const STATE_DEPTH = 4;
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/u;

/**
 * Validates the markers and keys of an outline. A marker counts as a scalar toward the depth limit. Recipes are
 * validated elsewhere.
 * @throws ValueError that names the path, but never a value
 */
export function checkOutline(outline: Value, maxDepth: number): void {
  const path: PathStep[] = [];
  const visit = (step: PathStep, value: Value): void => {
    path.push(step);
    check(value);
    path.pop();
  };
  const check = (value: Value): void => {
    if (typeof value !== 'object' || value === null) return;
    const tag = Array.isArray(value) ? undefined : Object.keys(value).find(isMarkerTag);
    const problem =
      tag === undefined ? findContainerProblem(value) : findMarkerProblem(value as ValueObject, tag, path);
    if (problem !== undefined) throw new ValueError('syntax', `${describeFieldPath(path)}: ${problem}`);
    if (tag !== undefined) return;
    if (path.length >= maxDepth) throw new ValueError('too_deep', `nested deeper than ${maxDepth}`);
    for (const [step, member] of Array.isArray(value) ? value.entries() : Object.entries(value))
      visit(step, member);
  };
  check(outline);
}

function findContainerProblem(container: Value[] | ValueObject): string | undefined {
  if (Array.isArray(container) || Object.keys(container).every((key) => decodeOutlineKey(key) !== undefined))
    return undefined;
  return `a key begins with "!" but is not one of ${MARKER_TAGS.join(', ')}; double the "!" for an ordinary key`;
}

function findMarkerProblem(
  marker: ValueObject,
  tag: MarkerTag,
  path: readonly PathStep[],
): string | undefined {
  if (Object.keys(marker).length > 1) return `${tag} must be the only key of its mapping`;
  const content = marker[tag] as Value;
  switch (tag) {
    case '!secret':
      if (typeof content !== 'object' || content === null) return undefined;
      return isScalarTag(getMarkerTag(content))
        ? findMarkerProblem(content as ValueObject, getMarkerTag(content) as MarkerTag, path)
        : '!secret takes one string, number or boolean; mark each field of a mapping or list';
    case '!sealed':
      return typeof content === 'string' && FIELD_ID_PATTERN.test(content)
        ? undefined
        : '!sealed takes the id of a stored secret field; write a new secret with !secret';
    case '!generate':
      if (!isMapping(content)) return '!generate takes a recipe, such as {type: password}';
      checkOutline(content.state ?? null, STATE_DEPTH);
      return path.some((step) => typeof step === 'number')
        ? '!generate cannot appear in a list; generate the value in a mapping, and refer to it with !secret-ref'
        : undefined;
    case '!remove':
      if (content !== null) return '!remove takes no value';
      return path.length === 0 || path.some((step) => typeof step === 'number')
        ? '!remove drops a key of an inherited mapping, so it cannot be a whole pillar or appear in a list'
        : undefined;
    case '!binary':
      return typeof content === 'string' && content.length % 4 === 0 && BASE64.test(content)
        ? undefined
        : '!binary takes standard base64';
    case '!int': {
      const integer = typeof content === 'string' ? parseSaltInteger(content) : undefined;
      return integer === undefined || fitsInt64(integer)
        ? '!int takes the digits of an integer from 2^63 to 2^64-1, as a string'
        : undefined;
    }
    default:
      return findReferenceProblem(marker, tag);
  }
}

function findReferenceProblem(marker: ValueObject, tag: MarkerTag): string | undefined {
  if (typeof marker[tag] !== 'string')
    return `${tag} takes ${tag.endsWith('ref') ? 'a path such as db:host' : 'text'}`;
  try {
    listMarkerReferences(marker);
    return undefined;
  } catch (error) {
    if (error instanceof ValueError) return error.message;
    throw error;
  }
}
