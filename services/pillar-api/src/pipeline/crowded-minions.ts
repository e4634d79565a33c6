// Follows the minions that more rules match than their memberships have room for.
import { decodeTree, zInventoryFacts } from '@colonnade/contracts';
import {
  type EstateStore,
  getExplicitCollections,
  type MinionRecord,
  type OutboxDraft,
} from '@colonnade/estate-store';
import { countExcessMemberships, type RuleSet } from '@colonnade/merge';
import { buildMinionEvent } from '../estate/estate-events.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { type ChangeEvaluation, type CrowdedMinion, filterChangesByKind } from '../estate/pipeline-types.ts';
import type { MinionWithFacts } from '../minions/membership/candidates.ts';
import { formatMinionKey } from '../minions/reach.ts';

/** A minion as a change leaves it, along with its stored record. */
export type FullMinion = MinionWithFacts & {
  matchedIds: readonly string[];
  before: MinionRecord | undefined;
};

/** @param fullMinions those that are at the limit before or after the change */
export async function findCrowdedMinions(
  store: Pick<EstateStore, 'pickInventories'>,
  storedRules: RuleSet,
  fullMinions: readonly FullMinion[],
): Promise<CrowdedMinion[]> {
  const byKey = new Map(fullMinions.map((full) => [formatMinionKey(full.minion), full]));
  const crowded: CrowdedMinion[] = [];
  for await (const keys of batchKeys(new Set(byKey.keys()))) {
    const inventories = await store.pickInventories(keys);
    for (const key of keys) {
      const { minion, facts, matchedIds, before } = byKey.get(key) as FullMinion;
      const inventory = inventories.get(key);
      const storedFacts = inventory && decodeTree(zInventoryFacts, inventory.facts);
      const storedMatches = storedRules.findMatches({ ...minion, facts: storedFacts });
      const excess = {
        before:
          before && countExcessMemberships(minion.master, getExplicitCollections(before), storedMatches),
        after: countExcessMemberships(minion.master, getExplicitCollections(minion), matchedIds),
      };
      if (excess.before || excess.after) crowded.push({ minion, facts, excess });
    }
  }
  return crowded;
}

/** Crossing the limit ends or causes a failure, even if no membership changes. Returns the events that refresh such minions. */
export function announceCrowdedMinions({
  crowded = [],
  records,
  ruled,
}: Pick<ChangeEvaluation, 'crowded' | 'records' | 'ruled'>): OutboxDraft[] {
  if (crowded.length === 0) return [];
  const announced = new Set(
    filterChangesByKind([...records, ...ruled.records], 'minion').flatMap(({ after }) =>
      after ? formatMinionKey(after) : [],
    ),
  );
  return crowded
    .filter(
      ({ minion, excess }) => !(excess.before && excess.after) && !announced.has(formatMinionKey(minion)),
    )
    .map(({ minion, facts }) => buildMinionEvent('minion.updated', minion, facts));
}
