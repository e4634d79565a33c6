// A scope can hold thousands of lookup secrets. Its index keeps a request from paying for those that it doesn't use.
import { getLookupName, isLookupSecret } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { listReferencedNames } from './delivery.ts';
import { unlessInvalid } from './unless-invalid.ts';

/** The pillars of one pillarenv. Its indexes are cached, so a change must replace the array. */
export type Scope = readonly PillarRecord[];

/** Caches a function of a scope or a stored record, both of which are immutable. */
export function memoize<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const cache = new WeakMap<K, V>();
  return (key) => {
    const value = cache.get(key) ?? compute(key);
    cache.set(key, value);
    return value;
  };
}

type ScopeTrie<V> = { value?: V; next: WeakMap<Scope, ScopeTrie<V>> };

/** Like `memoize`, for a list of scopes. A result is dropped along with any of them. */
export function memoizeByScopes<V>(
  compute: (scopes: readonly Scope[]) => V,
): (scopes: readonly Scope[]) => V {
  const root: ScopeTrie<V> = { next: new WeakMap() };
  return (scopes) => {
    let node = root;
    for (const scope of scopes) {
      const child: ScopeTrie<V> = node.next.get(scope) ?? { next: new WeakMap() };
      node.next.set(scope, child);
      node = child;
    }
    node.value ??= compute(scopes);
    return node.value;
  };
}

export const listLookupSecrets = memoize((scope: Scope) => scope.filter(isReadableLookupSecret));

export const listOrdinaryPillars = memoize((scope: Scope) =>
  scope.filter((record) => !isReadableLookupSecret(record)),
);

/** Lists the names of the lookup secrets that a scope's ordinary pillars may refer to, or share a name with. */
export const listMentionedLookupNames = memoize((scope: Scope) =>
  listOrdinaryPillars(scope)
    .flatMap((record) => [record.name, ...listReadableReferences(record)])
    .filter((name) => getLookupName(name) !== undefined),
);

export const indexByName = memoize((scope: Scope) => Map.groupBy(scope, ({ name }) => name));

export function pickRecords(scope: Scope, names: Iterable<string>): PillarRecord[] {
  return [...names].flatMap((name) => indexByName(scope).get(name) ?? []);
}

/** Returns the names, and all those that their pillars refer to, directly or indirectly. */
export function withReferencedNames(scopes: readonly Scope[], names: Iterable<string>): Set<string> {
  const found = new Set(names);
  // The loop also visits the names that it adds.
  for (const name of found)
    for (const record of scopes.flatMap((scope) => pickRecords(scope, [name])))
      for (const referenced of listReadableReferences(record)) found.add(referenced);
  return found;
}

/** Like `listReferencedNames`, but a damaged outline refers to nothing. */
export function listReadableReferences(record: PillarRecord): string[] {
  return unlessInvalid(() => listReferencedNames(record)) ?? [];
}

/** A damaged outline counts as an ordinary pillar. */
export function isReadableLookupSecret(record: PillarRecord): boolean {
  return unlessInvalid(() => isLookupSecret(record)) ?? false;
}
