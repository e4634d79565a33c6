// Up to 0.7.0, an inventory didn't say which grains its master had looked for. This works that out from the master's
// reports and its other inventories, so that a minion that lacks a grain that is sent keeps its pillar.
import type { InventoryFacts } from '@colonnade/contracts';
import { getFactGrains, isBuiltFromGrains, withAbsentGrains } from '@colonnade/contracts/basics';
import { isMapping, type Value } from '@colonnade/value';

/** A master resends an inventory daily, so one that lags another by more than this may predate a change of options. */
const STALE_AFTER_MS = 2 * 86_400_000;

/**
 * Collects the grains that one master sends, and then completes each of its inventories. `deploy` uses it too, to
 * predict the result.
 * @param reportedGrains the master's own list, which overrules its inventories
 * @param unseenGrains without that list, the grains that are sent although no inventory may show them
 */
export function createAbsentGrainMigration(
  reportedGrains: readonly string[] | undefined,
  unseenGrains: readonly string[] = [],
) {
  const lastSeenMs = new Map<string, number>();
  const listSeenSince = (sinceMs: number) =>
    [...lastSeenMs].flatMap(([name, atMs]) => (atMs >= sinceMs ? name : []));
  return {
    collect(facts: Value, receivedAtMs: number): void {
      for (const name of Object.keys(getFactGrains(asMastersFacts(facts))))
        lastSeenMs.set(name, Math.max(receivedAtMs, lastSeenMs.get(name) ?? 0));
    },
    /** Returns undefined if the inventory stays as it is. */
    complete(facts: Value, receivedAtMs: number): Value | undefined {
      const before = asMastersFacts(facts);
      if (before === undefined || before.absent_grains !== undefined) return undefined;
      const sentGrains = reportedGrains ?? [...unseenGrains, ...listSeenSince(receivedAtMs - STALE_AFTER_MS)];
      const after = withAbsentGrains(before, sentGrains);
      return after.absent_grains && (after as Value);
    },
  };
}

/** Returns undefined for another program's inventory, which says nothing about what the master sends. */
function asMastersFacts(facts: Value): InventoryFacts | undefined {
  return isMapping(facts) && isBuiltFromGrains(facts as InventoryFacts)
    ? (facts as InventoryFacts)
    : undefined;
}
