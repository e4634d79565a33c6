import {
  ColonnadeError,
  clipText,
  type SchemaPlace,
  type SchemaRequirements,
  schemaIdOf,
} from '@colonnade/contracts';
import { type SchemaDraft, wholeRecord } from '@colonnade/estate-store';
import { objectOf, orderedText, parseValue, type Value } from '@colonnade/value';
import { findUnknownKeyword } from '../schemas/keywords.ts';

// Converts a pillar schema between its stored form and the form that users write.

/** @throws ColonnadeError `unprocessable` for a misspelled keyword, which would silently check nothing */
export function draftSchema(
  place: SchemaPlace,
  { required = false, schema = true }: SchemaRequirements,
): SchemaDraft {
  const unknownKeyword = findUnknownKeyword(schema);
  if (unknownKeyword !== undefined) {
    const reason = `${clipText(unknownKeyword.keyword, 100)} in #${clipText(unknownKeyword.at, 200)} is not a JSON Schema keyword`;
    throw new ColonnadeError('unprocessable', `schema: ${reason}; correct it, or prefix it with x-`, {
      field: 'schema',
    });
  }
  const { collectionId, name } = place;
  const [id, document] = [schemaIdOf(place), orderedText(schema)];
  return wholeRecord('schema.put', { id, collectionId, name, isRequired: required, document });
}

export function demandsOf({ isRequired, document }: SchemaDraft): { required: boolean; schema: Value } {
  return { required: isRequired, schema: parseValue(document) };
}

/** Combines `required` and `schema` into one value for comparison and display. */
export function schemaForm(draft: SchemaDraft): Value {
  return objectOf(Object.entries(demandsOf(draft)));
}
