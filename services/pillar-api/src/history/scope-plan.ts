import { ColonnadeError, type SCOPE_RESTORE_CONFLICT_REASONS } from '@colonnade/contracts';
import type { HistoryFloor, VersionMetadata } from '@colonnade/estate-store';
import { isGeneratedPillarName } from '@colonnade/value/outline';

export type ScopeRestoreConflict = {
  pid: string;
  name: string;
  reason: (typeof SCOPE_RESTORE_CONFLICT_REASONS)[number];
};

export type ScopeRestorePlan = {
  /** Pillars that have since been deleted. `current` marks the deletion. */
  create: { past: VersionMetadata; current: VersionMetadata }[];
  update: { past: VersionMetadata; current: VersionMetadata }[];
  delete: VersionMetadata[];
  unchanged: number;
  conflicts: ScopeRestoreConflict[];
};

/**
 * Resolves `at` to a tick. A time (in epoch milliseconds) becomes the last tick before the scope's next change.
 * @param marks every version of every pillar that was in the scope
 * @throws ColonnadeError `unprocessable` for a future moment | `conflict` if versions from that time were removed
 */
export function resolveTick(
  at: { tick: number } | { timeMs: number },
  history: {
    marks: readonly Pick<VersionMetadata, 'tick' | 'updatedAtMs'>[];
    currentTick: number;
    nowMs: number;
    floor: HistoryFloor;
  },
): number {
  const { marks, currentTick, nowMs, floor } = history;
  const isTick = 'tick' in at;
  if (isTick ? at.tick > currentTick : at.timeMs > nowMs) {
    throw new ColonnadeError('unprocessable', 'at: must be in the past', { field: 'at' });
  }
  if (isTick ? at.tick < floor.tick : at.timeMs < floor.atMs) {
    const since = `clock ${floor.tick}, ${new Date(floor.atMs).toISOString()}`;
    throw new ColonnadeError(
      'conflict',
      `there is no complete history of that moment: the history goes back only to ${since}`,
    );
  }
  if (isTick) return at.tick;
  const laterTicks = marks.filter(({ updatedAtMs }) => updatedAtMs > at.timeMs).map(({ tick }) => tick);
  return laterTicks.reduce((first, tick) => Math.min(first, tick - 1), currentTick);
}

/** Plans from version metadata alone, so it cannot tell yet whether values differ. */
export function planScopeRestore(
  pillarenv: string,
  tick: number,
  marks: readonly VersionMetadata[],
): ScopeRestorePlan {
  const plan: ScopeRestorePlan = { create: [], update: [], delete: [], unchanged: 0, conflicts: [] };
  for (const versions of Map.groupBy(marks, ({ pid }) => pid).values()) {
    planPillar(plan, pillarenv, tick, versions);
  }
  return plan;
}

/** @param versions the versions of one pillar, oldest first */
function planPillar(
  plan: ScopeRestorePlan,
  pillarenv: string,
  tick: number,
  versions: readonly VersionMetadata[],
): void {
  const [first] = versions;
  const current = versions.at(-1);
  if (first === undefined || current === undefined) return;
  // Only Colonnade writes a minion's own generated values.
  if (current.isSecret && isGeneratedPillarName(current.name)) return;
  const past = versions.findLast((version) => version.tick <= tick);
  const isInScope = (version: VersionMetadata) => version.op !== 'delete' && version.pillarenv === pillarenv;
  const isElsewhere = (version: VersionMetadata) =>
    version.op !== 'delete' && version.pillarenv !== pillarenv;
  const addConflict = (reason: ScopeRestoreConflict['reason']) => {
    plan.conflicts.push({ pid: current.pid, name: (past ?? current).name, reason });
  };
  if (past === undefined && first.op !== 'create') {
    addConflict('trimmed');
  } else if (past === undefined || !isInScope(past)) {
    if (!isInScope(current)) return;
    if (past !== undefined && isElsewhere(past)) addConflict('moved');
    else plan.delete.push(current);
  } else if (past.tick === current.tick) {
    plan.unchanged += 1;
  } else if (isElsewhere(current)) {
    addConflict('moved');
  } else if (past.purged) {
    addConflict('purged');
  } else {
    (isInScope(current) ? plan.update : plan.create).push({ past, current });
  }
}
