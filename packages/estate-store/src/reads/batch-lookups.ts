import type { BatchLookups } from '../port-bulk.ts';
import type { ReadRunner } from './records.ts';

/** Reads records by their keys or places, for the store and for its views. */
export function createBatchLookups(read: ReadRunner): Omit<BatchLookups, 'listCollections'> {
  return {
    pickPillars: (selector) => read((rows) => rows.find('pillars', { where: selector })),
    pickMinions: (keys) => read((rows) => rows.getAll('minions', keys)),
    pickInventories: (keys) => read((rows) => rows.getAll('inventories', keys)),
    pickMinionRange: (master, id, limit) =>
      read((rows) => rows.find('minions', { where: { master, id }, limit })),
    pickMinionKeys: (selector) => read((rows) => rows.findMinionKeys(selector)),
  };
}
