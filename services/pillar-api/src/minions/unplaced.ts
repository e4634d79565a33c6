// An export lists the members of some collections by name, because it could not prove a rule for their files. No new
// minion joins those by itself, so somebody has to be told. An export with stops knows exactly who is affected, so
// this file covers only exports without them.
import {
  ColonnadeError,
  formatQuantity,
  SERVICES_MASTER,
  STOPS_COLLECTION_SUFFIX,
  UNPROVED_SUFFIX,
} from '@colonnade/contracts';
import {
  type Clock,
  type CollectionRecord,
  type MinionRecord,
  splitMinionKey,
} from '@colonnade/estate-store';
import { memoize } from '@colonnade/merge';
import { coalesceCalls } from '@colonnade/service-kit';
import type { Estate } from '../estate/estate.ts';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { forEachRow } from './counts.ts';
import { formatMinionKey } from './reach.ts';
import { AUTO_REGISTRATION_AUTHOR } from './register-minion.ts';

type Store = Estate['store'];
type Minion = Pick<MinionRecord, 'master' | 'id' | 'collections'>;

const UNPLACED_PHRASE = 'none of the collections that the export could not write rules for';

export const findMastersWithExportStops = memoize((collections: readonly CollectionRecord[]) =>
  collections.flatMap(({ id }) =>
    id.endsWith(STOPS_COLLECTION_SUFFIX) ? id.slice(0, -STOPS_COLLECTION_SUFFIX.length) : [],
  ),
);

const findMarked = memoize((collections: readonly CollectionRecord[]) =>
  collections.filter(({ name, rule }) => name.endsWith(UNPROVED_SUFFIX) && !rule).map(({ id }) => id),
);

/** Returns the marked collections that still have no rule, and those of the masters that have members in them. */
async function readMarked(store: Store, master?: string): Promise<{ ids: string[]; masters: string[] }> {
  const collections = await store.listCollections();
  const ids = findMarked(collections);
  const withStops = findMastersWithExportStops(collections);
  const masters: string[] = [];
  if (ids.length === 0) return { ids, masters };
  for (const { id } of master === undefined ? await store.listMasters() : [{ id: master }])
    if (
      id !== SERVICES_MASTER &&
      !withStops.includes(id) &&
      (await store.hasMinion({ masters: [id], inEach: [ids] }))
    )
      masters.push(id);
  return { ids, masters };
}

function isUnplaced({ ids, masters }: Awaited<ReturnType<typeof readMarked>>, minion: Minion): boolean {
  return masters.includes(minion.master) && !minion.collections.some((id) => ids.includes(id));
}

/** Returns a warning if the minion's master has marked collections, and the minion is in none of them. */
export async function warnIfOutsideExportedCollections(
  store: Store,
  minion: Minion,
): Promise<{ warnings?: string[] }> {
  const { master, id } = minion;
  if (!isUnplaced(await readMarked(store, master), minion)) return {};
  return {
    warnings: [`${id} is in ${UNPLACED_PHRASE}, so it may lack pillars. ${formatAdvice(master, id)}`],
  };
}

function formatAdvice(master: string, id: string): string {
  return `Copy the memberships of a similar minion with "colonnade minion add ${master} ${id} --like OTHER".`;
}

/**
 * Returns a function that warns of the minions that registered themselves and are in no marked collection. After its
 * first call, it reads only the minions that have changed. Concurrent callers share the work, and a store that fails
 * becomes a warning, so that `health` still lists its problems.
 */
export function createUnplacedCheck(estate: Pick<Estate, 'store'>): () => Promise<{ warnings?: string[] }> {
  let last: { clock: Clock; marked: string; keys: ReadonlySet<string> } | undefined;
  const check = async () => {
    const { store } = estate;
    const marked = await readMarked(store);
    if (marked.masters.length === 0) return {};
    const previous = last?.marked === JSON.stringify(marked) ? last : undefined;
    const { clock, changed } = await readClockAndChangedKeys(store, previous?.clock);
    const keys = new Set(changed === 'all' ? [] : previous?.keys);
    const addIfUnplaced = (minion: MinionRecord | undefined) => {
      if (minion?.registeredBy === AUTO_REGISTRATION_AUTHOR && isUnplaced(marked, minion))
        keys.add(formatMinionKey(minion));
    };
    if (changed === 'all')
      for (const master of marked.masters)
        await forEachRow((page) => store.listMinions({ master }, page), addIfUnplaced);
    else
      for (const key of changed.filter((changedKey) => changedKey.startsWith('minion:'))) {
        const minion = splitMinionKey(key.slice('minion:'.length));
        keys.delete(formatMinionKey(minion));
        addIfUnplaced(await store.getMinion(minion.master, minion.id));
      }
    last = { clock, marked: JSON.stringify(marked), keys };
    if (keys.size === 0) return {};
    const minionList = [...keys].sort().join(', ');
    const subject = formatQuantity(keys.size, 'new minion is', 'new minions are');
    return {
      warnings: [
        `${subject} in ${UNPLACED_PHRASE}, and may lack pillars: ${minionList}. ${formatAdvice('MASTER', 'ID')}`,
      ],
    };
  };
  return coalesceCalls(() =>
    check().catch((error: unknown) => {
      if (!(error instanceof ColonnadeError)) throw error;
      return { warnings: [`Could not check whether new minions lack collections: ${error.message}.`] };
    }),
  );
}
