import { ColonnadeError, collectionEnv } from '@colonnade/contracts';
import { assertNoFactsInProtectedRules, findProtectionHits } from '@colonnade/estate-store';
import type { Estate } from '../estate/estate.ts';
import {
  type ChangeEvaluation,
  type ChangeProblem,
  filterChangesByKind,
  type RecordChange,
} from '../estate/pipeline-types.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { listMinionFacingPillars } from './records.ts';

/**
 * Predicts which protections would hold or forbid a change. Unlike a trial write, this does not block other writers.
 */
export async function predictProtectionHolds(
  store: Estate['store'],
  records: readonly RecordChange[],
): Promise<Pick<ChangeEvaluation, 'held' | 'faults'>> {
  const protections = records.length === 0 ? [] : await store.listProtections();
  if (protections.length === 0) return { held: [], faults: [] };
  const collectionChanges = filterChangesByKind(records, 'collection');
  const storedCollections = collectionChanges.length === 0 ? [] : await store.listCollections();
  const collections = new Map(storedCollections.map((collection) => [collection.id, collection]));
  for (const { id, after } of collectionChanges)
    if (after === undefined) collections.delete(id);
    else collections.set(id, after);
  // An import may write a minion twice: once itself, and once for its memberships by rule.
  const minions = Map.groupBy(filterChangesByKind(records, 'minion'), ({ master = '', id }) =>
    formatMinionKey({ master, id }),
  );
  const schemas = filterChangesByKind(records, 'schema').map(({ before, after }) => after ?? before);
  const schemaScopes = schemas.map((schema) =>
    schema?.collectionId === undefined ? 'base' : collectionEnv(schema.collectionId),
  );
  const touched = {
    scopes: new Set([
      ...listMinionFacingPillars(filterChangesByKind(records, 'pillar')).map(({ pillarenv }) => pillarenv),
      ...schemaScopes,
    ]),
    collections:
      collectionChanges.length === 0 ? undefined : ([storedCollections, [...collections.values()]] as const),
    minions: new Map(
      [...minions].map(([key, changes]) => [key, [changes[0]?.before, changes.at(-1)?.after] as const]),
    ),
  };
  try {
    assertNoFactsInProtectedRules(protections, [...collections.values()]);
  } catch (error) {
    if (error instanceof ColonnadeError) return { held: [], faults: [toProblem(error)] };
    throw error;
  }
  const problems = protections
    .filter(({ collection }) => collectionChanges.some(({ id }) => id === collection && !collections.has(id)))
    .map(({ id, collection }) => {
      const reason = `the collection ${collection} cannot be deleted or renamed while the protection ${id} covers it`;
      const steps = `To delete both, delete the protection first. To rename the collection and keep its minions protected, have an admin run "colonnade protection set ${id} --base --propose --reason TEXT" with the protection's other options. Once that is applied, apply the rename, and then narrow the protection again with --collection`;
      return toProblem(new ColonnadeError('conflict', `${reason}. ${steps}`), 'deletion');
    });
  return {
    held: (await findProtectionHits(protections, touched, store)).map(({ protection }) => protection),
    faults: problems,
  };
}

function toProblem(error: ColonnadeError, check: ChangeProblem['check'] = 'protection'): ChangeProblem {
  return { check, isRefused: true, detail: error.message, error };
}
