import {
  ColonnadeError,
  clipText,
  formatSchemaId,
  type SchemaRequirements,
  type SchemaTarget,
} from '@colonnade/contracts';
import { requireAllFields, type SchemaDraft } from '@colonnade/estate-store';
import { parseValue, stringifyOrdered, toOrderedObject, type Value } from '@colonnade/value';
import { findUnknownKeyword } from '../schemas/keywords.ts';

// Converts a pillar schema between its stored form and the form that users write.

/** @throws ColonnadeError `unprocessable` for a misspelled keyword, which would silently check nothing */
export function draftSchema(
  target: SchemaTarget,
  { required = false, schema = true }: SchemaRequirements,
): SchemaDraft {
  const unknownKeyword = findUnknownKeyword(schema);
  if (unknownKeyword !== undefined) {
    const reason = `${clipText(unknownKeyword.keyword, 100)} in #${clipText(unknownKeyword.location, 200)} is not a JSON Schema keyword`;
    throw new ColonnadeError('unprocessable', `schema: ${reason}; correct it, or prefix it with x-`, {
      field: 'schema',
    });
  }
  const { collectionId, name } = target;
  const id = formatSchemaId(target);
  const document = stringifyOrdered(schema);
  return requireAllFields('schema.put', { id, collectionId, name, isRequired: required, document });
}

export function toSchemaRequirements({ isRequired, document }: SchemaDraft): {
  required: boolean;
  schema: Value;
} {
  return { required: isRequired, schema: parseValue(document) };
}

/** Combines `required` and `schema` into one value for comparison and display. */
export function toComparableSchemaValue(draft: SchemaDraft): Value {
  return toOrderedObject(Object.entries(toSchemaRequirements(draft)));
}
