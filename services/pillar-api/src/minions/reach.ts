import { parseEnv } from '@colonnade/contracts';
import {
  type EstateStore,
  isLiveTask,
  type MasterRecord,
  type MinionRecord,
  type PillarRecord,
  splitMinionKey,
  type TaskTargets,
} from '@colonnade/estate-store';
import { BASE_ENV } from '@colonnade/merge';
import { compareCodePoints } from '@colonnade/value';
import { indexCollections } from '../estate/collection-index.ts';
import { readPartialSnapshot } from '../estate/read-snapshot.ts';

type Store = Pick<EstateStore, 'getTask' | 'listMasters' | 'listMinions' | 'listCollections' | 'snapshot'>;
type Page = { after: string | undefined; limit: number };
export type ReachedMinion = { minion: MinionRecord; collection: string | undefined };
type ReachPage = { rows: readonly ReachedMinion[]; next: string | undefined };

export type ReachReader = (page: Page) => Promise<ReachPage>;

/**
 * Pages through the minions that can receive a pillar under the current tree and memberships, ordered by master and ID.
 */
export async function createPillarRecipientReader(store: Store, pillar: PillarRecord): Promise<ReachReader> {
  switch (pillar.tgtType) {
    case 'root':
      return await createRootReader(store, pillar.pillarenv);
    case 'collection':
      return await createTargetReader(store, { minions: [], collections: [pillar.tgtId] });
    case 'minion':
      return await createTargetReader(store, {
        minions: parseMinionTargets(pillar.pillarenv),
        collections: [],
      });
    case 'task': {
      const task = await store.getTask(pillar.tgtId);
      return await createTargetReader(
        store,
        task !== undefined && isLiveTask(task, Date.now()) ? task : NO_TARGETS,
      );
    }
    case 'task_tpl':
      return await createTargetReader(store, NO_TARGETS);
  }
}

const NO_TARGETS: TaskTargets = { minions: [], collections: [] };

function parseMinionTargets(pillarenv: string): TaskTargets['minions'] {
  const env = parseEnv(pillarenv);
  return env.kind === 'minion' ? [{ master: env.master, id: env.minionId }] : [];
}

/**
 * Pages through the minions that get a root pillar: all of them for `base`, or else those whose master lists the
 * environment.
 */
async function createRootReader(store: Store, pillarenv: string): Promise<ReachReader> {
  const masters = await store.listMasters();
  const servesEnv =
    pillarenv === BASE_ENV ? () => true : ({ envs }: MasterRecord) => envs.includes(pillarenv);
  const allowed = new Set(masters.filter(servesEnv).map(({ id }) => id));
  return async (page) => {
    const { rows, next } = await store.listMinions({}, page);
    const reached = rows.filter(({ master }) => allowed.has(master));
    return { rows: reached.map((minion) => ({ minion, collection: undefined })), next };
  };
}

/** Pages through the named minions that exist, and the members of these collections and their descendants. */
async function createTargetReader(store: Store, { minions, collections }: TaskTargets): Promise<ReachReader> {
  const collectionIds = await includeDescendants(store, collections);
  const { minions: minionsByKey } = await readPartialSnapshot(store, { minions });
  const explicitMinions = [...minionsByKey.values()].filter((minion) => minion !== undefined);
  return async (page) => {
    const members = await store.listMinions({ collections: [...collectionIds] }, page);
    const candidates = new Map(
      [...explicitMinions.filter(isAfter(page.after)), ...members.rows].map((minion) => [
        formatMinionKey(minion),
        minion,
      ]),
    );
    const rows = [...candidates.values()].sort(compareMinionKeys).slice(0, page.limit);
    const isLast = rows.length === candidates.size && members.next === undefined;
    const last = rows.at(-1);
    return {
      rows: rows.map((minion) => ({ minion, collection: findLastCollection(minion, collectionIds) })),
      next: isLast || last === undefined ? undefined : formatMinionKey(last),
    };
  };
}

/** Returns these collections and all their descendants. */
export async function includeDescendants(
  store: Pick<Store, 'listCollections'>,
  ids: readonly string[],
): Promise<ReadonlySet<string>> {
  return ids.length === 0 ? new Set() : indexCollections(await store.listCollections()).withDescendants(ids);
}

/** Returns the collection through which a minion gets the pillar. If there are several, the one applied last wins. */
function findLastCollection(
  { collections }: MinionRecord,
  collectionIds: ReadonlySet<string>,
): string | undefined {
  return collections.findLast((id) => collectionIds.has(id));
}

export type MinionKey = Pick<MinionRecord, 'master' | 'id'>;

/** The store's cursor for lists of minions. */
export function formatMinionKey({ master, id }: MinionKey): string {
  return `${master}/${id}`;
}

function isAfter(after: string | undefined): (minion: MinionRecord) => boolean {
  if (after === undefined) return () => true;
  const cursor = splitMinionKey(after);
  return (minion) => compareMinionKeys(minion, cursor) > 0;
}

/** Both stores compare UTF-8 bytes, which is the order of code points. JavaScript's string order is different. */
export function compareMinionKeys(a: MinionKey, b: MinionKey): number {
  return compareCodePoints(a.master, b.master) || compareCodePoints(a.id, b.id);
}
