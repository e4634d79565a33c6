import { createRoute, type Route } from '@colonnade/bus';
import {
  type AffectedMinionInfo,
  type AffectedTarget,
  decodeTree,
  estateListAffected,
  zInventoryFacts,
} from '@colonnade/contracts';
import type { EstateStore, MinionRecord } from '@colonnade/estate-store';
import { includeDescendants } from './reach.ts';

type Store = Pick<EstateStore, 'getMinion' | 'listMinions' | 'listCollections' | 'getInventory'>;

/** The bus endpoint that tells hook-runner which minions a change affects, along with the facts to pass to hooks. */
export function listTouchedRoute(store: Store): Route {
  return createRoute(estateListAffected, async ({ touched, after, limit }) => {
    const { rows, next } = await readPage(store, touched, { after, limit });
    const minions = await Promise.all(rows.map((minion) => toTouchedMinion(store, minion)));
    return { minions, ...(next === undefined ? {} : { next }) };
  });
}

async function readPage(
  store: Store,
  touched: AffectedTarget,
  page: { after: string | undefined; limit: number },
): Promise<{ rows: readonly MinionRecord[]; next: string | undefined }> {
  if (touched.kind === 'minion') {
    const minion = await store.getMinion(touched.master, touched.id);
    return { rows: minion === undefined ? [] : [minion], next: undefined };
  }
  const filter =
    touched.kind === 'all' ? {} : { collections: [...(await includeDescendants(store, [touched.id]))] };
  return await store.listMinions(filter, page);
}

async function toTouchedMinion(store: Store, { master, id }: MinionRecord): Promise<AffectedMinionInfo> {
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
