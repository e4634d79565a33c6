// Serializes inventories and approved rules. If they could overlap, each would be checked without the other, and
// together they could put a protected minion in a collection without anyone's approval.
import { minionEnv } from '@colonnade/contracts';
import type { WriteBasis } from '@colonnade/estate-store';
import { valuesEqual } from '@colonnade/value';
import type { Estate } from '../estate/estate.ts';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import type { ClockCache } from './clock.ts';
import { computeInventoryBasis, computeRuleBasis } from './conflict-claims.ts';
import { ENTRY_POINT_RULES } from './entry-points.ts';

/** Call this before reading the rules and inventories. A proposal needs the result only if it does change a rule. */
export async function readRuleBasis(
  { store, clock }: { store: Estate['store']; clock: Pick<ClockCache, 'read'> },
  { door, proposal, mutations }: ChangeRequest,
): Promise<WriteBasis | undefined> {
  if (proposal !== undefined)
    return mutations.some(({ kind }) => kind.startsWith('collection.'))
      ? computeRuleBasis(await clock.read())
      : undefined;
  // Through any other entry point, a protection holds every inventory of its minions.
  const inventoryPut = ENTRY_POINT_RULES[door].passesHarmless
    ? mutations.find((mutation) => mutation.kind === 'inventory.put')
    : undefined;
  if (inventoryPut === undefined || (await store.listProtections()).length === 0) return undefined;
  const { master, id, facts } = inventoryPut.record;
  const currentClock = await clock.read();
  const stored = await store.getInventory(master, id);
  return computeInventoryBasis(
    currentClock,
    minionEnv(id, master),
    stored === undefined || !valuesEqual(stored.facts, facts),
  );
}
