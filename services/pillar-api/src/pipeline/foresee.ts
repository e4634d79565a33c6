import { ColonnadeError, collectionEnv } from '@colonnade/contracts';
import { checkProtectedRules, findHits, type Mutation } from '@colonnade/estate-store';
import { both } from '../effects/compare.ts';
import { readChange } from '../effects/read-change.ts';
import type { Estate } from '../estate/estate.ts';
import { type Fault, type Outcome, ofKind } from '../estate/pipeline-types.ts';

/**
 * Predicts which protections would hold or forbid a change. Unlike a trial write, this does not block other writers.
 */
export async function predictHolds(
  store: Estate['store'],
  { records }: Pick<Outcome, 'records'>,
  mutations: readonly Mutation[],
): Promise<Pick<Outcome, 'held' | 'faults'>> {
  const protections = mutations.length === 0 ? [] : await store.listProtections();
  if (protections.length === 0) return { held: [], faults: [] };
  await using view = await store.openView();
  const { pillars, fleets, minions } = await readChange(view, mutations);
  const schemas = ofKind(records, 'schema').map(({ before, after }) => after ?? before);
  const ofSchemas = schemas.map((one) =>
    one?.collectionId === undefined ? 'base' : collectionEnv(one.collectionId),
  );
  const touched = {
    scopes: new Set([
      ...[...pillars.removed, ...pillars.added].map(({ pillarenv }) => pillarenv),
      ...ofSchemas,
    ]),
    collections: both(fleets, ({ collections }) => [...collections.values()]),
    minions: new Map([...minions[1]].map(([key, after]) => [key, [minions[0].get(key), after] as const])),
  };
  try {
    checkProtectedRules(protections, touched.collections[1]);
  } catch (thrown) {
    if (thrown instanceof ColonnadeError) return { held: [], faults: [faultOf(thrown)] };
    throw thrown;
  }
  const faults = protections
    .filter(({ collection }) => collection !== undefined && !fleets[1].collections.has(collection))
    .map(({ id, collection }) => {
      const why = `the collection ${collection} cannot be deleted or renamed while the protection ${id} covers it`;
      const steps = `To delete both, delete the protection first. To rename the collection and keep its minions protected, have an admin run "colonnade protection set ${id} --base --propose --reason TEXT" with the protection's other options. Once that is applied, apply the rename, and then narrow the protection again with --collection`;
      return faultOf(new ColonnadeError('conflict', `${why}. ${steps}`), 'deletion');
    });
  return { held: (await findHits(protections, touched, store)).map(({ protection }) => protection), faults };
}

function faultOf(error: ColonnadeError, check: Fault['check'] = 'protection'): Fault {
  return { check, isRefused: true, detail: error.message, error };
}
