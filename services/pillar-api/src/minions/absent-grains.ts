// Decides which grains a new inventory names as absent, so that rules can tell them from grains that nobody sends.
import { type InventoryFacts, isBuiltFromGrains, withAbsentGrains } from '@colonnade/contracts';
import { parseMasterHosts } from '@colonnade/estate-store';
import type { Estate } from '../estate/estate.ts';

/**
 * Returns the facts to store. If they are built from grains but don't say which ones are absent, the master's reports
 * decide, or else the inventory that they replace.
 */
export function completeAbsentGrains(
  facts: InventoryFacts,
  stored: InventoryFacts | undefined,
  reportedGrains?: readonly string[],
): InventoryFacts {
  const assumed = isBuiltFromGrains(facts) ? (reportedGrains ?? stored?.absent_grains) : undefined;
  return withAbsentGrains(facts, facts.absent_grains ?? assumed ?? []);
}

/** Returns the custom grains that every sending host of a master reports, or undefined if none has said. */
export async function readReportedGrains(estate: Estate, master: string): Promise<string[] | undefined> {
  const [report] = await estate.store.getMasterReports(await estate.incarnation(), [master]);
  const lists = parseMasterHosts(report).hosts.flatMap(({ setup, isSilent }) =>
    isSilent || setup?.inventory_grains === undefined ? [] : [setup.inventory_grains],
  );
  return lists[0]?.filter((name) => lists.every((list) => list.includes(name)));
}
