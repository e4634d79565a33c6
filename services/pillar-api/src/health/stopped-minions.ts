// Finds the minions that a stop of an export applies to, whether or not they have asked for a pillar yet.
import {
  collectionEnv,
  isExportStopPillarName,
  isServiceMember,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
  parseEnv,
} from '@colonnade/contracts';
import {
  type ChangeKey,
  type Clock,
  type CollectionRecord,
  type EstateStore,
  type EstateView,
  type PillarRecord,
  splitMinionKey,
} from '@colonnade/estate-store';
import type { ExportStoppedMinion } from '@colonnade/health';
import {
  AUTO_ENV,
  BASE_ENV,
  createCollectionTree,
  describeStop,
  isHiddenKey,
  isStopActive,
  isStopLifted,
  listStopReferences,
  memoize,
  mergeScopes,
  resolveScopes,
  toLayeredPillarKeys,
} from '@colonnade/merge';
import { coalesceCalls } from '@colonnade/service-kit';
import { batchKeys } from '../estate/key-batches.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { formatMinionKey } from '../minions/reach.ts';
import { findMastersWithExportStops } from '../minions/unplaced.ts';
import { findOutdatedPlacements } from './outdated-placements.ts';

type SharedStops = Awaited<ReturnType<typeof readSharedStops>>;

/** While the stops stay the same, the returned function reads only the minions that have changed since its last call. */
export function createExportStoppedMinionFinder({
  store,
}: {
  store: EstateStore;
}): () => Promise<ExportStoppedMinion[]> {
  let last: { clock: Clock; sharedStops: SharedStops; stopped: ExportStoppedMinion[] } | undefined;
  return coalesceCalls(async () => {
    if (findMastersWithExportStops(await store.listCollections()).length === 0) return [];
    const { clock, changed } = await readClockAndChangedKeys(store, last?.clock);
    await using view = await store.openView();
    const keys = changed === 'all' ? undefined : changed.map(toMinionKey);
    const sharedStops =
      last && keys?.includes(undefined) === false ? last.sharedStops : await readSharedStops(view);
    const previous = keys && last?.sharedStops.version === sharedStops.version ? last.stopped : undefined;
    const keysToCheck = new Set(sharedStops.isEmpty ? [] : previous ? keys : await view.pickMinionKeys({}));
    const stopped = previous?.filter(({ minion }) => !keysToCheck.has(minion)) ?? [];
    for await (const batch of batchKeys([...keysToCheck].filter((key) => key !== undefined)))
      stopped.push(...(await findStopped(view, sharedStops, batch)));
    last = { clock, sharedStops, stopped };
    return stopped;
  });
}

/** Returns undefined for a change that may concern more than one minion. */
function toMinionKey(key: ChangeKey): string | undefined {
  const rest = key.slice(key.indexOf(':') + 1);
  if (/^(?:minion|inventory):/u.test(key)) return formatMinionKey(splitMinionKey(rest));
  const env = key.startsWith('scope:') ? parseEnv(rest) : undefined;
  return env?.kind === 'minion' ? formatMinionKey({ master: env.master, id: env.minionId }) : undefined;
}

/** Reads the shared pillars that set or lift a stop. */
async function readSharedStops(view: EstateView) {
  const collections = await view.listCollections();
  const scopes = [BASE_ENV, ...collections.map(({ id, owner }) => collectionEnv(id, owner))];
  const pick = async (filter: { name: string[] } | { isSecret: true }) =>
    (
      await Array.fromAsync(batchKeys(scopes), (pillarenv) => view.pickPillars({ pillarenv, ...filter }))
    ).flat();
  const stops = (await pick({ isSecret: true })).filter(({ name }) => isExportStopPillarName(name));
  const required = stops.flatMap(listStopReferences).flatMap(({ keys }) => keys[1] ?? []);
  const names = [...new Set([MERGE_OPTIONS_PILLAR, ...stops.map(({ name }) => name), ...required])];
  const pillars = await pick({ name: names });
  const parents = collections.flatMap(({ id, parentId }) => (parentId ? [id, parentId] : []));
  const version = JSON.stringify([parents, pillars.map(({ pid, tick }) => [pid, tick])]);
  return { isEmpty: stops.length === 0, names, version, shared: groupByScope(pillars) };
}

const getTree = memoize((collections: readonly CollectionRecord[]) => createCollectionTree(collections));

async function findStopped(
  view: EstateView,
  { names, shared }: SharedStops,
  keys: readonly string[],
): Promise<ExportStoppedMinion[]> {
  const minions = [...(await view.pickMinions(keys)).values()]
    .filter((minion) => minion !== undefined)
    .filter((minion) => !isServiceMember(minion));
  const pillarenv = minions.map(({ master, id }) => minionEnv(id, master));
  const ownPillars = groupByScope(await view.pickPillars({ pillarenv, name: names }));
  const tree = getTree(await view.listCollections());
  const stopped = minions.flatMap((minion) => {
    const { scopes } = resolveScopes(AUTO_ENV, minion, tree);
    const mergedKeys = toLayeredPillarKeys(
      mergeScopes(scopes, (scope) => shared.get(scope) ?? ownPillars.get(scope) ?? []),
    );
    return mergedKeys.flatMap((key) => {
      if (!isExportStopPillarName(key.name) || isStopLifted(key)) return [];
      return key.layers
        .slice(-1)
        .flatMap(listStopReferences)
        .filter((stop) =>
          isStopActive(stop, (name) => mergedKeys.find((candidate) => candidate.name === name)),
        )
        .map((stop) => ({
          minion: formatMinionKey(minion),
          reason: describeStop(stop),
          isPartial: isHiddenKey(key),
        }));
    });
  });
  return [...stopped, ...(await findOutdatedPlacements(view, [...shared.values()].flat(), minions))];
}

function groupByScope(pillars: readonly PillarRecord[]): Map<string, PillarRecord[]> {
  return Map.groupBy(pillars, ({ pillarenv }) => pillarenv);
}
