// The ID of a deleted record can be reused by anyone, so today's estate can't say who may read its history.
import { LIMITS, ownsMinion, parseEnv, type SignInIdentity, type TargetPlace } from '@colonnade/contracts';
import type {
  ApiTokenRecord,
  CollectionRecord,
  EstateStore,
  MinionRecord,
  RecordState,
  VersionMetadata,
} from '@colonnade/estate-store';
import type { Principal } from './authenticate.ts';
import { formatGroupHolder, formatJobHolder, formatTeamHolder } from './collection-holders.ts';
import { locateTask } from './task-places.ts';

type Store = Pick<EstateStore, 'readStates' | 'listVersions' | 'getToken' | 'getTask'>;
type Caller = Pick<Principal, 'access'> &
  Partial<Pick<Principal, 'sub' | 'tokenId' | 'groups'>> & {
    identity?: Pick<SignInIdentity, 'kind'> | undefined;
  };
type CollectionState = RecordState<CollectionRecord>;

const VERSIONS_PAGE_SIZE = 100;

/**
 * Prepares targets from the past for `requirePermissionOn` and `createPermissionFilter`. A collection that still exists
 * counts where it is now, and a deleted one under its last parent. If that is unknown, only a scope that names the
 * collection matches. A deleted collection's own ID is left out of the branch if the caller's roles mean a later
 * collection by it. For teams, a minion's past ends at its last deletion, except for the pillars that a rename within
 * the team took along. The result caches what it reads, so use it for one request only.
 */
export function createPastTargetLocator(store: Store, caller: Caller) {
  const { access, tokenId, groups, identity, sub = '' } = caller;
  const hasTeams = access.teams.length > 0;
  const statesById = new Map<string, readonly CollectionState[]>();
  const statesByMinion = new Map<string, readonly RecordState<MinionRecord>[]>();
  const departuresByPid = new Map<string, readonly number[]>();
  let credential: Promise<ApiTokenRecord | undefined> | undefined;
  const dependsOnPast = ({ tgtType }: TargetPlace) =>
    tgtType === 'collection'
      ? hasTeams || access.scoped.some(({ collections }) => collections !== undefined)
      : hasTeams && tgtType === 'minion';

  async function readLastState(id: string, tick: number): Promise<CollectionState | undefined> {
    const states = statesById.get(id) ?? (await store.readStates('collections', id));
    statesById.set(id, states);
    return findLastState(states, tick);
  }

  async function readLastMinionState({ pillarenv = '' }: TargetPlace, tick: number) {
    const env = parseEnv(pillarenv);
    if (env.kind !== 'minion') return undefined;
    const key = `${env.master}/${env.minionId}`;
    const states = statesByMinion.get(key) ?? (await store.readStates('minions', key));
    statesByMinion.set(key, states);
    return findLastState(states, tick);
  }

  async function locateAt(target: TargetPlace, tick: number): Promise<TargetPlace> {
    if (!dependsOnPast(target)) return await locateTask(caller, target);
    if (target.tgtType === 'minion') {
      const state = await readLastMinionState(target, tick);
      return { ...target, isFormer: state === undefined || state.end !== undefined };
    }
    const branch: string[] = [];
    const teamBranch: string[] = [];
    let id: string | undefined = target.tgtId;
    let atTick = tick;
    for (let level = 0; id !== undefined && level <= LIMITS.collectionDepth; level += 1) {
      const state = await readLastState(id, atTick);
      if (state === undefined || (await isMeantById(id, state))) branch.push(id);
      if (state !== undefined && isMeantByTeams(id, state)) teamBranch.push(id);
      id = state?.record.parentId;
      atTick = state?.end?.tick ?? Infinity;
    }
    return { ...target, branch, teamBranch };
  }

  /** A team's settings can change at any time, so the age of the caller's token says nothing here. */
  function isMeantByTeams(id: string, { end, holders = [] }: CollectionState): boolean {
    const owners = access.teams.filter(({ collections }) => collections.includes(id));
    if (end === undefined) return true;
    return owners.length > 0 && owners.every(({ team }) => holders.includes(formatTeamHolder(team)));
  }

  /** Whether a scope that names this ID means the collection in this last state, and not only a successor. */
  async function isMeantById(id: string, { record, end, holders }: CollectionState): Promise<boolean> {
    if (end === undefined) return true;
    if (tokenId !== undefined) credential ??= store.getToken(tokenId);
    const token = await credential;
    if (token !== undefined && token.tick < end.tick) return true;
    if (tokenId !== undefined && token?.identity === undefined) return false;
    const isJob = identity?.kind === 'ci';
    if (holders !== undefined && (isJob || groups !== undefined))
      return access.scoped
        .filter(({ collections }) => collections?.includes(id))
        .every(({ role }) =>
          isJob
            ? holders.includes(formatJobHolder(role, sub))
            : groups?.some((group) => holders.includes(formatGroupHolder(role, group))),
        );
    // Without recorded holders or groups, take a successor under another parent to be another team's.
    const successor = statesById.get(id)?.at(-1);
    return successor?.record.parentId === record.parentId;
  }

  /** A rename deletes the minion and moves its pillars in one tick, so a pid leads to the minion's current name. */
  async function wasRenamedWithinTeam(version: VersionMetadata): Promise<boolean> {
    const listOwners = ({ pillarenv }: VersionMetadata) => {
      const env = parseEnv(pillarenv);
      return access.teams.filter(
        (team) => env.kind === 'minion' && ownsMinion(team, env.master, env.minionId),
      );
    };
    const owners = listOwners(version);
    if (owners.length === 0) return false;
    let latest = version;
    for (;;) {
      const state = await readLastMinionState(latest, latest.tick);
      if (state === undefined) return false;
      if (state.end === undefined)
        return latest !== version && new Set(owners).isSubsetOf(new Set(listOwners(latest)));
      const { tick } = state.end;
      const [next] = await store.listVersions(version.pid, { after: tick - 1, limit: 1 });
      if (tick === latest.tick || next?.tick !== tick || next.op !== 'move') return false;
      latest = next;
    }
  }

  async function locateVersion(version: VersionMetadata): Promise<TargetPlace> {
    const { pid, tgtType, tgtId, tick, op, updatedAtMs } = version;
    // An import can reuse the ID of a deleted task.
    if (
      hasTeams &&
      tgtType === 'task' &&
      ((await store.getTask(tgtId))?.createdAtMs ?? Infinity) > updatedAtMs
    )
      return { ...version, targets: undefined };
    if (hasTeams && tgtType === 'minion' && (await wasRenamedWithinTeam(version)))
      return { ...version, isFormer: false };
    if (!dependsOnPast(version) || op === 'delete') return await locateAt(version, tick);
    if (await (tgtType === 'minion' ? readLastMinionState(version, tick) : readLastState(tgtId, tick)))
      return await locateAt(version, tick);
    // The state may be missing, as after retention has removed it. But a collection or minion can't be deleted while it
    // has pillars, so it was still the same one when this pillar left it.
    const departures = departuresByPid.get(pid) ?? (await readDepartures(store, pid));
    departuresByPid.set(pid, departures);
    return await locateAt(version, departures.find((departure) => departure > tick) ?? Infinity);
  }

  return { locateAt, locateVersion };
}

/** Follows the record that had an ID at a tick to its deletion or to the present, unless a gap intervenes. */
function findLastState<R extends { tick: number }>(
  states: readonly RecordState<R>[],
  tick: number,
): RecordState<R> | undefined {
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
      const hasMoved = previous && toTargetKey(previous) !== toTargetKey(version);
      if (hasMoved || version.op === 'delete') ticks.push(version.tick);
      previous = version;
    }
    if (page.length < VERSIONS_PAGE_SIZE) return ticks;
  }
}

/** A minion's ID is unique only on its master, whereas a collection stays the same when its owner changes. */
function toTargetKey({ tgtType, tgtId, pillarenv }: VersionMetadata): string {
  return tgtType === 'minion' ? pillarenv : `${tgtType}:${tgtId}`;
}
