import type { PillarRecord } from '@colonnade/contracts/records';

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

function applyRecord(existing: MergedKey | undefined, record: PillarRecord): MergedKey {
  if (existing === undefined) return { winner: record, overrode: [] };
  const below = [existing.winner, ...existing.overrode];
  return { winner: record, overrode: below.filter((other) => other.pid !== record.pid) };
}
