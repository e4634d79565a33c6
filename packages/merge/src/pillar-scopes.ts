import { type MergedRecords, mergeScopes } from './merge-scopes.ts';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  listOrdinaryPillars,
  pickRecords,
  type Scope,
  withReferencedNames,
} from './scope-index.ts';

/** Like `mergeScopes`, but leaves out the lookup secrets that cannot affect the pillar. */
export function mergePillarScopes(
  pillarenvs: readonly string[],
  getScope: (pillarenv: string) => Scope,
): MergedRecords {
  const scopes = pillarenvs.map(getScope);
  if (scopes.every((scope) => listLookupSecrets(scope).length === 0))
    return mergeScopes(pillarenvs, getScope);
  const names = withReferencedNames(scopes, scopes.flatMap(listMentionedLookupNames));
  return mergeScopes(pillarenvs, (pillarenv) => {
    const scope = getScope(pillarenv);
    return [...listOrdinaryPillars(scope), ...pickRecords(listLookupSecrets(scope), names)];
  });
}
