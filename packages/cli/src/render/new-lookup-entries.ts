// A master's minions share thousands of lookup secrets, so each minion must cost only those that differ for it.
import { getLookupName, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import {
  memoize,
  memoizeByScopes,
  mergeScopes,
  pickRecords,
  type Scope,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { type LookupEntry, listLookupEntries } from './lookup-entries.ts';

/** A name's records are its shared value and its values for environments. */
const indexByLookupName = memoize((scope: Scope) => {
  const index = Map.groupBy(scope, ({ name }) => getLookupName(name) ?? '');
  index.delete('');
  return index;
});

const listCommonNames = memoizeByScopes((pair) => {
  const [smaller, larger] = pair.map(indexByLookupName).sort((a, b) => a.size - b.size);
  return [...(smaller?.keys() ?? [])].filter((name) => larger?.has(name));
});

/**
 * Returns a function like `listLookupEntries` that leaves out a name once it has listed all of its entries as shared in
 * one scope. They hold for any later minion with the same merge options, unless another of its scopes has the name too.
 * `usedScopes` are those that serve the names that were left out.
 */
export function createNewEntryLister(masterEnvs: readonly string[]) {
  const getUnsettledByOptions = memoize((_scope: Scope) => new Map<string, Set<string>>());

  /** @throws ColonnadeError `value_invalid` */
  return (
    pillarenvs: readonly string[],
    getScope: (pillarenv: string) => Scope,
  ): { entries: LookupEntry[]; usedScopes: Set<string> } => {
    const scopes = pillarenvs.map(getScope);
    const getOptions = (scope: Scope) => pickRecords(scope, [MERGE_OPTIONS_PILLAR]);
    const optionsKey = JSON.stringify(scopes.flatMap(getOptions).map(({ pillarenv }) => pillarenv));
    const getUnsettled = (scope: Scope) =>
      getUnsettledByOptions(scope).getOrInsertComputed(
        optionsKey,
        () => new Set(indexByLookupName(scope).keys()),
      );
    const withLookups = scopes.filter((scope) => indexByLookupName(scope).size > 0);
    const overridden = new Set(
      withLookups.flatMap((scope, i) =>
        withLookups.slice(0, i).flatMap((earlier) => listCommonNames([earlier, scope])),
      ),
    );
    const names = new Set([...withLookups.flatMap((scope) => [...getUnsettled(scope)]), ...overridden]);

    const merged = mergeScopes(pillarenvs, (pillarenv) => {
      const scope = getScope(pillarenv);
      const index = indexByLookupName(scope);
      const records = index.size === 0 ? [] : [...names].flatMap((name) => index.get(name) ?? []);
      return [...getOptions(scope), ...records];
    });
    const entries = listLookupEntries(toLayeredPillarKeys(merged), scopes, masterEnvs);
    for (const [name, ownEntries] of Map.groupBy(entries, (entry) => entry.name)) {
      const pillarenv = ownEntries[0]?.sharedScope;
      if (pillarenv === undefined || overridden.has(name)) continue;
      if (ownEntries.every(({ sharedScope }) => sharedScope === pillarenv))
        getUnsettled(getScope(pillarenv)).delete(name);
    }
    const servesOtherNames = (pillarenv: string) =>
      indexByLookupName(getScope(pillarenv))
        .keys()
        .some((name) => !names.has(name));
    return { entries, usedScopes: new Set(pillarenvs.filter(servesOtherNames)) };
  };
}
