import { ColonnadeError, formatSchemaId } from '@colonnade/contracts';
import type { SchemaRecord } from '@colonnade/estate-store';
import { describeFieldPath, valueToOutline } from '@colonnade/value/outline';
import { planRecord } from '../bulk/plan.ts';
import { toRecordChange } from '../bulk/planned-record.ts';
import { getSchemaScope } from '../effects/read-schemas.ts';
import { toComparableSchemaValue } from '../estate/schema-form.ts';
import type { DesiredCollections } from './compare-collections.ts';
import {
  type ComparisonContext,
  createInvalidFileError,
  createNotOwnedError,
  type FileDifference,
  tryCompareRecord,
} from './comparison.ts';
import type { FileRecordByKind } from './file-form.ts';
import { createOwnershipCheck } from './ownership.ts';
import type { RecordWithLine } from './read-files.ts';

/** Plans deleted, new and changed schemas. Deletions come first, because the number of schemas is limited. */
export async function compareSchemas(
  comparison: ComparisonContext,
  files: readonly RecordWithLine<FileRecordByKind<'schema'>>[],
  tree: DesiredCollections,
) {
  const { estate, planning, differences } = comparison;
  const isOwned = createOwnershipCheck(estate.owns, tree.values());
  const idsInFiles = new Set(files.map(({ record }) => formatSchemaId(toSchemaTarget(record))));
  for (const deletion of [...estate.schemas.values()]
    .filter(({ id }) => !idsInFiles.has(id))
    .map(planDeletion))
    await tryCompareRecord(comparison, deletion, async () => {
      await planning.check(toRecordChange(deletion.planned));
      differences.push(deletion);
    });
  for (const { line, record } of files) {
    const { scope } = record;
    const target = toSchemaTarget(record);
    await tryCompareRecord(comparison, { line, scope }, async () => {
      if (target.collectionId === undefined && (scope.kind !== 'env' || scope.id !== 'base'))
        throw createInvalidFileError('only base and collections can have schemas');
      if (!isOwned(scope)) throw createNotOwnedError();
      const importRecord = { ...record, collection_id: target.collectionId };
      const planned = await planRecord(planning, importRecord).catch((error: unknown) => {
        if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') throw error;
        throw createInvalidFileError(`${describeFieldPath([], target.name)}: ${error.message}`);
      });
      if (planned.change === undefined) return;
      const before = planned.before && valueToOutline(planned.before);
      const after = planned.after && valueToOutline(planned.after);
      differences.push({ scope, schema: target, line, planned, before, after });
    });
  }
}

function toSchemaTarget({ scope, name }: FileRecordByKind<'schema'>) {
  return { collectionId: scope.kind === 'collection' ? scope.id : undefined, name };
}

function planDeletion(schema: SchemaRecord): FileDifference {
  const { id, tick: expect } = schema;
  const change = { kind: 'schema.delete', id, expect } as const;
  const planned = { kind: 'schema', key: id, stored: schema, change } as const;
  const before = valueToOutline(toComparableSchemaValue(schema));
  return { scope: getSchemaScope(schema), schema, line: undefined, planned, before, after: undefined };
}
