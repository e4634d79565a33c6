import { decodeTree, zInventoryFacts } from '@colonnade/contracts';
import type { InventoryRecord } from '@colonnade/estate-store';
import { buildInventoryEvent } from '../estate/estate-events.ts';
import type { EstateWrite } from '../estate/pipeline-types.ts';

export function draftInventoryDeletion(inventory: InventoryRecord): Required<EstateWrite> {
  const { master, id, tick: expect, accepted } = inventory;
  const facts = decodeTree(zInventoryFacts, inventory.facts);
  const state = accepted ? 'accepted' : 'pending';
  return {
    mutations: [{ kind: 'inventory.delete', master, id, expect }],
    events: [buildInventoryEvent('minion.inventory-deleted', { master, id, facts, state })],
  };
}
