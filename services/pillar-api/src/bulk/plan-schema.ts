import { valuesEqual } from '@colonnade/value';
import { refuse } from '../estate/refuse.ts';
import { draftSchema, schemaForm } from '../estate/schema-form.ts';
import type { Of, Planned, Planning } from './planned.ts';

/** @throws ColonnadeError unprocessable (invalid JSON Schema, unknown collection) */
export async function planSchema(
  { principal, lookup, schemas }: Planning,
  input: Of<'schema'>,
): Promise<Planned> {
  const { collection_id: collectionId, name } = input;
  const record = draftSchema({ collectionId, name }, input);
  const existing = await lookup.getSchema(record.id);
  const [before, after] = [existing && schemaForm(existing), schemaForm(record)];
  const planned = {
    kind: 'schema',
    key: record.id,
    stored: existing,
    ...(before === undefined ? {} : { before }),
    after,
  } as const;
  if (before !== undefined && valuesEqual(before, after)) return { ...planned, change: undefined };
  if (collectionId !== undefined && (await lookup.getCollection(collectionId)) === undefined)
    throw refuse('collection_id', 'no such collection; it must be in the estate, or come before this record');
  await schemas.newFaultsOf(principal.rateKey, {
    schema: record.document,
    former: record.document,
    cases: [],
  });
  return { ...planned, change: { kind: 'schema.put', expect: existing?.tick ?? 'absent', record } };
}
