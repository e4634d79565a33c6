import { valuesEqual } from '@colonnade/value';
import { createFieldError } from '../estate/field-error.ts';
import { draftSchema, toComparableSchemaValue } from '../estate/schema-form.ts';
import type { ImportRecord, PlannedRecord, PlanningContext } from './planned-record.ts';

/** @throws ColonnadeError unprocessable (invalid JSON Schema, unknown collection) */
export async function planSchema(
  { principal, lookup, schemas }: PlanningContext,
  input: ImportRecord<'schema'>,
): Promise<PlannedRecord> {
  const { collection_id: collectionId, name } = input;
  const record = draftSchema({ collectionId, name }, input);
  const existing = await lookup.getSchema(record.id);
  const before = existing && toComparableSchemaValue(existing);
  const after = toComparableSchemaValue(record);
  const planned = {
    kind: 'schema',
    key: record.id,
    stored: existing,
    ...(before === undefined ? {} : { before }),
    after,
  } as const;
  if (before !== undefined && valuesEqual(before, after)) return { ...planned, change: undefined };
  if (collectionId !== undefined && (await lookup.getCollection(collectionId)) === undefined)
    throw createFieldError(
      'collection_id',
      'no such collection; it must be in the estate, or come before this record',
    );
  await schemas.findNewViolations(principal.rateKey, {
    schema: record.document,
    former: record.document,
    cases: [],
  });
  return { ...planned, change: { kind: 'schema.put', expect: existing?.tick ?? 'absent', record } };
}
