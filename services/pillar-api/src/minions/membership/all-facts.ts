import type { InventoryFacts } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { type Estate, iterateRows } from '../../estate/estate.ts';

/** Yields the facts of inventories that are not stored yet, and then those of all stored ones. */
export async function* readAllFacts(
  store: Pick<Estate['store'], 'listInventories'>,
  incomingFacts: readonly Value[],
  signal: AbortSignal | undefined,
): AsyncGenerator<InventoryFacts> {
  for (const facts of incomingFacts) yield facts as InventoryFacts;
  const rows = iterateRows(async (page) => {
    signal?.throwIfAborted();
    return await store.listInventories({}, page);
  });
  for await (const { facts } of rows) yield facts as InventoryFacts;
}
