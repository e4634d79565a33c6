import { collectionEnv } from '@colonnade/contracts';
import { checkProtectedRules, findHits, type Mutation, type ProtectionRecord } from '@colonnade/estate-store';
import { both } from '../effects/compare.ts';
import { readChange } from '../effects/read-change.ts';
import type { Estate } from '../estate/estate.ts';

/**
 * The protections that would hold the changes of some files. Unlike a trial, this keeps no writer waiting.
 * @throws ColonnadeError `conflict` for a rule on facts in a protected tree
 */
export async function foreseeHeld(
  store: Estate['store'],
  mutations: readonly Mutation[],
): Promise<ProtectionRecord[]> {
  const protections = mutations.length === 0 ? [] : await store.listProtections();
  if (protections.length === 0) return [];
  await using view = await store.openView();
  const { pillars, fleets, minions } = await readChange(view, mutations);
  const schemas = await Promise.all(
    mutations.flatMap((one) =>
      one.kind === 'schema.delete' ? store.getSchema(one.id) : one.kind === 'schema.put' ? one.record : [],
    ),
  );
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
  checkProtectedRules(protections, touched.collections[1]);
  return (await findHits(protections, touched, store)).map(({ protection }) => protection);
}
