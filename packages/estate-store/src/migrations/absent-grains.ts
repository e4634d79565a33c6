// Up to 0.7.0, an inventory didn't say which grains its master had looked for. This works that out from the master's
// reports and its other inventories, so that a minion that lacks a grain that is sent keeps its pillar.
import type { InventoryFacts } from '@colonnade/contracts';
import { getFactGrains, isBuiltFromGrains, withAbsentGrains } from '@colonnade/contracts/basics';
import { isMapping, type Value } from '@colonnade/value';

/**
 * Collects the grains that one master sends, and then completes each of its inventories. `deploy` uses it too, to
 * predict the result.
 */
export function createAbsentGrainMigration(reportedGrains: Iterable<string>) {
  const sentGrains = new Set(reportedGrains);
  return {
    collect(facts: Value): void {
      for (const name of Object.keys(getFactGrains(asMastersFacts(facts)))) sentGrains.add(name);
    },
    /** Returns undefined if the inventory stays as it is. */
    complete(facts: Value): Value | undefined {
      const before = asMastersFacts(facts);
      if (before === undefined || before.absent_grains !== undefined) return undefined;
      const after = withAbsentGrains(before, sentGrains);
      return after.absent_grains && (after as Value);
    },
  };
}

/** @param hosts the field of that name in a master's report */
export function listReportedGrains(hosts: string | null | undefined): string[] {
  const report: { hosts: { setup?: { inventory_grains?: string[] } }[] } = JSON.parse(
    hosts ?? '{"hosts":[]}',
  );
  return report.hosts.flatMap(({ setup }) => setup?.inventory_grains ?? []);
}

/** Returns undefined for another program's inventory, which says nothing about what the master sends. */
function asMastersFacts(facts: Value): InventoryFacts | undefined {
  return isMapping(facts) && isBuiltFromGrains(facts as InventoryFacts)
    ? (facts as InventoryFacts)
    : undefined;
}
