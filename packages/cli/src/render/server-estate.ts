import type { ListResponseItem, TypedApiClient } from '@colonnade/api-client';
import {
  type CollectionRule,
  type InventoryFacts,
  isLookupSecret,
  joinOutline,
  LIMITS,
} from '@colonnade/contracts';
import { joinMemberships, type PillarRecord } from '@colonnade/estate-store';
import {
  canMatchMissingGrain,
  createCollectionTree,
  getInventoryGrains,
  listPillarGrainPaths,
} from '@colonnade/merge';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import { searchPillars } from '../search-pillars.ts';

/** Reads what the merge needs for one master's minions. The API masks secrets, so their values are still missing. */
export async function readServerEstate(api: TypedApiClient, master: string) {
  const collections = await api.readAll('GET /collections', {});
  const minions = await api.readAll('GET /minions', { master });
  const pillars = await readPillars(api);
  const records = collections.map(({ id, name, parent_id, owner, rule }) => ({
    id,
    name,
    parentId: parent_id ?? undefined,
    owner,
    ...(rule !== undefined && { rule: stringifyCanonical(rule as Value) }),
    tick: 0,
  }));
  const usesGrains =
    records.some(canMatchMissingGrain) || pillars.some((pillar) => listPillarGrainPaths(pillar).length > 0);
  const inventories = usesGrains ? await api.readAll('GET /inventories', { master }) : [];
  return {
    tree: createCollectionTree(records),
    minions: minions.map(({ id, collections, rule_collections = [] }) => ({
      master,
      id,
      ...joinMemberships(collections, rule_collections),
    })),
    rules: collections.flatMap(({ id, rule }) =>
      rule === undefined ? [] : { id, rule: rule as CollectionRule },
    ),
    hasLookups: pillars.some(isLookupSecret),
    scopes: Map.groupBy(pillars, ({ pillarenv }) => pillarenv),
    facts: new Map(inventories.map(({ minion_id, facts }) => [minion_id, facts as InventoryFacts])),
    grains: new Map(
      inventories.map(({ minion_id, facts }) => [minion_id, getInventoryGrains({ facts: facts as Value })]),
    ),
  };
}

function readPillars(api: TypedApiClient): Promise<PillarRecord[]> {
  return Array.fromAsync(searchPillars(api, { limit: BigInt(LIMITS.pageRows) }), toPillarRecord);
}

function toPillarRecord(view: ListResponseItem<'POST /pillars/search'>): PillarRecord {
  const { pid, name, pillarenv, outline, hidden = false } = view;
  const generated = view.tgt_type === 'minion' && isGeneratedPillarName(name);
  return {
    pid,
    name,
    pillarenv,
    tgtType: view.tgt_type,
    tgtId: view.tgt_id,
    value: outline === undefined ? view.value : joinOutline({}, { value: outline, hidden, generated }),
    isSecret: view.is_secret,
    createdBy: view.created_by,
    updatedBy: view.updated_by,
    createdAtMs: Date.parse(view.created_at),
    updatedAtMs: Date.parse(view.updated_at),
    tick: Number(view.clock),
  };
}
