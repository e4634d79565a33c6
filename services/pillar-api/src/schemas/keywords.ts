import type { Value, ValueObject } from '@colonnade/value';

export type SchemaDialect = '2020-12' | '07';

/** Maps `$schema` URIs to dialects. The trailing `#` of draft-07 is omitted. */
export const DIALECTS: ReadonlyMap<string, SchemaDialect> = new Map([
  ['https://json-schema.org/draft/2020-12/schema', '2020-12'],
  ['http://json-schema.org/draft-07/schema', '07'],
  ['https://json-schema.org/draft-07/schema', '07'],
]);

/** With `false`, the value at this place in a pillar must be one that the schema can check. */
export const SECRET_ALLOWED_KEYWORD = 'x-colonnade-secret';
/** The start of the string that stands in for a secret, a generated value or bytes during validation. */
export const SECRET_PLACEHOLDER = 'unknown secret';

/** Keywords whose subschemas apply to the same instance as their parent. */
export const IN_PLACE_LIST_KEYWORDS = ['allOf', 'anyOf', 'oneOf'] as const;
export const IN_PLACE_SINGLE_KEYWORDS = ['not', 'if', 'then', 'else'] as const;
export const IN_PLACE_MAP_KEYWORDS = ['dependentSchemas', 'dependencies'] as const;

/** Keywords whose subschemas apply to parts of the instance, or are only definitions. */
const CHILD_SINGLE_KEYWORDS = [
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames',
  'contains',
  'contentSchema',
  'items',
  'additionalItems',
  'unevaluatedItems',
];
const CHILD_LIST_KEYWORDS = ['prefixItems', 'items'];
const CHILD_MAP_KEYWORDS = ['properties', 'patternProperties', '$defs', 'definitions'];

const SINGLE_KEYWORDS = new Set<string>([...IN_PLACE_SINGLE_KEYWORDS, ...CHILD_SINGLE_KEYWORDS]);
const LIST_KEYWORDS = new Set<string>([...IN_PLACE_LIST_KEYWORDS, ...CHILD_LIST_KEYWORDS]);
const MAP_KEYWORDS = new Set<string>([...IN_PLACE_MAP_KEYWORDS, ...CHILD_MAP_KEYWORDS]);

/** The keywords in either dialect that take no subschema. */
const OTHER_KEYWORDS =
  `$schema $id $ref $anchor $dynamicRef $dynamicAnchor $vocabulary $comment type enum const
  multipleOf maximum exclusiveMaximum minimum exclusiveMinimum maxLength minLength pattern maxItems minItems uniqueItems
  maxContains minContains maxProperties minProperties required dependentRequired format contentEncoding contentMediaType
  title description default deprecated readOnly writeOnly examples`.split(/\s+/u);
const KEYWORDS = new Set([...SINGLE_KEYWORDS, ...LIST_KEYWORDS, ...MAP_KEYWORDS, ...OTHER_KEYWORDS]);

/** Finds the first key that a validator would ignore. Keys starting with `x-` are ignored on purpose. */
export function findUnknownKeyword(
  schema: Value,
  location = '',
): { keyword: string; location: string } | undefined {
  if (!isObject(schema)) return undefined;
  const keyword = Object.keys(schema).find((key) => !KEYWORDS.has(key) && !key.startsWith('x-'));
  if (keyword !== undefined) return { keyword, location };
  for (const child of iterateSubschemas(schema)) {
    const found = findUnknownKeyword(child.schema, joinPointer(location, ...child.steps));
    if (found !== undefined) return found;
  }
  return undefined;
}

export function isObject(value: Value | undefined): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function getOwn(object: ValueObject, key: string): Value | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}

/** Yields a schema's direct subschemas, each with the keyword and key that lead to it. */
export function* iterateSubschemas(
  schema: ValueObject,
): Generator<{ steps: readonly string[]; schema: Value }> {
  for (const [keyword, value] of Object.entries(schema)) {
    if (SINGLE_KEYWORDS.has(keyword) && !Array.isArray(value)) yield { steps: [keyword], schema: value };
    else if (LIST_KEYWORDS.has(keyword) && Array.isArray(value)) {
      for (const [index, item] of value.entries()) yield { steps: [keyword, String(index)], schema: item };
    } else if (MAP_KEYWORDS.has(keyword) && isObject(value)) {
      for (const [key, item] of Object.entries(value)) {
        // In draft-07, `dependencies` may contain lists of names.
        if (!Array.isArray(item)) yield { steps: [keyword, key], schema: item };
      }
    }
  }
}

/** Builds a JSON Pointer (RFC 6901) to a location in a schema. The root is ''. */
export function joinPointer(base: string, ...steps: readonly string[]): string {
  return steps.reduce((path, step) => `${path}/${step.replaceAll('~', '~0').replaceAll('/', '~1')}`, base);
}

/** Converts a location to a URI fragment. */
export function toUriFragment(location: string): string {
  return `#${location.split('/').map(encodeURIComponent).join('/')}`;
}
