// A minion can look up every secret of its master, so the changes to those would bury the changes to its pillar.
import { getLookupName, isLookupSecret, toLookupPillarName } from '@colonnade/contracts';
import type { EstateStore, VersionMetadata } from '@colonnade/estate-store';
import { findReferenceTargets, toSharedName } from '../effects/reference-graph.ts';
import { readPartialSnapshot } from '../estate/read-snapshot.ts';
import type { MinionKey } from '../minions/reach.ts';

type Store = Pick<EstateStore, 'getSecretUses' | 'snapshot'>;

/** Returns a function that drops the versions of unused lookup secrets. It reads nothing until it meets a secret. */
export function createUsedLookupFilter(
  store: Store,
  minion: MinionKey,
  scopes: readonly string[],
): (versions: readonly VersionMetadata[]) => Promise<readonly VersionMetadata[]> {
  let usedNames: ReadonlySet<string> | undefined;
  const mayBeUnused = ({ name, isSecret }: VersionMetadata) => isSecret && getLookupName(name) !== undefined;
  return async (versions) => {
    if (versions.some(mayBeUnused)) usedNames ??= await findUsedNames(store, minion, scopes);
    return versions.filter((version) => !mayBeUnused(version) || usedNames?.has(toSharedName(version.name)));
  };
}

/** Returns the names of the minion's pillars, of its lookups, and of all that these refer to in any layer. */
async function findUsedNames(
  store: Store,
  minion: MinionKey,
  scopes: readonly string[],
): Promise<Set<string>> {
  const [use] = await store.getSecretUses([minion]);
  const pillars = [...(await readPartialSnapshot(store, { scopes })).scopes.values()].flat();
  const byName = Map.groupBy(pillars, ({ name }) => toSharedName(name));
  const names = new Set([
    ...(use?.lookups ?? []).map(({ name }) => toLookupPillarName({ name })),
    ...pillars.filter((pillar) => !isLookupSecret(pillar)).map(({ name }) => toSharedName(name)),
  ]);
  // The loop also visits the names that it adds.
  for (const name of names)
    for (const pillar of byName.get(name) ?? [])
      for (const target of findReferenceTargets(pillar) ?? []) names.add(toSharedName(target));
  return names;
}
