// `minion add --like` lifts a stop by naming the minion in a collection that is meant for other grains. That membership
// outlasts a change of its grains, and then overrides the values that Salt would give it.
import {
  decodeTree,
  EXPORT_STOP_PILLAR,
  FILE_COLLECTION_INFIX,
  isExportStopPillarName,
  TOP_FILE_LABEL,
  UNPROVED_SUFFIX,
  zInventoryFacts,
} from '@colonnade/contracts';
import {
  type EstateView,
  getExplicitCollections,
  type MinionRecord,
  type PillarRecord,
} from '@colonnade/estate-store';
import type { ExportStoppedMinion } from '@colonnade/health';
import { getRuleSet } from '@colonnade/merge';
import { formatMinionKey } from '../minions/reach.ts';

/**
 * Finds the minions that are named in one case of a file, although a rule now selects another for them.
 * @param sharedPillars must include the pillars that lift stops
 */
export async function findOutdatedPlacements(
  view: EstateView,
  sharedPillars: readonly PillarRecord[],
  minions: readonly MinionRecord[],
): Promise<ExportStoppedMinion[]> {
  const collections = await view.listCollections();
  const cases = new Set(
    collections
      .filter(
        ({ id, name, rule }) => rule && id.includes(FILE_COLLECTION_INFIX) && !name.endsWith(UNPROVED_SUFFIX),
      )
      .map(({ id }) => id),
  );
  const listNamedCases = (minion: MinionRecord) =>
    getExplicitCollections(minion).filter((id) => cases.has(id));
  const placedMinions = minions.filter((minion) => listNamedCases(minion).length > 0);
  if (placedMinions.length === 0) return [];
  const lifts = sharedPillars.filter(({ name, tgtId }) => isExportStopPillarName(name) && cases.has(tgtId));
  const listLiftedStops = (ids: readonly string[]) =>
    new Set(lifts.filter(({ tgtId }) => ids.includes(tgtId)).map(({ name }) => name));
  const inventories = await view.pickInventories(placedMinions.map(formatMinionKey));
  return placedMinions.flatMap((minion) => {
    const inventory = inventories.get(formatMinionKey(minion));
    if (inventory === undefined) return [];
    const facts = decodeTree(zInventoryFacts, inventory.facts);
    const matches = getRuleSet(collections).findMatches({ master: minion.master, id: minion.id, facts });
    const mismatches = listNamedCases(minion).filter((id) => !matches.includes(id));
    const endedStops = listLiftedStops(mismatches).intersection(listLiftedStops(matches));
    // Lifting the top file's stop also named the minion in the model's files.
    const outdated = endedStops.has(`${EXPORT_STOP_PILLAR}/${TOP_FILE_LABEL}`)
      ? mismatches
      : mismatches.filter((id) => !listLiftedStops([id]).isDisjointFrom(endedStops));
    if (outdated.length === 0) return [];
    const flags = outdated.map((id) => `--collection ${id}`).join(' ');
    const reason = `A minion was added to a collection for other grains than it has now. Run colonnade minion remove ${minion.master} MINION ${flags}`;
    return [{ minion: formatMinionKey(minion), reason, isPartial: true, isMisplaced: true }];
  });
}
