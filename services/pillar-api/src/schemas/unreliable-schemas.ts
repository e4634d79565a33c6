import type { ValueObject } from '@colonnade/value';
import { isObject, joinPointer } from './keywords.ts';
import { invalidSchemaError, listInPlaceSchemas, type SchemaIndex } from './schema-index.ts';

/** Combinations in which ajv gets "evaluated" wrong, as the official JSON Schema test suite shows. */
const UNRELIABLE_COMBINATIONS: Readonly<
  Record<string, { combinedWith: string; alternative: string; matches(schema: ValueObject): boolean }>
> = {
  unevaluatedProperties: {
    combinedWith: '"if" without "then"',
    alternative: 'additionalProperties',
    matches: (schema) => 'if' in schema && !('then' in schema),
  },
  unevaluatedItems: {
    combinedWith: 'contains, if, anyOf or oneOf',
    alternative: 'items',
    matches: (schema) => ['contains', 'if', 'anyOf', 'oneOf'].some((keyword) => keyword in schema),
  },
};

/**
 * Rejects a new schema that the validator would get wrong. Schemas that are already stored are exempt.
 * @throws ColonnadeError `unprocessable`, naming the keyword
 */
export function rejectIfUnreliable(index: SchemaIndex): void {
  for (const location of index.locations) {
    const schema = index.at(location);
    if (!isObject(schema)) continue;
    if (isObject(schema.properties) && Object.hasOwn(schema.properties, '__proto__'))
      throw invalidSchemaError(
        joinPointer(location, 'properties', '__proto__'),
        'a property of this name cannot be checked',
      );
    for (const [keyword, { combinedWith, alternative, matches }] of Object.entries(UNRELIABLE_COMBINATIONS)) {
      if (
        index.dialect === '07' ||
        (schema[keyword] ?? true) === true ||
        !collectInPlaceSchemas(index, location).some(matches)
      )
        continue;
      throw invalidSchemaError(
        joinPointer(location, keyword),
        `is not supported together with ${combinedWith}; use ${alternative}`,
      );
    }
  }
}

/** Returns a schema together with all the subschemas that it applies to the same value. */
function collectInPlaceSchemas(index: SchemaIndex, start: string): ValueObject[] {
  const locations = new Set([start]);
  for (const location of locations)
    for (const next of listInPlaceSchemas(index, location)) locations.add(next);
  return [...locations].map((location) => index.at(location)).filter(isObject);
}
