import { decodeTree, zInventoryFacts } from '@colonnade/contracts';
import type { InventoryRecord } from '@colonnade/estate-store';
import { inventoryEvent } from '../estate/estate-events.ts';
import type { Write } from '../estate/pipeline-types.ts';

export function draftInventoryDeletion(inventory: InventoryRecord): Required<Write> {
  const { master, id, tick: expect, accepted } = inventory;
  const facts = decodeTree(zInventoryFacts, inventory.facts);
  const state = accepted ? 'accepted' : 'pending';
  return {
    mutations: [{ kind: 'inventory.delete', master, id, expect }],
    events: [inventoryEvent('minion.inventory-deleted', { master, id, facts, state })],
  };
}
