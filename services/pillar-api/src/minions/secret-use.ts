import type { Lookup } from '@colonnade/contracts';
import { type EstateStore, usesEverything } from '@colonnade/estate-store';
import { formatMinionKey, type MinionKey } from './reach.ts';

export type SecretUseStore = Pick<
  EstateStore,
  'getSecretUses' | 'listMinionsNewSince' | 'listSecretUserKeys' | 'listUnknownUseKeys'
>;

/** `isAssumed` means that the minion may also use any other secret in its scopes. */
type MinionLookups = { lookups: readonly Lookup[]; isAssumed: boolean };

/**
 * Returns the minions that use one of these secrets, or may use any, as `master/id`.
 * @param collections leaves out the other minions that may use any
 */
export async function readPossibleUsers(
  store: SecretUseStore,
  names: Iterable<string>,
  collections: readonly string[] | undefined,
): Promise<Set<string>> {
  // In this order, a record that is completed between the two reads is still found.
  const unknown = await store.listUnknownUseKeys(collections);
  return new Set([...unknown, ...(await store.listSecretUserKeys([...names]))]);
}

/** Returns a function that lists the lookups of each minion, in the same order. Use it for one request only. */
export function createMinionLookupReader(
  store: SecretUseStore,
): (minions: readonly MinionKey[]) => Promise<MinionLookups[]> {
  let newKeys: ReadonlySet<string> | undefined;
  return async (minions) => {
    const uses = minions.length === 0 ? [] : await store.getSecretUses(minions);
    const unreported = uses.find((use) => usesEverything(use) && use.lookups.length === 0);
    if (unreported !== undefined) newKeys ??= await store.listMinionsNewSince(unreported.voidedTick);
    return uses.map((use) => {
      // No report about a minion that was registered since can have been lost, so it has nothing to lose.
      const isUnused = use.lookups.length === 0 && newKeys?.has(formatMinionKey(use)) === true;
      return { lookups: use.lookups, isAssumed: usesEverything(use) && !isUnused };
    });
  };
}
