import {
  ColonnadeError,
  collectionEnv,
  LIMITS,
  missingRecordErrorOptions,
} from '@colonnade/contracts/basics';
import type { SchemaRecord } from '../records/records.ts';
import { checkExpectedTick } from '../rules/expect.ts';
import { savePreviousState } from './record-history.ts';
import type { ExpectedTick, MutationHandlers, Tx } from './tx.ts';

export type SchemaDraft = Omit<SchemaRecord, 'updatedBy' | 'updatedAtMs' | 'tick'>;

/** Like a pillar mutation, each of these records the change key of its scope. */
export type SchemaMutation =
  | { kind: 'schema.put'; expect: ExpectedTick; record: SchemaDraft }
  | { kind: 'schema.delete'; id: string; expect: number | undefined };

export const schemaMutations: MutationHandlers<SchemaMutation> = {
  /** @throws ColonnadeError conflict | too_large | already_exists | not_found | precondition_failed */
  async 'schema.put'(tx, { expect, record }) {
    const { rows, by: updatedBy, atMs: updatedAtMs, tick } = tx;
    const existing = await rows.get('schemas', record.id);
    checkExpectedTick('schema', existing, expect);
    const maxSchemas = LIMITS.pillarSchemas;
    if (existing === undefined && (await rows.count('schemas', {}, maxSchemas)) === maxSchemas)
      throw new ColonnadeError(
        'too_large',
        `an estate can have at most ${maxSchemas} schemas; delete some first`,
      );
    await markScopeChanged(tx, record);
    await savePreviousState(tx, 'schemas', existing);
    await rows.put('schemas', { ...record, updatedBy, updatedAtMs, tick });
  },

  /** @throws ColonnadeError not_found | precondition_failed */
  async 'schema.delete'(tx, { id, expect }) {
    const existing = await tx.rows.get('schemas', id);
    checkExpectedTick('schema', existing, expect);
    if (existing !== undefined) await deleteSchema(tx, existing);
  },
};

/** Must be called while the collection still exists. */
export async function deleteCollectionSchemas(tx: Tx, collectionId: string): Promise<void> {
  for (const schema of await tx.rows.find('schemas', { where: { collectionId } }))
    await deleteSchema(tx, schema);
}

async function deleteSchema(tx: Tx, schema: SchemaRecord): Promise<void> {
  await markScopeChanged(tx, schema);
  await savePreviousState(tx, 'schemas', schema, { isDeleted: true });
  await tx.rows.delete('schemas', schema.id);
}

/** @throws ColonnadeError not_found */
async function markScopeChanged(tx: Tx, { collectionId }: SchemaDraft): Promise<void> {
  if (collectionId === undefined) return tx.markChanged('scope:base');
  const collection = await tx.rows.get('collections', collectionId);
  if (collection === undefined)
    throw new ColonnadeError(
      'not_found',
      'there is no such collection',
      missingRecordErrorOptions('collection'),
    );
  tx.markChanged(`scope:${collectionEnv(collectionId, collection.owner)}`);
}
