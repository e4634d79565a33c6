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
import { pickSnapshot } from '../estate/read-snapshot.ts';

type Store = Pick<EstateStore, 'getTask' | 'listMasters' | 'listMinions' | 'listCollections' | 'snapshot'>;
type Page = { after: string | undefined; limit: number };
type Reached = { minion: MinionRecord; collection: string | undefined };
type Rows = { rows: readonly Reached[]; next: string | undefined };

type Read = (page: Page) => Promise<Rows>;

/**
 * Pages through the minions that can receive a pillar under the current tree and memberships, ordered by master and ID.
 */
export async function readerOfReach(store: Store, pillar: PillarRecord): Promise<Read> {
  switch (pillar.tgtType) {
    case 'root':
      return await readRoot(store, pillar.pillarenv);
    case 'collection':
      return await readTargets(store, { minions: [], collections: [pillar.tgtId] });
    case 'minion':
      return await readTargets(store, { minions: namedIn(pillar.pillarenv), collections: [] });
    case 'task': {
      const task = await store.getTask(pillar.tgtId);
      return await readTargets(store, task !== undefined && isLiveTask(task, Date.now()) ? task : NOBODY);
    }
    case 'task_tpl':
      return await readTargets(store, NOBODY);
  }
}

const NOBODY: TaskTargets = { minions: [], collections: [] };

function namedIn(pillarenv: string): TaskTargets['minions'] {
  const env = parseEnv(pillarenv);
  return env.kind === 'minion' ? [{ master: env.master, id: env.minionId }] : [];
}

/**
 * Pages through the minions that get a root pillar: all of them for `base`, or else those whose master lists the
 * environment.
 */
async function readRoot(store: Store, pillarenv: string): Promise<Read> {
  const masters = await store.listMasters();
  const isFor = pillarenv === BASE_ENV ? () => true : ({ envs }: MasterRecord) => envs.includes(pillarenv);
  const allowed = new Set(masters.filter(isFor).map(({ id }) => id));
  return async (page) => {
    const { rows, next } = await store.listMinions({}, page);
    const reached = rows.filter(({ master }) => allowed.has(master));
    return { rows: reached.map((minion) => ({ minion, collection: undefined })), next };
  };
}

/** Pages through the named minions that exist, and the members of these collections and their descendants. */
async function readTargets(store: Store, { minions, collections }: TaskTargets): Promise<Read> {
  const within = await withAllBelow(store, collections);
  const { minions: found } = await pickSnapshot(store, { minions });
  const named = [...found.values()].filter((minion) => minion !== undefined);
  return async (page) => {
    const members = await store.listMinions({ collections: [...within] }, page);
    const all = new Map([...named.filter(isAfter(page.after)), ...members.rows].map((m) => [keyOf(m), m]));
    const rows = [...all.values()].sort(byStoreOrder).slice(0, page.limit);
    const isLast = rows.length === all.size && members.next === undefined;
    const last = rows.at(-1);
    return {
      rows: rows.map((minion) => ({ minion, collection: lastIn(minion, within) })),
      next: isLast || last === undefined ? undefined : keyOf(last),
    };
  };
}

/** Returns these collections and all their descendants. */
export async function withAllBelow(
  store: Pick<Store, 'listCollections'>,
  ids: readonly string[],
): Promise<ReadonlySet<string>> {
  return ids.length === 0 ? new Set() : indexCollections(await store.listCollections()).withAllBelow(ids);
}

/** Returns the collection through which a minion gets the pillar. If there are several, the one applied last wins. */
function lastIn({ collections }: MinionRecord, within: ReadonlySet<string>): string | undefined {
  return collections.findLast((id) => within.has(id));
}

export type MinionKey = Pick<MinionRecord, 'master' | 'id'>;

/** The store's cursor for lists of minions. */
export function keyOf({ master, id }: MinionKey): string {
  return `${master}/${id}`;
}

function isAfter(after: string | undefined): (minion: MinionRecord) => boolean {
  if (after === undefined) return () => true;
  const at = splitMinionKey(after);
  return (minion) => byStoreOrder(minion, at) > 0;
}

/** Both stores compare UTF-8 bytes, which is the order of code points. JavaScript's string order is different. */
export function byStoreOrder(a: MinionKey, b: MinionKey): number {
  return compareCodePoints(a.master, b.master) || compareCodePoints(a.id, b.id);
}
