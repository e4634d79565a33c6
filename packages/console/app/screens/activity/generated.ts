import type { PillarView } from '@colonnade/contracts';
import {
  formatReference,
  getGeneratedPillarName,
  isGeneratedPillarName,
  listMarkers,
} from '@colonnade/value/outline';
import { formatCount } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import type { ActivityEntry } from './entry.ts';

/**
 * Replaces the entries for the values of a `per: minion` recipe with one entry for each user. It takes the place and
 * the ID of the newest, so that polling recognizes it.
 * @param pillars the changed pillars. If the recipe is among them, the entry names it
 */
export function collapseGeneratedValueEntries(
  entries: readonly ActivityEntry[],
  pillars: readonly PillarView[],
): ActivityEntry[] {
  const recipes = new Map(pillars.flatMap(listPerMinionRecipes));
  const groups = Map.groupBy(entries, (entry) =>
    isGeneratedPillarName(entry.object) ? JSON.stringify([entry.object, entry.user, entry.action]) : entry,
  );
  return [...groups.values()].flatMap((group) => {
    const [newest] = group;
    if (newest === undefined || group.length === 1) return group;
    const { id, at, kind, user, action, object: name } = newest;
    const verb = action === 'created' ? 'generated' : action;
    const recipe = recipes.get(name) ?? {
      object: name,
      link: linkTo(['activity'], { show: 'pillars', name }),
    };
    const summary = `${verb} ${formatCount(group.length, 'per-minion value')} of`;
    return [{ id, at, kind, user, action: summary, ...recipe, details: { 'Stored as': name } }];
  });
}

/** Returns a pillar's `per: minion` recipes, each with the name that its values are stored under. */
function listPerMinionRecipes({ pid, name, pillarenv, outline = null }: PillarView) {
  if (isGeneratedPillarName(name)) return [];
  return listMarkers(outline).flatMap(({ tag, marker, path }) => {
    const storedName = tag === '!generate' ? getGeneratedPillarName(marker) : undefined;
    if (storedName === undefined) return [];
    const place = describeScope(pillarenv).name;
    return [
      [storedName, { object: formatReference(name, path), link: linkTo(['pillars', pid]), place }] as const,
    ];
  });
}
