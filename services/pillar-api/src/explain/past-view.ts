import { ColonnadeError, type zScopeRestore } from '@colonnade/contracts';
import type { Clock, EstateStore, HistoryFloor, VersionMetadata } from '@colonnade/estate-store';
import type { z } from 'zod';
import { batchKeys } from '../estate/key-batches.ts';
import { resolveTick } from '../history/scope-plan.ts';

/** A view of scopes at a single past clock. */
export type PastView = {
  /** The last tick at which the scopes were in this state. */
  tick: number;
  /**
   * Returns the versions that were in a scope.
   * @throws ColonnadeError see openPastView
   */
  readScope(pillarenv: string): Promise<readonly VersionMetadata[]>;
};

type Store = Pick<EstateStore, 'findScopeChange' | 'listScopePids' | 'readScopePage'>;
type LoadedScope = { floor: HistoryFloor; marks: readonly VersionMetadata[] };

/**
 * Opens a view of scopes at a single past clock. Purged pillars never appear.
 * @param pillarenvs the scopes used to convert a time to a clock, which is the tick before their first change after
 * that time
 * @param otherChanges changes to other records, which affect that conversion in the same way
 * @throws ColonnadeError `unprocessable` (a future moment) | `conflict` (retention has removed
 * those versions; the message gives the oldest clock) | `unavailable`
 */
export async function openPastView(
  store: Store,
  at: z.output<typeof zScopeRestore>['at'],
  pillarenvs: readonly string[],
  otherChanges: readonly Pick<VersionMetadata, 'tick' | 'updatedAtMs'>[] = [],
): Promise<PastView> {
  const nowMs = Date.now();
  const { clock } = await readHead(store);
  const requestedMoment = typeof at === 'number' ? { tick: at } : { timeMs: Date.parse(at) };
  const nextChanges =
    requestedMoment.timeMs === undefined
      ? []
      : await findNextChanges(store, pillarenvs, requestedMoment.timeMs);
  const history = { marks: [...nextChanges, ...otherChanges], currentTick: clock.tick, nowMs };
  const tick = resolveTick(requestedMoment, { ...history, floor: { tick: -Infinity, atMs: -Infinity } });
  const loadedScopes = new Map<string, LoadedScope>();
  const load = async (scopes: readonly string[], moment: typeof requestedMoment) => {
    for (const scope of scopes) loadedScopes.set(scope, await readScope(store, scope, tick));
    // Read the floor last, because retention may have removed a deleted pillar in the meantime.
    const head = await readHead(store);
    if (head.clock.incarnation !== clock.incarnation)
      throw new ColonnadeError('unavailable', 'the estate was restored during this request: try again');
    const floor = findLatestFloor([
      head.historyFloor,
      ...Array.from(loadedScopes.values(), (loaded) => loaded.floor),
    ]);
    for (const candidate of [moment, { tick }]) resolveTick(candidate, { ...history, floor });
  };
  await load(pillarenvs, requestedMoment);
  return {
    tick,
    async readScope(pillarenv) {
      if (!loadedScopes.has(pillarenv)) await load([pillarenv], { tick });
      return loadedScopes.get(pillarenv)?.marks ?? [];
    },
  };
}

function readHead(store: Store): Promise<{ clock: Clock; historyFloor: HistoryFloor }> {
  return store.readScopePage('base', { pids: [], at: 0, after: undefined, limit: 1 });
}

async function findNextChanges(store: Store, pillarenvs: readonly string[], afterMs: number) {
  const changes = await Array.fromAsync(pillarenvs, (pillarenv) =>
    store.findScopeChange(pillarenv, { pids: undefined, afterMs }),
  );
  return changes.flatMap(({ tick }) => (tick === undefined ? [] : { tick, updatedAtMs: afterMs + 1 }));
}

/** Reads only the scope's current pillars and those that have changed since, whatever came before. */
async function readScope(store: Store, pillarenv: string, at: number): Promise<LoadedScope> {
  const marks: VersionMetadata[] = [];
  for await (const pids of batchKeys(await store.listScopePids(pillarenv, at)))
    marks.push(
      ...(await store.readScopePage(pillarenv, { pids, at, after: undefined, limit: pids.length })).marks,
    );
  return { marks: findVersionsAt(at, pillarenv, marks), floor: findLatestFloor(findTrimmedFloors(marks)) };
}

/** Returns the oldest known clock of each pillar whose first versions were removed by retention. */
function findTrimmedFloors(marks: readonly VersionMetadata[]): HistoryFloor[] {
  const firsts = [...Map.groupBy(marks, ({ pid }) => pid).values()].map(
    ([first]) => first as VersionMetadata,
  );
  const trimmed = firsts.filter(({ op }) => op !== 'create');
  return trimmed.map(({ tick, updatedAtMs }) => ({ tick, atMs: updatedAtMs }));
}

function findLatestFloor(floors: readonly HistoryFloor[]): HistoryFloor {
  const pickLater = (a: HistoryFloor, b: HistoryFloor) => (b.tick > a.tick ? b : a);
  return floors.reduce(pickLater, { tick: 0, atMs: 0 });
}

function findVersionsAt(
  tick: number,
  pillarenv: string,
  marks: readonly VersionMetadata[],
): VersionMetadata[] {
  return [...Map.groupBy(marks, ({ pid }) => pid).values()].flatMap((versions) => {
    const versionAtTick = versions.findLast((version) => version.tick <= tick);
    return versionAtTick === undefined ||
      versionAtTick.op === 'delete' ||
      versionAtTick.pillarenv !== pillarenv
      ? []
      : [versionAtTick];
  });
}
