// Finds removed secrets in the history, so that reverting a commit brings them back.
import { type FileScope, LIMITS } from '@colonnade/contracts';
import type {
  EstateStore,
  PillarAddress,
  PillarDraft,
  PillarRecord,
  PillarVersion,
  VersionMetadata,
} from '@colonnade/estate-store';
import type { ValueObject } from '@colonnade/value';
import type { FoundMarker } from '@colonnade/value/outline';
import { formatMinionKey } from '../minions/reach.ts';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import type { FileRecordByKind } from './file-form.ts';
import type { OwnedEstate } from './owned-estate.ts';
import { listOwnedIds, ownsWholeEstate } from './ownership.ts';
import { findSecretAtSamePath, getSecretId, listSecretMarkers } from './secret-markers.ts';

type Store = Pick<EstateStore, 'listVersions' | 'readScopePage' | 'readStates' | 'wasApplied'>;

/** `source` is the last version that had the secret, `removal` the one after it, and `newestTick` the pillar's last. */
export type PastSecret = {
  marker: ValueObject;
  source: PillarVersion;
  removal: PillarVersion;
  newestTick: number;
  /** Whether the removal was part of an apply. */
  wasApplied: boolean;
  /** Whether it belonged to a minion that has been deleted since. */
  outlivedMinion: boolean;
};

/** Returns a function that searches one pillar's history. `existing` is the pillar at that place now. */
export type PastSecretSearch = (
  file: FileRecordByKind<'pillar'>,
  address: PillarAddress,
  existing: PillarRecord | undefined,
) => (fileMarker: FoundMarker) => Promise<PastSecret | 'purged' | undefined>;

const MAX_VERSIONS_SEARCHED = 200;
const PIDS_PER_PAGE = 500;

export function createPastSecretSearch(store: Store, estate: OwnedEstate): PastSecretSearch {
  const deletions = new Map<string, Map<string, VersionMetadata>>();
  let liveIds: Set<string> | undefined;

  /** Returns the versions of the pillar that is or last was at a place, newest first. */
  async function readVersions({ pillarenv, name }: PillarAddress, existing: PillarRecord | undefined) {
    if (existing === undefined && !deletions.has(pillarenv))
      deletions.set(pillarenv, await readDeletions(store, pillarenv, estate.clock.tick));
    const { pid, tick = 0 } = existing ?? deletions.get(pillarenv)?.get(name) ?? {};
    if (pid === undefined) return [];
    return await store.listVersions(pid, {
      after: tick + 1,
      limit: MAX_VERSIONS_SEARCHED,
      newestFirst: true,
    });
  }

  return (file, address, existing) => {
    let versions: readonly PillarVersion[] | undefined;
    return async (fileMarker) => {
      versions ??= await readVersions(address, existing);
      // A secret that went on to another place has not been removed, and may have a newer value there.
      const laterIds = new Set<string>();
      for (const [i, source] of versions.entries()) {
        if (source.name !== address.name || source.pillarenv !== address.pillarenv) return undefined;
        if (estate.isForTeam && (await isBeforeTeam(store, estate, file.scope, source.tick)))
          return undefined;
        if (source.purged) return 'purged';
        if (source.op === 'delete') continue;
        const marker = findSecretAtSamePath(source, file, fileMarker);
        const removal = versions[i - 1];
        if (marker !== undefined && removal !== undefined) {
          liveIds ??= new Set([...estate.pillars.values()].flatMap(({ pillar }) => listSecretIds(pillar)));
          if (laterIds.has(getSecretId(marker)) || liveIds.has(getSecretId(marker))) return undefined;
          const isOwned =
            existing === undefined
              ? await wasOwned(store, estate, file.scope, removal.tick)
              : !(await wasCollectionOutsideRepository(store, estate, file.scope, source.tick));
          if (!isOwned) return undefined;
          const wasApplied = await store.wasApplied(removal.tick);
          const outlivedMinion = await wasDeletedSince(store, file.scope, source.tick);
          return { marker, source, removal, newestTick: versions[0]?.tick ?? 0, wasApplied, outlivedMinion };
        }
        for (const id of listSecretIds(source)) laterIds.add(id);
      }
      return undefined;
    };
  };
}

export function listSecretIds(pillar: PillarDraft): string[] {
  return listSecretMarkers(getSealedIdOutline(pillar)).map(({ marker }) => getSecretId(marker));
}

/** Whether a version is from an earlier collection or minion with this ID, of which a team must learn nothing. */
async function isBeforeTeam(
  store: Store,
  estate: OwnedEstate,
  scope: FileScope,
  tick: number,
): Promise<boolean> {
  return scope.kind === 'minion'
    ? await wasDeletedSince(store, scope, tick)
    : await wasCollectionOutsideRepository(store, estate, scope, tick);
}

async function wasDeletedSince(
  store: Pick<Store, 'readStates'>,
  scope: FileScope,
  tick: number,
): Promise<boolean> {
  if (scope.kind !== 'minion') return false;
  const states = await store.readStates('minions', formatMinionKey(scope));
  return states.some(({ end }) => end?.isDeleted && end.tick > tick);
}

/** Returns the latest deletion of each name in a scope. */
async function readDeletions(
  store: Store,
  pillarenv: string,
  at: number,
): Promise<Map<string, VersionMetadata>> {
  const deletions = new Map<string, VersionMetadata>();
  let after: string | undefined;
  do {
    const page = await store.readScopePage(pillarenv, { pids: undefined, at, after, limit: PIDS_PER_PAGE });
    for (const last of new Map(page.marks.map((mark) => [mark.pid, mark])).values()) {
      const isLatest = last.tick > (deletions.get(last.name)?.tick ?? 0);
      if (last.op === 'delete' && last.pillarenv === pillarenv && isLatest) deletions.set(last.name, last);
    }
    after = page.next;
  } while (after !== undefined);
  return deletions;
}

/** Whether, at a tick, a scope's ID belonged to a collection outside the repository that has since been deleted there. */
export async function wasCollectionOutsideRepository(
  store: Pick<Store, 'readStates'>,
  estate: OwnedEstate,
  scope: FileScope,
  tick: number,
): Promise<boolean> {
  if (scope.kind !== 'collection' || ownsWholeEstate(estate.owns)) return false;
  const states = await store.readStates('collections', scope.id);
  const deletion = states.find(({ end }) => end?.isDeleted && end.tick > tick)?.end;
  if (deletion === undefined || (await wasOwned(store, estate, scope, deletion.tick))) return false;
  return !(await wasOwned(store, estate, scope, tick + 1));
}

/** Like `wasCollectionOutsideRepository`, but also true if the history no longer says. An open proposal can outlast the retention period. */
export async function wasPossiblyOutsideRepository(
  store: Pick<Store, 'readStates'>,
  estate: OwnedEstate,
  scope: FileScope,
  tick: number,
): Promise<boolean> {
  if (estate.isForTeam && (await wasDeletedSince(store, scope, tick))) return true;
  if (await wasOwned(store, estate, scope, tick + 1)) return false;
  if (scope.kind !== 'collection') return true;
  const states = await store.readStates('collections', scope.id);
  return (
    states.every(({ record }) => record.tick > tick) ||
    (await wasCollectionOutsideRepository(store, estate, scope, tick))
  );
}

/**
 * Whether a scope was in the repository's tree just before a tick. Otherwise, files could claim another team's secrets
 * by reusing the ID of its deleted collection, master or environment. An ID that the repository names doesn't cover
 * what was deleted before the repository got it.
 */
async function wasOwned(
  store: Pick<Store, 'readStates'>,
  estate: OwnedEstate,
  scope: FileScope,
  tick: number,
): Promise<boolean> {
  const { owns, getOwnedSince } = estate;
  if (ownsWholeEstate(owns)) return true;
  if (scope.kind === 'env')
    return (
      scope.id === 'base' ||
      tick > getOwnedSince(scope) ||
      (await wasListedSince(store, estate, scope.id, tick))
    );
  const wasDeletedUnowned = async (kind: 'collection' | 'master', id: string) =>
    (await store.readStates(`${kind}s`, id)).some(
      ({ end }) => end?.isDeleted && end.tick >= tick && end.tick < getOwnedSince({ kind, id }),
    );
  if (scope.kind === 'minion') return !(await wasDeletedUnowned('master', scope.master));
  const roots = listOwnedIds(owns, 'collection');
  let id: string | undefined = scope.id;
  for (let level = 0; id !== undefined && level <= LIMITS.collectionDepth; level += 1) {
    if (roots.includes(id) && !(await wasDeletedUnowned('collection', id))) return true;
    id = (await store.readStates('collections', id)).findLast(({ record }) => record.tick < tick)?.record
      .parentId;
  }
  return false;
}

/** An environment has no record of its own, so it is the same one for as long as one master keeps listing it. */
async function wasListedSince(
  store: Pick<Store, 'readStates'>,
  { masters }: OwnedEstate,
  env: string,
  tick: number,
): Promise<boolean> {
  for (const { id, envs } of masters.values()) {
    if (!envs.includes(env)) continue;
    const states = (await store.readStates('masters', id)).filter(({ end }) => !end || end.tick >= tick);
    const existedThen = states.some(({ record }) => record.tick < tick);
    if (existedThen && states.every(({ record, end }) => record.envs.includes(env) && !end?.isDeleted))
      return true;
  }
  return false;
}
