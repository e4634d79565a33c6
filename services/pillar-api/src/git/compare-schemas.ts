import { ColonnadeError, schemaIdOf } from '@colonnade/contracts';
import type { SchemaRecord } from '@colonnade/estate-store';
import { outlineOf, showPath } from '@colonnade/value/outline';
import { planRecord } from '../bulk/plan.ts';
import { recordOf } from '../bulk/planned.ts';
import { scopeOfSchema } from '../effects/read-schemas.ts';
import { schemaForm } from '../estate/schema-form.ts';
import type { Tree } from './compare-collections.ts';
import { attempt, type Comparison, type Difference, invalid, notOwned } from './comparison.ts';
import type { FileOf } from './file-form.ts';
import { createOwnership } from './ownership.ts';
import type { Lined } from './read-files.ts';

/** Plans deleted, new and changed schemas. Deletions come first, because the number of schemas is limited. */
export async function compareSchemas(
  comparison: Comparison,
  files: readonly Lined<FileOf<'schema'>>[],
  tree: Tree,
) {
  const { estate, planning, differences } = comparison;
  const isOwned = createOwnership(estate.owns, tree.values());
  const idsInFiles = new Set(files.map(({ record }) => schemaIdOf(toSchemaLocation(record))));
  for (const deletion of [...estate.schemas.values()]
    .filter(({ id }) => !idsInFiles.has(id))
    .map(planDeletion))
    await attempt(comparison, deletion, async () => {
      await planning.check(recordOf(deletion.planned));
      differences.push(deletion);
    });
  for (const { line, record } of files) {
    const { scope } = record;
    const place = toSchemaLocation(record);
    await attempt(comparison, { line, scope }, async () => {
      if (place.collectionId === undefined && (scope.kind !== 'env' || scope.id !== 'base'))
        throw invalid('only base and collections can have schemas');
      if (!isOwned(scope)) throw notOwned();
      const importRecord = { ...record, collection_id: place.collectionId };
      const planned = await planRecord(planning, importRecord).catch((error: unknown) => {
        if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') throw error;
        throw invalid(`${showPath([], place.name)}: ${error.message}`);
      });
      if (planned.change === undefined) return;
      const [before, after] = [planned.before, planned.after].map((form) => form && outlineOf(form));
      differences.push({ scope, schema: place, line, planned, before, after });
    });
  }
}

function toSchemaLocation({ scope, name }: FileOf<'schema'>) {
  return { collectionId: scope.kind === 'collection' ? scope.id : undefined, name };
}

function planDeletion(schema: SchemaRecord): Difference {
  const { id, tick: expect } = schema;
  const change = { kind: 'schema.delete', id, expect } as const;
  const planned = { kind: 'schema', key: id, stored: schema, change } as const;
  const before = outlineOf(schemaForm(schema));
  return { scope: scopeOfSchema(schema), schema, line: undefined, planned, before, after: undefined };
}
