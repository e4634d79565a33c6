// Narrows a change to lookup secrets down to the minions that it can affect.

import { type AffectedTarget, getLookupName, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import { type EstateStore, splitMinionKey } from '@colonnade/estate-store';
import { isReadableLookupSecret } from '@colonnade/merge';
import { compareMinionKeys } from '../minions/reach.ts';
import { readPossibleUsers } from '../minions/secret-use.ts';
import type { ReferenceCache } from './reference-cache.ts';
import { findReachableNames } from './reference-graph.ts';

type Deps = { store: EstateStore; references: ReferenceCache };
type Changes = Extract<AffectedTarget, { kind: 'users' }>['changes'];

/**
 * Lists the minions that use the changed secrets, or may use any, as `master/id` in the store's order. Users outside
 * `collections` are included.
 * @returns undefined if the changes can also reach a minion's pillar
 */
export async function listPossibleUserKeys(
  deps: Deps,
  changes: Changes,
  collections: readonly string[] | undefined,
): Promise<string[] | undefined> {
  const names = await listAffectedNames(deps, changes);
  if (names === undefined) return undefined;
  return [...(await readPossibleUsers(deps.store, names, collections))].sort(compareInStoreOrder);
}

export function compareInStoreOrder(a: string, b: string): number {
  return compareMinionKeys(splitMinionKey(a), splitMinionKey(b));
}

async function listAffectedNames(
  { store, references }: Deps,
  changes: Changes,
): Promise<string[] | undefined> {
  const changed: string[] = [];
  for (const { pid, clock } of changes) {
    const after = await store.getVersion(pid, clock);
    const versions = after?.op === 'create' ? [after] : [after, await store.getVersionBefore(pid, clock)];
    for (const version of versions) {
      if (version === undefined || !isReadableLookupSecret(version)) return undefined;
      changed.push(version.name, LOOKUP_PILLAR_PREFIX + getLookupName(version.name));
    }
  }
  const graph = await references();
  const reached = new Set(changed);
  // A reference reaches an environment's value through the name of the shared one.
  for (let size = 0; size < reached.size;) {
    size = reached.size;
    for (const name of findReachableNames([graph], 'referrers', reached)) {
      const lookupName = getLookupName(name);
      if (lookupName === undefined) return undefined;
      reached.add(name).add(LOOKUP_PILLAR_PREFIX + lookupName);
    }
  }
  // A visible pillar can have the name of a secret.
  for (const name of reached) {
    const range = { from: name, upTo: name, begins: LOOKUP_PILLAR_PREFIX };
    const namesakes = await store.pickPillars({ tgtType: ['root', 'collection', 'minion'], name: range });
    if (!namesakes.every(isReadableLookupSecret)) return undefined;
  }
  return [...new Set([...reached].flatMap((name) => getLookupName(name) ?? []))];
}
