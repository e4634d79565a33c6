// The digest that hooks see of a minion's lookups. It changes when a value that the minion uses does. A change to the
// record alone leaves it as it is, so that neither a first use nor a complete record costs a refresh. A new epoch
// changes it, because only a refresh brings back the lookups whose reports were lost.
import { MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import { type ScopedLookup, type SecretUse, usesEverything } from '@colonnade/estate-store';
import {
  type EstateLookup,
  getInventoryGrains,
  listGrainPaths,
  pickGrains,
  resolveLookup,
  resolveScopes,
  toLayeredPillarKeys,
  unlessInvalid,
} from '@colonnade/merge';
import { digestLookupSecrets, digestRecord, digestValue } from './digest.ts';

/** `scopes` are the minion's under `auto`, in the order of a merge. */
export type MinionScopes = {
  view: EstateLookup;
  master: string;
  minionId: string;
  scopes: readonly string[];
};

export function digestMinionLookups(minion: MinionScopes, use: SecretUse | undefined): string | undefined {
  if (use !== undefined && !usesEverything(use)) return digestUsedLookups(minion, use);
  const scopeDigest = digestLookupSecrets(minion.view, minion, minion.scopes);
  if (use === undefined) return scopeDigest;
  const baseDigest = scopeDigest && digestValue([use.storeEpoch, scopeDigest]);
  // The scopes alone won't do, because undoing a change can bring back the digest that the record started from.
  return digestUsedLookups(minion, { baseDigest, lookups: use.lookups });
}

/** Yields the digests that the minion's last generation may have, starting with the usual one. */
export function* listRecentDigests(
  minion: MinionScopes,
  use: SecretUse | undefined,
): Generator<string | undefined> {
  if (use !== undefined) yield* [use.baseDigest, use.previousDigest];
  yield digestMinionLookups(minion, use);
  // The generation may be from before the record was voided, or from before the store had records.
  if (use !== undefined && usesEverything(use))
    yield* [digestUsedLookups(minion, use), digestMinionLookups(minion, undefined)];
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
export function digestLookup(minion: MinionScopes, lookup: ScopedLookup): string {
  return unlessInvalid(() => digestSources(minion, lookup)) ?? 'invalid';
}

function digestSources(minion: MinionScopes, lookup: ScopedLookup): string {
  const { view, master, minionId } = minion;
  // A change to a master's environments starts no generation, so it must not change the digest.
  const result = resolveLookup(
    lookup,
    listSearchedScopes(minion, lookup).map(view.scope),
    lookup.env === undefined ? [] : [lookup.env],
  );
  // A lookup has no default, so the minion gets the same whatever the reason for a failure.
  if (result.kind !== 'found') return 'unknown_secret';
  const keys = toLayeredPillarKeys(result.merged).filter(({ name }) => name !== MERGE_OPTIONS_PILLAR);
  const paths = listGrainPaths(keys);
  return digestValue([
    keys.map(({ strategy, layers }) => [layers.length > 1 ? strategy : null, ...layers.map(digestRecord)]),
    paths.length === 0 ? null : pickGrains(getInventoryGrains(view.inventory(master, minionId)), paths),
  ]);
}

/** As with ordinary pillars, a change outside the minion's own scopes refreshes nobody. */
function listSearchedScopes({ view, master, minionId, scopes }: MinionScopes, { pillarenv }: ScopedLookup) {
  const minion = view.minion(master, minionId);
  if (pillarenv === undefined || minion === undefined) return scopes;
  return resolveScopes(pillarenv, minion, view.tree()).scopes.filter((scope) => scopes.includes(scope));
}
