// Finds the minions that a rule adds only through an unknown grain, judged by the inventories that the store's migration
// will leave.
import { formatShortList, type InventoryFacts } from '@colonnade/contracts';
import { listGrainsThatNoMinionHas } from '@colonnade/contracts/handover';
import { createAbsentGrainMigration } from '@colonnade/estate-store';
import {
  canMatchMissingGrain,
  describeUndecidedMembership,
  findUndecidedMemberships,
} from '@colonnade/merge';
import { parseValue } from '@colonnade/value';
import type { Installation } from '../installation.ts';
import { callApi, fetchAllPages } from '../servers/http.ts';

type CollectionView = { id: string; rule?: object };
type MinionView = { master: string; id: string; rule_collections?: string[] };
type InventoryView = { master: string; minion_id: string; facts: object; received_at: string };
type MasterView = { hosts?: { findings: { code: string; message: string }[] }[] };

const MAX_LISTED_MINIONS = 50;

export async function findUnknownGrainObstacles(site: Installation, api: string): Promise<string[]> {
  const collections = new Map(
    (await fetchAllPages<CollectionView>(site, `${api}/collections`))
      .flatMap(({ id, rule }) => (rule ? [[id, { rule: JSON.stringify(rule) }] as const] : []))
      .filter(([, collection]) => canMatchMissingGrain(collection)),
  );
  if (collections.size === 0) return [];
  const members = (await fetchAllPages<MinionView>(site, `${api}/minions`)).filter(({ rule_collections }) =>
    rule_collections?.some((id) => collections.has(id)),
  );
  if (members.length === 0) return [];
  const factsByMinion = await predictInventories(site, api);
  const failures = members.flatMap(({ master, id, rule_collections: byRule = [] }) => {
    const minion = `${master}/${id}`;
    const memberships = findUndecidedMemberships({ master, id, byRule }, collections, () =>
      factsByMinion.get(minion),
    );
    return memberships.map((membership) => ({ membership, minion }));
  });
  return [...Map.groupBy(failures, ({ membership }) => JSON.stringify(membership)).values()].flatMap(
    (group) => {
      const minions = formatShortList(
        group.map(({ minion }) => minion),
        MAX_LISTED_MINIONS,
      );
      return group[0] ? describeUndecidedMembership(group[0].membership, minions) : [];
    },
  );
}

async function predictInventories(site: Installation, api: string): Promise<Map<string, InventoryFacts>> {
  const inventories = await fetchAllPages<InventoryView>(site, `${api}/inventories`);
  const factsByMinion = new Map<string, InventoryFacts>();
  for (const [master, views] of Map.groupBy(inventories, (inventory) => inventory.master)) {
    const { hosts = [] } = await callApi<MasterView>(site, `${api}/masters/${master}`);
    const findings = hosts.flatMap((host) => host.findings);
    const migration = createAbsentGrainMigration(undefined, findings.flatMap(listGrainsThatNoMinionHas));
    // Rules tell integers from other numbers, which `JSON.parse` doesn't.
    const stored = views.map(
      ({ minion_id, facts, received_at }) =>
        [minion_id, parseValue(JSON.stringify(facts)), Date.parse(received_at)] as const,
    );
    for (const [, facts, atMs] of stored) migration.collect(facts, atMs);
    for (const [id, facts, atMs] of stored)
      factsByMinion.set(`${master}/${id}`, (migration.complete(facts, atMs) ?? facts) as InventoryFacts);
  }
  return factsByMinion;
}
