import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import type { Clock, EstateStore, HistoryFloor, VersionMetadata } from '@colonnade/estate-store';
import { planScopeRestore, resolveTick, type ScopeRestorePlan } from './scope-plan.ts';

/**
 * A scope is restored in parts, one per request. All deletions come first, because they free up names, followed by the
 * pillars to update or recreate. Both phases are ordered by pid.
 */

type Store = Pick<EstateStore, 'readScopePage' | 'findScopeChange'>;

/** The start of a part. `since` is the clock of the first preview, or undefined in the first part. */
export type RestorePartStart = {
  phase: 'delete' | 'put';
  at: number;
  since: number | undefined;
  after: string | undefined;
};

export type RestorePartPlan = {
  clock: Clock;
  at: number;
  plan: ScopeRestorePlan;
  /** All versions that were read, so that a smaller plan can be made from them. */
  marks: readonly VersionMetadata[];
  /** Undefined if this is the last part. */
  next: Pick<RestorePartStart, 'phase' | 'after'> | undefined;
};

/** Limits on the number of pillars whose versions are loaded in one store read and in one request. */
const PILLARS_PER_READ = 250;
const MAX_PILLARS_PER_PART = 10_000;

/**
 * Resolves `at` to the clock that all parts use.
 * @throws ColonnadeError `unprocessable` for a future moment | `conflict` for trimmed history
 */
export async function resolveRestoreTick(
  store: Store,
  pillarenv: string,
  request: { at: number | string; pids: readonly string[] | undefined },
): Promise<number> {
  const { at, pids } = request;
  const nowMs = Date.now();
  const emptyQuery = { pids: [], at: 0, after: undefined, limit: 1 };
  if (typeof at === 'number') {
    const { clock, historyFloor: floor } = await store.readScopePage(pillarenv, emptyQuery);
    return resolveTick({ tick: at }, { marks: [], currentTick: clock.tick, nowMs, floor });
  }
  const timeMs = Date.parse(at);
  const { clock, tick } = await store.findScopeChange(pillarenv, { pids, afterMs: timeMs });
  const { historyFloor: floor } = await store.readScopePage(pillarenv, emptyQuery);
  const marks = tick === undefined ? [] : [{ tick, updatedAtMs: timeMs + 1 }];
  return resolveTick({ timeMs }, { marks, currentTick: clock.tick, nowMs, floor });
}

/**
 * Plans up to `limit` changes, beginning at `start`.
 * @throws ColonnadeError `conflict` for trimmed history
 */
export async function planRestorePart(
  store: Store,
  pillarenv: string,
  start: RestorePartStart,
  { pids, limit }: { pids: readonly string[] | undefined; limit: number },
): Promise<RestorePartPlan> {
  const plan = emptyPlan();
  const scannedMarks: VersionMetadata[] = [];
  let remainingPillars = MAX_PILLARS_PER_PART;
  let clock: Clock | undefined;
  let { phase, after } = start;
  for (;;) {
    const query = { pids, at: start.at, after, limit: PILLARS_PER_READ };
    const page = await store.readScopePage(pillarenv, query);
    clock ??= page.clock;
    assertHistoryAvailable(page, start.at, clock);
    remainingPillars -= PILLARS_PER_READ;
    const batch = takeUpTo(limit - countChanges(plan), pillarenv, start.at, phase, page.marks);
    appendPlan(plan, batch.plan);
    if (phase === 'put') scannedMarks.push(...batch.marks);
    after = batch.isComplete ? page.next : batch.marks.at(-1)?.pid;
    const isPhaseDone = batch.isComplete && page.next === undefined;
    if (isPhaseDone && phase === 'put')
      return { clock, at: start.at, plan, marks: scannedMarks, next: undefined };
    if (isPhaseDone) {
      phase = 'put';
      after = undefined;
    }
    if (countChanges(plan) >= limit || remainingPillars <= 0)
      return { clock, at: start.at, plan, marks: scannedMarks, next: { phase, after } };
  }
}

function assertHistoryAvailable(
  page: { clock: Clock; historyFloor: HistoryFloor },
  at: number,
  firstClock: Clock,
): void {
  if (page.clock.incarnation !== firstClock.incarnation)
    throw new ColonnadeError('unavailable', 'the estate was restored during this request: try again');
  resolveTick({ tick: at }, { marks: [], currentTick: page.clock.tick, nowMs: 0, floor: page.historyFloor });
}

/** Takes up to `limit` changes from one phase. Conflicts are reported with the deletions. */
function takeUpTo(
  limit: number,
  pillarenv: string,
  at: number,
  phase: RestorePartStart['phase'],
  marks: readonly VersionMetadata[],
): { plan: ScopeRestorePlan; marks: readonly VersionMetadata[]; isComplete: boolean } {
  const plan = emptyPlan();
  const takenMarks: VersionMetadata[] = [];
  for (const versions of Map.groupBy(marks, ({ pid }) => pid).values()) {
    const pillarPlan = filterByPhase(phase, planScopeRestore(pillarenv, at, versions));
    if (countChanges(plan) + countChanges(pillarPlan) > limit)
      return { plan, marks: takenMarks, isComplete: false };
    appendPlan(plan, pillarPlan);
    takenMarks.push(...versions);
  }
  return { plan, marks: takenMarks, isComplete: true };
}

function filterByPhase(phase: RestorePartStart['phase'], plan: ScopeRestorePlan): ScopeRestorePlan {
  return phase === 'delete'
    ? { ...emptyPlan(), delete: plan.delete, conflicts: plan.conflicts }
    : { ...plan, delete: [], conflicts: [] };
}

function emptyPlan(): ScopeRestorePlan {
  return { create: [], update: [], delete: [], unchanged: 0, conflicts: [] };
}

function countChanges(plan: ScopeRestorePlan): number {
  return plan.create.length + plan.update.length + plan.delete.length + plan.conflicts.length;
}

function appendPlan(target: ScopeRestorePlan, plan: ScopeRestorePlan): void {
  target.create.push(...plan.create);
  target.update.push(...plan.update);
  target.delete.push(...plan.delete);
  target.conflicts.push(...plan.conflicts);
  target.unchanged += plan.unchanged;
}

/** Serializes the start of a part for use in a cursor. */
export function formatPartStart({ phase, at, since, after }: RestorePartStart): string {
  return [phase, at, since ?? '', after ?? ''].join(':');
}

/** @throws ColonnadeError `unprocessable` if the cursor belongs to another list */
export function parsePartStart(text: string): RestorePartStart {
  const [, phase, at, since, after] = /^(delete|put):(\d{1,15}):(\d{0,15}):(.*)$/su.exec(text) ?? [];
  if (phase === undefined || after === undefined || after.length > LIMITS.idBytes)
    throw new ColonnadeError(
      'unprocessable',
      'cursor: does not belong to this list; start from the first page',
      { field: 'cursor' },
    );
  return {
    phase: phase === 'put' ? 'put' : 'delete',
    at: Number(at),
    since: since === '' ? undefined : Number(since),
    after: after === '' ? undefined : after,
  };
}
