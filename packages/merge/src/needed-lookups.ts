// A minion can look up every secret of its master, but uses few. These functions cost what it uses.
import { getLookupName } from '@colonnade/contracts';
import { type MergedRecords, mergeScopes } from './merge-scopes.ts';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  listOrdinaryPillars,
  listReadableReferences,
  memoize,
  memoizeByScopes,
  type Scope,
} from './scope-index.ts';

/** If a minion's use is unknown, an explanation still lists this many secrets. */
export const MAX_UNKNOWN_LOOKUPS_LISTED = 20;

/** Each secret's shared value and its values for environments, by the name that a file looks up. */
const indexSecrets = memoize((scope: Scope) =>
  Map.groupBy(listLookupSecrets(scope), ({ name }) => getLookupName(name)),
);

const countSecrets = memoizeByScopes(
  (scopes) => new Set(scopes.flatMap((scope) => [...indexSecrets(scope).keys()])).size,
);

/** Returns the names of these secrets, of those that the pillars mention, and of all that they refer to in any layer. */
export function findNeededLookups(scopes: readonly Scope[], used: readonly string[]): Set<string> {
  const names = new Set([...used, ...toLookupNames(scopes.flatMap(listMentionedLookupNames))]);
  // The loop also visits the names that it adds.
  for (const name of names)
    for (const record of scopes.flatMap((scope) => indexSecrets(scope).get(name) ?? []))
      for (const referenced of toLookupNames(listReadableReferences(record))) names.add(referenced);
  return names;
}

/** Like `mergeScopes`, but only counts the lookup secrets that `findNeededLookups` leaves out, unless they are few. */
export function mergeWithUsedLookups(
  pillarenvs: readonly string[],
  getScope: (pillarenv: string) => Scope,
  used: readonly string[],
): { merged: MergedRecords; omitted: number } {
  const scopes = pillarenvs.map(getScope);
  const withSecrets = scopes.filter((scope) => listLookupSecrets(scope).length > 0);
  const names = [...findNeededLookups(scopes, used)].filter((name) =>
    withSecrets.some((scope) => indexSecrets(scope).has(name)),
  );
  const omitted = countSecrets(withSecrets) - names.length;
  if (omitted <= MAX_UNKNOWN_LOOKUPS_LISTED) return { merged: mergeScopes(pillarenvs, getScope), omitted: 0 };
  const listNeeded = (scope: Scope) => [
    ...listOrdinaryPillars(scope),
    ...names.flatMap((name) => indexSecrets(scope).get(name) ?? []),
  ];
  return { merged: mergeScopes(pillarenvs, (pillarenv) => listNeeded(getScope(pillarenv))), omitted };
}

function toLookupNames(pillarNames: readonly string[]): string[] {
  return pillarNames.flatMap((name) => getLookupName(name) ?? []);
}
