import type { ValueObject } from '@colonnade/value';
import { isObject, joinPointer } from './keywords.ts';
import { invalidSchemaError, listInPlaceSchemas, type SchemaIndex } from './schema-index.ts';

/** Combinations in which ajv gets "evaluated" wrong, as the official JSON Schema test suite shows. */
const UNRELIABLE_COMBINATIONS: Readonly<
  Record<string, { beside: string; instead: string; isIn(schema: ValueObject): boolean }>
> = {
  unevaluatedProperties: {
    beside: '"if" without "then"',
    instead: 'additionalProperties',
    isIn: (schema) => 'if' in schema && !('then' in schema),
  },
  unevaluatedItems: {
    beside: 'contains, if, anyOf or oneOf',
    instead: 'items',
    isIn: (schema) => ['contains', 'if', 'anyOf', 'oneOf'].some((keyword) => keyword in schema),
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
    for (const [keyword, { beside, instead, isIn }] of Object.entries(UNRELIABLE_COMBINATIONS)) {
      if (
        index.dialect === '07' ||
        (schema[keyword] ?? true) === true ||
        !collectInPlaceSchemas(index, location).some(isIn)
      )
        continue;
      throw invalidSchemaError(
        joinPointer(location, keyword),
        `is not supported together with ${beside}; use ${instead}`,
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
