import type { PillarRecord } from '@colonnade/contracts/records';
import {
  listLookupSecrets,
  listMentionedLookupNames,
  listOrdinaryPillars,
  pickRecords,
  type Scope,
  withReferencedNames,
} from './scope-index.ts';

/** The records for one name in a merged pillar: the winner, and the records it overrode, nearest first. */
export type MergedKey = { winner: PillarRecord; overrode: readonly PillarRecord[] };
export type MergedRecords = ReadonlyMap<string, MergedKey>;

/**
 * Applies the scopes in order, so that later values win. The first entry of `overrode` is the record that would win if
 * the winner didn't exist, and so on.
 */
export function mergeScopes(
  scopes: readonly string[],
  listPillars: (scope: string) => readonly PillarRecord[],
): MergedRecords {
  const merged = new Map<string, MergedKey>();
  for (const scope of scopes) {
    for (const record of listPillars(scope))
      merged.set(record.name, applyRecord(merged.get(record.name), record));
  }
  return merged;
}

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

function applyRecord(existing: MergedKey | undefined, record: PillarRecord): MergedKey {
  if (existing === undefined) return { winner: record, overrode: [] };
  const below = [existing.winner, ...existing.overrode];
  return { winner: record, overrode: below.filter((other) => other.pid !== record.pid) };
}
