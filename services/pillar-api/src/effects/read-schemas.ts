import { collectionEnv, type FileScope, type SchemaTarget } from '@colonnade/contracts';
import type { EstateView, Mutation, SchemaDraft } from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { type BeforeAfter, mapBeforeAfter } from './before-after.ts';
import type { EstateDiff } from './estate-diff.ts';
import type { CollectionsAndEnvs } from './simulate-mutations.ts';

/** How a set of mutations affects the estate's schemas. */
export type SchemaChange = {
  /** Keyed by pillarenv. An unchanged schema is the same object on both sides. */
  sides: BeforeAfter<ReadonlyMap<string, readonly SchemaDraft[]>>;
  /** The pillarenvs with a new or changed schema. */
  changed: readonly string[];
  /** The names whose schemas have changed or may now apply to different minions. */
  moved: readonly string[];
  /** All names that have a schema after the change. */
  names: ReadonlySet<string>;
};

export const NO_SCHEMAS = compareSchemas([[], []], undefined);

export function getSchemaScope({ collectionId }: Pick<SchemaTarget, 'collectionId'>): FileScope {
  return collectionId === undefined
    ? { kind: 'env', id: BASE_ENV }
    : { kind: 'collection', id: collectionId };
}

export async function readSchemas(view: EstateView): Promise<SchemaDraft[]> {
  return (await Array.fromAsync(view.pages('schemas'))).flat();
}

export async function readSchemaChange(
  view: EstateView,
  mutations: readonly Mutation[],
  change: EstateDiff,
): Promise<SchemaChange> {
  const before = await readSchemas(view);
  const after = new Map(before.map((schema) => [schema.id, schema]));
  for (const mutation of mutations) {
    if (mutation.kind === 'schema.put') after.set(mutation.record.id, mutation.record);
    if (mutation.kind === 'schema.delete') after.delete(mutation.id);
  }
  return compareSchemas([before, [...after.values()]], change);
}

export function compareSchemas(
  schemas: BeforeAfter<readonly SchemaDraft[]>,
  change: EstateDiff | undefined,
): SchemaChange {
  const stored = new Set(schemas[0]);
  const after = schemas[1];
  const written = after.filter((schema) => !stored.has(schema));
  const movesMinions = change !== undefined && (change.movesScopes || change.minions[1].size > 0);
  const collectionSchemas = movesMinions
    ? after.filter(({ collectionId }) => collectionId !== undefined)
    : [];
  return {
    sides: mapBeforeAfter(schemas, (drafts, i) =>
      Map.groupBy(drafts, (schema) => getSchemaEnv(schema, change?.fleets[i])),
    ),
    changed: written.map((schema) => getSchemaEnv(schema, change?.fleets[1])),
    moved: [...written, ...collectionSchemas].map(({ name }) => name),
    names: new Set(after.map(({ name }) => name)),
  };
}

function getSchemaEnv({ collectionId }: SchemaDraft, fleet: CollectionsAndEnvs | undefined): string {
  if (collectionId === undefined) return BASE_ENV;
  return collectionEnv(collectionId, fleet?.collections.get(collectionId)?.owner);
}
