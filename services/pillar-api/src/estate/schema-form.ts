import {
  ColonnadeError,
  clipText,
  type SchemaDemands,
  type SchemaPlace,
  schemaIdOf,
} from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import { objectOf, orderedText, parseValue, type Value } from '@colonnade/value';
import { findUnknownKeyword } from '../schemas/keywords.ts';

// A schema of a pillar as the store keeps it, and as people write it.

/** @throws ColonnadeError `unprocessable` for a misspelled keyword, with which the schema would guard nothing */
export function draftSchema(
  place: SchemaPlace,
  { required = false, schema = true }: SchemaDemands,
): SchemaDraft {
  const unknown = findUnknownKeyword(schema);
  if (unknown !== undefined) {
    const why = `${clipText(unknown.keyword, 100)} in #${clipText(unknown.at, 200)} is no keyword of JSON Schema`;
    throw new ColonnadeError('unprocessable', `schema: ${why}; correct it, or begin it with x-`, {
      field: 'schema',
    });
  }
  const { collectionId, name } = place;
  return { id: schemaIdOf(place), collectionId, name, isRequired: required, document: orderedText(schema) };
}

export function demandsOf({ isRequired, document }: SchemaDraft): { required: boolean; schema: Value } {
  return { required: isRequired, schema: parseValue(document) };
}

/** The demands as one value, to compare and to show. */
export function schemaForm(draft: SchemaDraft): Value {
  return objectOf(Object.entries(demandsOf(draft)));
}
