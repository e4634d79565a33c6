// The digest that hooks see of a minion's lookups. It changes when a value that the minion uses does. A change to the
// record alone leaves it as it is, so that neither a first use nor a complete record costs a refresh.
import { ColonnadeError, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import { type SecretUse, type UsedLookup, usesEverything } from '@colonnade/estate-store';
import {
  type EstateLookup,
  getInventoryGrains,
  listGrainPaths,
  pickGrains,
  resolveLookup,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { digestLookupSecrets, digestRecord, digestValue } from './digest.ts';

/** `scopes` are the minion's under `auto`, in the order of a merge. */
export type MinionScopes = {
  view: EstateLookup;
  master: string;
  minionId: string;
  scopes: readonly string[];
};

export type Lookup = Omit<UsedLookup, 'day' | 'digest'>;

export function digestMinionLookups(minion: MinionScopes, use: SecretUse | undefined): string | undefined {
  if (use !== undefined && !usesEverything(use)) return digestUsedLookups(minion, use);
  // The scopes alone won't do, because undoing a change can bring back the digest that the record started from.
  const baseDigest = digestLookupSecrets(minion.view, minion, minion.scopes);
  return digestUsedLookups(minion, { baseDigest, lookups: use?.lookups ?? [] });
}

/** Takes the record as complete. */
export function digestUsedLookups(
  minion: MinionScopes,
  { baseDigest, lookups }: Pick<SecretUse, 'baseDigest' | 'lookups'>,
): string | undefined {
  const changed = lookups.flatMap((lookup) => {
    const digest = digestLookup(minion, lookup);
    return digest === lookup.digest ? [] : [[lookup.name, lookup.env ?? null, digest]];
  });
  return changed.length === 0 ? baseDigest : digestValue([baseDigest ?? null, changed]);
}

/** Covers the records and grains that make up a lookup's value, but not those that they override. */
export function digestLookup(minion: MinionScopes, lookup: Lookup): string {
  const { view, master, minionId } = minion;
  try {
    // A change to a master's environments starts no generation, so it must not change the digest.
    const result = resolveLookup(
      lookup,
      listSearchedScopes(minion, lookup).map(view.scope),
      lookup.env === undefined ? [] : [lookup.env],
    );
    if (result.kind !== 'found') return result.kind;
    const keys = toLayeredPillarKeys(result.merged).filter(({ name }) => name !== MERGE_OPTIONS_PILLAR);
    const paths = listGrainPaths(keys);
    return digestValue([
      keys.map(({ strategy, layers }) => [layers.length > 1 ? strategy : null, ...layers.map(digestRecord)]),
      paths.length === 0 ? null : pickGrains(getInventoryGrains(view.inventory(master, minionId)), paths),
    ]);
  } catch (error) {
    // A damaged outline fails only the lookups that use it.
    if (error instanceof ColonnadeError) return 'invalid';
    throw error;
  }
}

/** As with ordinary pillars, a change outside the minion's own scopes refreshes nobody. */
function listSearchedScopes({ view, master, minionId, scopes }: MinionScopes, { pillarenv }: Lookup) {
  const minion = view.minion(master, minionId);
  if (pillarenv === undefined || minion === undefined) return scopes;
  return resolveScopes(pillarenv, minion, view.tree()).scopes.filter((scope) => scopes.includes(scope));
}
