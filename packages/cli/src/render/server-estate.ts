import type { ListResponseItem, TypedApiClient } from '@colonnade/api-client';
import {
  type CollectionRule,
  type InventoryFacts,
  isLookupSecret,
  joinOutline,
  LIMITS,
  LOOKUP_PILLAR_PREFIX,
} from '@colonnade/contracts';
import { joinMemberships, type PillarRecord } from '@colonnade/estate-store';
import {
  canMatchMissingGrain,
  createCollectionTree,
  getInventoryGrains,
  isAtMembershipLimit,
  listPillarGrainPaths,
} from '@colonnade/merge';
import { stringifyCanonical, type Value } from '@colonnade/value';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import { searchPillars } from '../search-pillars.ts';
import { listMinionScopes } from './merge-minion.ts';

/** With more minions, reading everything takes fewer requests. */
const MAX_PICKED_MINIONS = 20;
const MAX_SCOPES_PER_SEARCH = 100;

/**
 * Reads what the merge needs for one master's minions. The API masks secrets, so their values are still missing.
 * @param ids the minions that will be merged, or empty for all. The others are listed, but their pillars may be missing.
 */
export async function readServerEstate(
  api: TypedApiClient,
  master: string,
  ids: readonly string[],
  envs: readonly string[],
) {
  const collections = await api.readAll('GET /collections', {});
  const minions = (await api.readAll('GET /minions', { master })).map(
    ({ id, collections, rule_collections = [] }) => ({
      master,
      id,
      ...joinMemberships(collections, rule_collections),
    }),
  );
  const records = collections.map(({ id, name, parent_id, owner, rule }) => ({
    id,
    name,
    parentId: parent_id ?? undefined,
    owner,
    ...(rule !== undefined && { rule: stringifyCanonical(rule as Value) }),
    tick: 0,
  }));
  const tree = createCollectionTree(records);
  const isFew = ids.length > 0 && ids.length <= MAX_PICKED_MINIONS;
  const picked = isFew ? minions.filter(({ id }) => ids.includes(id)) : undefined;
  const scopes = picked?.flatMap((minion) => listMinionScopes(minion, envs, tree));
  const pillars = await readPillars(api, scopes);
  const usesGrains =
    records.some(canMatchMissingGrain) ||
    minions.some(isAtMembershipLimit) ||
    pillars.some((pillar) => listPillarGrainPaths(pillar).length > 0);
  const inventories = usesGrains ? await readInventories(api, master, picked) : [];
  return {
    tree,
    minions,
    rules: collections.flatMap(({ id, rule }) =>
      rule === undefined ? [] : { id, rule: rule as CollectionRule },
    ),
    hasLookups: pillars.some(isLookupSecret) || (isFew && (await hasLookupSecrets(api))),
    scopes: Map.groupBy(pillars, ({ pillarenv }) => pillarenv),
    facts: new Map(inventories.map(({ minion_id, facts }) => [minion_id, facts as InventoryFacts])),
    grains: new Map(
      inventories.map(({ minion_id, facts }) => [minion_id, getInventoryGrains({ facts: facts as Value })]),
    ),
  };
}

/** @param scopes all by default */
async function readPillars(api: TypedApiClient, scopes?: readonly string[]): Promise<PillarRecord[]> {
  const search = (filter: { scopes?: string[] }) =>
    Array.fromAsync(searchPillars(api, { ...filter, limit: BigInt(LIMITS.pageRows) }), toPillarRecord);
  if (scopes === undefined) return await search({});
  const unread = [...new Set(scopes)];
  const batches: PillarRecord[][] = [];
  while (unread.length > 0) batches.push(await search({ scopes: unread.splice(0, MAX_SCOPES_PER_SEARCH) }));
  return batches.flat();
}

/** @param minions all of the master's by default */
async function readInventories(api: TypedApiClient, master: string, minions?: readonly { id: string }[]) {
  if (minions === undefined) return await api.readAll('GET /inventories', { master });
  const inventories = await Array.fromAsync(minions, ({ id }) =>
    api.tryCall('GET /masters/:master/minions/:id/inventory', { params: { master, id } }),
  );
  return inventories.filter((inventory) => inventory !== undefined);
}

/** A minion without lookup secrets still needs the module, because a lookup may have a default. */
async function hasLookupSecrets(api: TypedApiClient): Promise<boolean> {
  for await (const view of searchPillars(api, { name_prefix: LOOKUP_PILLAR_PREFIX }))
    if (isLookupSecret(toPillarRecord(view))) return true;
  return false;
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
