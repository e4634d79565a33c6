import type { InventoryFacts } from '@colonnade/contracts';
import type { CollectionRecord, EstateStore, OutboxDraft } from '@colonnade/estate-store';
import { canMatchMissingGrain, findUndecidedMemberships, memoize } from '@colonnade/merge';
import { indexCollections } from '../estate/collection-index.ts';
import { buildMinionEvent } from '../estate/estate-events.ts';
import { batchKeys } from '../estate/key-batches.ts';
import { type ChangeEvaluation, filterChangesByKind } from '../estate/pipeline-types.ts';
import { formatMinionKey } from '../minions/reach.ts';

const hasRuleOnMissingGrains = memoize((collections: readonly CollectionRecord[]) =>
  collections.some(canMatchMissingGrain),
);

/**
 * An inventory can make a grain known or unknown, and so end or cause a minion's failure without changing any of its
 * memberships. Returns the events that make hooks and subscribers refresh such minions.
 */
export async function announceUndecidedMemberships(
  store: Pick<EstateStore, 'listCollections' | 'pickMinions' | 'pickInventories'>,
  { mutations, ruled }: Pick<ChangeEvaluation, 'mutations' | 'ruled'>,
): Promise<OutboxDraft[]> {
  const written = new Map(
    mutations.flatMap((mutation) =>
      mutation.kind === 'inventory.put'
        ? [[formatMinionKey(mutation.record), mutation.record.facts as InventoryFacts] as const]
        : [],
    ),
  );
  if (written.size === 0) return [];
  const records = await store.listCollections();
  if (!hasRuleOnMissingGrains(records)) return [];
  const { collections } = indexCollections(records);
  // A minion whose memberships change gets an event anyway.
  const announced = new Set(
    filterChangesByKind(ruled.records, 'minion').flatMap(({ after }) =>
      after ? formatMinionKey(after) : [],
    ),
  );
  const events: OutboxDraft[] = [];
  for await (const keys of batchKeys(new Set(written.keys()).difference(announced))) {
    const stored = await store.pickInventories(keys);
    for (const [key, minion] of await store.pickMinions(keys)) {
      if (minion === undefined) continue;
      const fails = (facts: InventoryFacts | undefined) =>
        findUndecidedMemberships(minion, collections, () => facts).length > 0;
      if (fails(stored.get(key)?.facts as InventoryFacts | undefined) !== fails(written.get(key)))
        events.push(buildMinionEvent('minion.updated', minion, written.get(key)));
    }
  }
  return events;
}
