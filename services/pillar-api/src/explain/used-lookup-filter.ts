// A minion can look up every secret of its master, so the changes to those would bury the changes to its pillar.
import { getLookupName } from '@colonnade/contracts';
import type { EstateStore, VersionMetadata } from '@colonnade/estate-store';
import { findNeededLookups } from '@colonnade/merge';
import { readScopesCached } from '../estate/scope-cache.ts';
import type { MinionKey } from '../minions/reach.ts';
import { listUsedLookups } from './unused-lookups.ts';

type Store = Pick<EstateStore, 'getSecretUses' | 'snapshot'>;

/** Returns a function that drops the versions of unused lookup secrets. It reads nothing until it meets a secret. */
export function createUsedLookupFilter(
  store: Store,
  { master, id }: MinionKey,
  scopes: readonly string[],
): (versions: readonly VersionMetadata[]) => Promise<readonly VersionMetadata[]> {
  let usedNames: ReadonlySet<string> | undefined;
  const findUsedNames = async () => {
    const used = await listUsedLookups(store, { master, minion_id: id });
    return findNeededLookups([...(await readScopesCached(store, scopes)).values()], used);
  };
  const mayBeUnused = ({ name, isSecret }: VersionMetadata) => isSecret && getLookupName(name) !== undefined;
  return async (versions) => {
    if (versions.some(mayBeUnused)) usedNames ??= await findUsedNames();
    return versions.filter(
      (version) => !mayBeUnused(version) || usedNames?.has(getLookupName(version.name) ?? ''),
    );
  };
}
