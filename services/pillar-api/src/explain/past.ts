import { ColonnadeError, LIMITS, type zScopeRestore } from '@colonnade/contracts';
import type { Clock, EstateStore, HistoryFloor, VersionMark } from '@colonnade/estate-store';
import type { z } from 'zod';
import { tickAt } from '../history/scope-plan.ts';

/** A view of scopes at a single past clock. */
export type Past = {
  /** The last tick at which the scopes were in this state. */
  tick: number;
  /**
   * Returns the versions that were in a scope.
   * @throws ColonnadeError see openPast
   */
  scope(pillarenv: string): Promise<readonly VersionMark[]>;
};

type Known = { clock: Clock; floor: HistoryFloor; marks: readonly VersionMark[] };

/**
 * Opens a view of scopes at a single past clock. Purged pillars never appear.
 * @param pillarenvs the scopes used to convert a time to a clock, which is the tick before their first change after
 * that time
 * @param others changes to other records, which affect that conversion in the same way
 * @throws ColonnadeError `unprocessable` (a future moment, or too many versions) | `conflict` (retention has removed
 * those versions; the message gives the oldest clock) | `unavailable`
 */
export async function openPast(
  store: Pick<EstateStore, 'readScopeHistory'>,
  at: z.output<typeof zScopeRestore>['at'],
  pillarenvs: readonly string[],
  others: readonly Pick<VersionMark, 'tick' | 'updatedAtMs'>[] = [],
): Promise<Past> {
  const read = createReader(store);
  const nowMs = Date.now();
  const known: Known[] = [];
  for (const pillarenv of pillarenvs) known.push(await read(pillarenv));
  const now = Math.min(...known.map(({ clock }) => clock.tick));
  const marks = [...known.flatMap((one) => one.marks), ...others];
  const when = typeof at === 'number' ? { tick: at } : { timeMs: Date.parse(at) };
  const tick = tickAt(when, { marks, now, nowMs, floor: lastOf(known.map(({ floor }) => floor)) });
  return {
    tick,
    async scope(pillarenv) {
      const found = await read(pillarenv);
      tickAt({ tick }, { marks: [], now: found.clock.tick, nowMs, floor: found.floor });
      return standingAt(tick, pillarenv, found.marks);
    },
  };
}

/** Returns a reader that caches each scope's history, since the past does not change. */
function createReader(store: Pick<EstateStore, 'readScopeHistory'>) {
  const held = new Map<string, Known>();
  let room: number = LIMITS.scopeVersions;
  return async (pillarenv: string): Promise<Known> => {
    const before = held.get(pillarenv);
    if (before !== undefined) return before;
    const found = await store.readScopeHistory(pillarenv, { pids: undefined, limit: room });
    const { clock, historyFloor, marks } = found;
    if (marks === undefined) throw tooManyVersions();
    const [first] = held.values();
    if (first !== undefined && first.clock.incarnation !== clock.incarnation) {
      throw new ColonnadeError('unavailable', 'the estate was restored during this request: try again');
    }
    room -= marks.length;
    const known = { clock, marks, floor: lastOf([historyFloor, ...trimmedOf(marks)]) };
    held.set(pillarenv, known);
    return known;
  };
}

/** Returns the oldest known clock of each pillar whose first versions were removed by retention. */
function trimmedOf(marks: readonly VersionMark[]): HistoryFloor[] {
  const firsts = [...Map.groupBy(marks, ({ pid }) => pid).values()].map(([first]) => first as VersionMark);
  const trimmed = firsts.filter(({ op }) => op !== 'create');
  return trimmed.map(({ tick, updatedAtMs }) => ({ tick, atMs: updatedAtMs }));
}

function lastOf(floors: readonly HistoryFloor[]): HistoryFloor {
  const later = (a: HistoryFloor, b: HistoryFloor) => (b.tick > a.tick ? b : a);
  return floors.reduce(later, { tick: 0, atMs: 0 });
}

function standingAt(tick: number, pillarenv: string, marks: readonly VersionMark[]): VersionMark[] {
  return [...Map.groupBy(marks, ({ pid }) => pid).values()].flatMap((versions) => {
    const then = versions.findLast((version) => version.tick <= tick);
    return then === undefined || then.op === 'delete' || then.pillarenv !== pillarenv ? [] : [then];
  });
}

function tooManyVersions(): ColonnadeError {
  const what = `the history of this minion's scopes has more than ${LIMITS.scopeVersions} versions`;
  return new ColonnadeError('unprocessable', `at: ${what}: ask for some of its environments with pillarenv`, {
    field: 'at',
  });
}
