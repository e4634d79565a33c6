// A deleted collection's ID can be reused anywhere in the tree, so today's tree can't say who may read its history.
import { LIMITS, type TargetPlace } from '@colonnade/contracts';
import type {
  ApiTokenRecord,
  CollectionRecord,
  EstateStore,
  RecordState,
  VersionMetadata,
} from '@colonnade/estate-store';
import type { CallerAccess } from './rights.ts';

type Store = Pick<EstateStore, 'readStates' | 'listVersions' | 'getToken'>;
type Caller = { access: Pick<CallerAccess, 'scoped'>; tokenId?: string | undefined };
type CollectionState = RecordState<CollectionRecord>;

const VERSIONS_PAGE_SIZE = 100;

/**
 * Prepares targets from the past for `requirePermissionOn` and `createPermissionFilter`. A collection that still exists
 * counts where it is now, and a deleted one under its last parent. If that is unknown, only a scope that names the
 * collection matches. A deleted collection's own ID is left out of the branch if the caller's roles mean a later
 * collection by it. The result caches what it reads, so use it for one request only.
 */
export function createPastTargetLocator(store: Store, { access, tokenId }: Caller) {
  const statesById = new Map<string, readonly CollectionState[]>();
  const departuresByPid = new Map<string, readonly number[]>();
  let credential: Promise<ApiTokenRecord | undefined> | undefined;
  const needsBranch = ({ tgtType }: TargetPlace) =>
    tgtType === 'collection' && access.scoped.some(({ collections }) => collections !== undefined);

  async function readLastState(id: string, tick: number): Promise<CollectionState | undefined> {
    const states = statesById.get(id) ?? (await store.readStates('collections', id));
    statesById.set(id, states);
    return findLastState(states, tick);
  }

  async function locateAt(target: TargetPlace, tick: number): Promise<TargetPlace> {
    if (!needsBranch(target)) return target;
    const branch: string[] = [];
    let id: string | undefined = target.tgtId;
    let atTick = tick;
    for (let level = 0; id !== undefined && level <= LIMITS.collectionDepth; level += 1) {
      const state = await readLastState(id, atTick);
      if (state === undefined || (await isMeantById(id, state))) branch.push(id);
      id = state?.record.parentId;
      atTick = state?.end?.tick ?? Infinity;
    }
    return { ...target, branch };
  }

  /** Whether a scope that names this ID means the collection in this last state, and not only a successor. */
  async function isMeantById(id: string, { record, end }: CollectionState): Promise<boolean> {
    if (end === undefined) return true;
    if (tokenId !== undefined) credential ??= store.getToken(tokenId);
    const token = await credential;
    if (token !== undefined && token.tick < end.tick) return true;
    if (tokenId !== undefined && token?.identity === undefined) return false;
    // Roles from an issuer have no known age, so take a successor under another parent to be another team's.
    const successor = statesById.get(id)?.at(-1);
    return successor?.record.parentId === record.parentId;
  }

  async function locateVersion(version: VersionMetadata): Promise<TargetPlace> {
    const { pid, tgtId, tick, op } = version;
    if (!needsBranch(version) || op === 'delete' || (await readLastState(tgtId, tick)))
      return await locateAt(version, tick);
    // Retention removes old states, and early releases kept none. But a collection can't be deleted while it has
    // pillars, so it was still the same one when this pillar left it.
    const departures = departuresByPid.get(pid) ?? (await readDepartures(store, pid));
    departuresByPid.set(pid, departures);
    return await locateAt(version, departures.find((departure) => departure > tick) ?? Infinity);
  }

  return { locateAt, locateVersion };
}

/** Follows the collection that had an ID at a tick to its deletion or to the present, unless a gap intervenes. */
function findLastState(states: readonly CollectionState[], tick: number): CollectionState | undefined {
  let reached = tick;
  for (const state of states) {
    const { record, end } = state;
    if (end !== undefined && end.tick < tick) continue;
    if (record.tick > reached) return undefined;
    if (end === undefined || end.isDeleted) return state;
    reached = end.tick;
  }
  return undefined;
}

/** Returns the ticks at which a pillar was deleted or moved to another target, oldest first. */
async function readDepartures(store: Store, pid: string): Promise<number[]> {
  const ticks: number[] = [];
  let previous: VersionMetadata | undefined;
  for (;;) {
    const page = await store.listVersions(pid, { after: previous?.tick, limit: VERSIONS_PAGE_SIZE });
    for (const version of page) {
      const hasMoved = previous && (previous.tgtType !== version.tgtType || previous.tgtId !== version.tgtId);
      if (hasMoved || version.op === 'delete') ticks.push(version.tick);
      previous = version;
    }
    if (page.length < VERSIONS_PAGE_SIZE) return ticks;
  }
}
