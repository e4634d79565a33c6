// A value is dropped after a leak, so no restore may bring it back.
import { readOutline } from '@colonnade/contracts';
import type { EstateStore, PillarRecord } from '@colonnade/estate-store';
import type { Value, ValueObject } from '@colonnade/value';
import { getRecipe, listDroppedRecipes, listMarkers, mapMarkers } from '@colonnade/value/outline';
import { updateMarkerState } from '../secrets/outlines/generated-state.ts';
import { getMarkerTimeMs } from './slots.ts';

type DroppedRecipe = ReturnType<typeof listDroppedRecipes>[number];

const VERSIONS_PER_PAGE = 50;

/** Records that a shared value and all before it are dropped, even if they came from a host whose clock is ahead. */
export function markAsDropped(marker: ValueObject): ValueObject {
  const earlierMs = ['made_at', 'dropped_at'].map((time) => (getMarkerTimeMs(marker, time) ?? 0) + 1);
  return updateMarkerState(marker, {
    dropped_at: new Date(Math.max(Date.now(), ...earlierMs)).toISOString(),
  });
}

/** Finds a version's recipes whose values were dropped later. Any later version may be the only one that says so. */
export async function findDroppedRecipes(
  store: Pick<EstateStore, 'listVersions'>,
  { pid, tick, value }: Pick<PillarRecord, 'pid' | 'tick' | 'value'>,
): Promise<DroppedRecipe[]> {
  const outline = readOutline(value)?.value ?? null;
  if (!listMarkers(outline).some(({ tag }) => tag === '!generate')) return [];
  const dropped = new Map<string, DroppedRecipe>();
  for (let after = tick; ;) {
    const versions = await store.listVersions(pid, { after, limit: VERSIONS_PER_PAGE });
    for (const later of versions)
      for (const recipe of listDroppedRecipes(outline, readOutline(later.value)?.value ?? null))
        dropped.set(JSON.stringify(recipe.path), recipe);
    if (versions.length < VERSIONS_PER_PAGE) return [...dropped.values()];
    after = versions.at(-1)?.tick ?? after;
  }
}

/** Carries drops over to a restored outline, so that a minion that still has its own dropped value gets a new one. */
export function keepDrops(outline: Value, dropped: readonly DroppedRecipe[]): Value {
  const times = new Map(dropped.map(({ path, droppedAt }) => [JSON.stringify(path), droppedAt]));
  return mapMarkers(outline, ({ path, marker }) => {
    const time = times.get(JSON.stringify(path));
    if (time === undefined) return marker;
    const isPerMinion = getRecipe(marker).per === 'minion';
    return updateMarkerState(marker, { ...(isPerMinion && { rotated_at: time }), dropped_at: time });
  });
}
