import type { NewestVersionsQuery, VersionSource } from '../records/history-rows.ts';
import type { VersionMetadata } from '../records/pillars.ts';
import type { RowStore } from '../records/rows.ts';

const RELOCATION_BATCH_SIZE = 500;

/** Lists the versions that entered, changed in or left these scopes. */
export async function listNewestChanges(
  rows: RowStore,
  scopes: readonly string[],
  query: NewestVersionsQuery,
): Promise<VersionMetadata[]> {
  const inside = await findNewest(rows, scopes, query);
  const departures = await findDepartures(rows, scopes, {
    ...query,
    fromTick: inside[query.limit - 1]?.tick,
  });
  return [...inside, ...departures]
    .sort((a, b) => b.tick - a.tick || (a.pid < b.pid ? -1 : 1))
    .slice(0, query.limit);
}

/** Sorts the whole period only if the page reaches back to its start, so that a long period costs no more. */
async function findNewest(
  rows: RowStore,
  source: VersionSource,
  query: NewestVersionsQuery,
): Promise<VersionMetadata[]> {
  const { sinceMs = -Infinity, ...unbounded } = query;
  const versions = await rows.findNewest(source, unbounded);
  const inPeriod = versions.filter(({ updatedAtMs }) => updatedAtMs >= sinceMs);
  return versions.length < query.limit || inPeriod.length === versions.length
    ? inPeriod
    : await rows.findNewest(source, query);
}

async function findDepartures(
  rows: RowStore,
  scopes: readonly string[],
  query: NewestVersionsQuery,
): Promise<VersionMetadata[]> {
  const departures: VersionMetadata[] = [];
  let { after } = query;
  do {
    const relocations = await findNewest(rows, 'relocations', {
      ...query,
      after,
      limit: RELOCATION_BATCH_SIZE,
    });
    const outside = relocations.filter(({ pillarenv }) => !scopes.includes(pillarenv));
    const everInScope = new Set(
      await rows.filterEverInScopes(
        outside.map(({ pid }) => pid),
        scopes,
      ),
    );
    for (const relocation of outside.filter(({ pid }) => everInScope.has(pid))) {
      const [before] = await rows.findBoundaryVersions([relocation.pid], 'last', relocation.tick - 1);
      if (before !== undefined && scopes.includes(before.pillarenv)) departures.push(relocation);
      if (departures.length === query.limit) return departures;
    }
    after = relocations[RELOCATION_BATCH_SIZE - 1];
  } while (after !== undefined);
  return departures;
}
