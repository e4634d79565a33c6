import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type AffectedMinionInfo,
  type AffectedTarget,
  decodeTree,
  estateListAffectedMinions,
  zInventoryFacts,
} from '@colonnade/contracts';
import type { EstateStore, InventoryRecord, MinionRecord } from '@colonnade/estate-store';
import { formatMinionKey, includeDescendants } from '../minions/reach.ts';
import type { SecretUseKeeper } from '../minions/secret-use-keeper.ts';
import type { ReferenceCache } from './reference-cache.ts';
import { compareInStoreOrder, listPossibleUserKeys } from './secret-users.ts';
import { listTechniqueUserKeys } from './technique-users.ts';

type Deps = { store: EstateStore; references: ReferenceCache; uses: Pick<SecretUseKeeper, 'voidIfDoubtful'> };
type PageRequest = { after: string | undefined; limit: number };
type MinionPage = { rows: readonly MinionRecord[]; next: string | undefined };

/** The bus endpoint that tells hook-runner which minions a change affects, along with the facts to pass to hooks. */
export function createAffectedMinionsBusRoute(deps: Deps): BusRoute {
  const { store } = deps;
  return createBusRoute(estateListAffectedMinions, async ({ touched, after, limit }) => {
    const { rows, next } = await readPage(deps, touched, { after, limit });
    const inventories = await store.pickInventories(rows.map(formatMinionKey));
    const minions = rows.map((minion) =>
      toAffectedMinionInfo(minion, inventories.get(formatMinionKey(minion))),
    );
    return { minions, ...(next === undefined ? {} : { next }) };
  });
}

async function readPage(deps: Deps, target: AffectedTarget, page: PageRequest): Promise<MinionPage> {
  const { store } = deps;
  if (target.kind === 'minion') {
    const minion = await store.getMinion(target.master, target.id);
    return { rows: minion === undefined ? [] : [minion], next: undefined };
  }
  const id = target.kind === 'users' ? target.collection : target.kind === 'all' ? undefined : target.id;
  const collections = id === undefined ? undefined : [...(await includeDescendants(store, [id]))];
  if (target.kind === 'users') {
    await deps.uses.voidIfDoubtful();
    const keys =
      (await listPossibleUserKeys(deps, target.changes, collections)) ??
      (await listTechniqueUserKeys(store, target.changes));
    if (keys !== undefined) return await pickPage(store, keys, collections, page);
  }
  return await store.listMinions(collections === undefined ? {} : { collections }, page);
}

async function pickPage(
  store: EstateStore,
  keys: readonly string[],
  collections: readonly string[] | undefined,
  { after, limit }: PageRequest,
): Promise<MinionPage> {
  const rest = after === undefined ? keys : keys.filter((key) => compareInStoreOrder(key, after) > 0);
  const wanted = collections && new Set(collections);
  const rows = [...(await store.pickMinions(rest.slice(0, limit))).values()]
    .filter((minion) => minion !== undefined)
    .filter((minion) => wanted === undefined || minion.collections.some((id) => wanted.has(id)));
  return { rows, next: rest.length > limit ? rest[limit - 1] : undefined };
}

function toAffectedMinionInfo(
  { master, id }: MinionRecord,
  inventory: InventoryRecord | undefined,
): AffectedMinionInfo {
  const facts = inventory === undefined ? {} : decodeTree(zInventoryFacts, inventory.facts);
  return {
    master,
    id,
    hostname: facts.hostname || id,
    agent_type: facts.agent_type || 'salt',
    roles: facts.roles ?? [],
  };
}
