// Decides which grains an inventory names as absent, so that rules can tell them from grains that nobody sends.
import {
  ColonnadeError,
  getFactGrains,
  type InventoryFacts,
  isBuiltFromGrains,
  type MasterStatus,
  withAbsentGrains,
} from '@colonnade/contracts';
import { listReportedGrains, parseMasterHosts } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { type Estate, iterateRows } from '../estate/estate.ts';
import { createRequestlessActor } from '../estate/pipeline-types.ts';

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
  // If a grain disappears, the master may have stopped sending it since its last report.
  const certain = assumed?.filter((name) => !Object.hasOwn(getFactGrains(stored), name));
  return withAbsentGrains(facts, facts.absent_grains ?? certain ?? []);
}

async function readReport(estate: Estate, master: string) {
  return (await estate.store.getMasterReports(await estate.incarnation(), [master]))[0];
}

export async function readReportedGrains(estate: Estate, master: string): Promise<string[] | undefined> {
  return listReportedGrains(await readReport(estate, master));
}

/** Lists the grains that a host has stopped sending. Call this before its status is stored. */
export async function listDroppedGrains(
  estate: Estate,
  { master, host, setup }: MasterStatus,
): Promise<string[]> {
  const sent = setup?.inventory_grains;
  if (sent === undefined) return [];
  const previous = parseMasterHosts(await readReport(estate, master)).hosts.find(
    (other) => other.host === host,
  );
  return previous?.setup?.inventory_grains?.filter((name) => !sent.includes(name)) ?? [];
}

/** Makes these grains unknown wherever they are absent, because nobody would notice if a minion gained one. */
export async function forgetAbsentGrains(
  estate: Estate,
  master: string,
  grains: readonly string[],
): Promise<void> {
  if (grains.length === 0) return;
  const actor = createRequestlessActor('pillar-api');
  for await (const { id, facts, tick } of iterateRows((page) =>
    estate.store.listInventories({ master }, page),
  )) {
    const absent = (facts as InventoryFacts).absent_grains ?? [];
    const kept = absent.filter((name) => !grains.includes(name));
    if (kept.length === absent.length) continue;
    const record = { master, id, facts: withAbsentGrains(facts as InventoryFacts, kept) as Value };
    await estate
      .submit({ door: 'inventory', actor, mutations: [{ kind: 'inventory.put', expect: tick, record }] })
      .catch((error) => {
        // A newer inventory or a protection must not hold up the other minions.
        if (!(error instanceof ColonnadeError) || error.code === 'unavailable') throw error;
      });
  }
}
