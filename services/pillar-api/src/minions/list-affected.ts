import { type BusRoute, createBusRoute } from '@colonnade/bus';
import {
  type AffectedMinionInfo,
  type AffectedTarget,
  decodeTree,
  estateListAffectedMinions,
  zInventoryFacts,
} from '@colonnade/contracts';
import type { EstateStore, MinionRecord } from '@colonnade/estate-store';
import { includeDescendants } from './reach.ts';

type Store = Pick<EstateStore, 'getMinion' | 'listMinions' | 'listCollections' | 'getInventory'>;

/** The bus endpoint that tells hook-runner which minions a change affects, along with the facts to pass to hooks. */
export function createAffectedMinionsBusRoute(store: Store): BusRoute {
  return createBusRoute(estateListAffectedMinions, async ({ touched, after, limit }) => {
    const { rows, next } = await readPage(store, touched, { after, limit });
    const minions = await Promise.all(rows.map((minion) => readAffectedMinionInfo(store, minion)));
    return { minions, ...(next === undefined ? {} : { next }) };
  });
}

async function readPage(
  store: Store,
  target: AffectedTarget,
  page: { after: string | undefined; limit: number },
): Promise<{ rows: readonly MinionRecord[]; next: string | undefined }> {
  if (target.kind === 'minion') {
    const minion = await store.getMinion(target.master, target.id);
    return { rows: minion === undefined ? [] : [minion], next: undefined };
  }
  const filter =
    target.kind === 'all' ? {} : { collections: [...(await includeDescendants(store, [target.id]))] };
  return await store.listMinions(filter, page);
}

async function readAffectedMinionInfo(
  store: Store,
  { master, id }: MinionRecord,
): Promise<AffectedMinionInfo> {
  const inventory = await store.getInventory(master, id);
  const facts = inventory === undefined ? {} : decodeTree(zInventoryFacts, inventory.facts);
  return {
    master,
    id,
    hostname: facts.hostname || id,
    agent_type: facts.agent_type || 'salt',
    roles: facts.roles ?? [],
  };
}
