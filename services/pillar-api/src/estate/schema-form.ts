import { type SchemaDemands, type SchemaPlace, schemaIdOf } from '@colonnade/contracts';
import type { SchemaDraft } from '@colonnade/estate-store';
import { objectOf, orderedText, parseValue, type Value } from '@colonnade/value';

// A schema of a pillar as the store keeps it, and as people write it.

export function draftSchema(
  place: SchemaPlace,
  { required = false, schema = true }: SchemaDemands,
): SchemaDraft {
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
