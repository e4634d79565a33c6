import { decodeTree, zInventoryFacts } from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { findEffects } from '../effects/effects.ts';
import { GRAINS } from '../effects/graph.ts';
import { inPieces } from '../effects/pieces.ts';
import { hasOutlines } from '../effects/reference-cache.ts';
import type { Write } from '../estate/change.ts';
import { minionEvent } from '../estate/estate-events.ts';
import { keyOf } from '../minions/reach.ts';
import type { EffectParts } from './checks/effects.ts';

/**
 * Finds the inventories that change a pillar through its references to grains. Protections hold them, and their
 * minions get a `minion.updated`, which makes hooks and subscribers refresh them.
 * @throws ColonnadeError as `findEffects`
 */
export async function completeGrains(
  { store, references }: EffectParts,
  mutations: readonly Mutation[],
): Promise<Required<Write>> {
  const sent = mutations.filter((one) => one.kind === 'inventory.put');
  if (sent.length === 0 || !(await hasOutlines(store)) || !(await references()).referrers.has(GRAINS))
    return { mutations, events: [] };
  const affected = new Set<string>();
  await findEffects(store, references, sent, { onAffected: (minion) => affected.add(keyOf(minion)) });

  const facts = new Map(sent.map(({ record }) => [keyOf(record), record.facts]));
  const events = [];
  for await (const keys of inPieces(affected))
    for (const [key, minion] of await store.pickMinions(keys))
      if (minion)
        events.push(minionEvent('minion.updated', minion, decodeTree(zInventoryFacts, facts.get(key))));
  const mark = (one: Mutation): Mutation =>
    one.kind === 'inventory.put' && affected.has(keyOf(one.record)) ? { ...one, isHarmless: false } : one;
  return { mutations: mutations.map(mark), events };
}
