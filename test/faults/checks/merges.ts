import { type ObservedMerge, type RunHistory, recordViolation, type ValueId } from '../history.ts';
import { type GroundTruth, getInitialValue, type RegisterVersion, UNKNOWN_SECRET } from './ground-truth.ts';

/** Checks that every merged pillar is a complete snapshot of the estate, no older than the last acknowledged write. */
export function checkMerges(history: RunHistory, truth: GroundTruth): void {
  for (const merge of history.merges) checkSnapshot(history, merge, truth);
  checkFreshness(history);
}

function checkSnapshot(history: RunHistory, merge: ObservedMerge, truth: GroundTruth): void {
  for (const [key, actual] of merge.seen) {
    const expected = getValueAtTick(key, truth.get(key) ?? [], merge.clock);
    if (expected === actual || (expected === UNKNOWN_SECRET && actual !== '')) continue;
    const timing = `at clock ${merge.clock}, ${(merge.call / 1e6).toFixed(3)} s`;
    recordViolation(
      history,
      'stale or partial pillar',
      `${merge.minion} ${timing}: ${key} was "${expected}", given "${actual}"`,
    );
  }
}

function getValueAtTick(key: string, versions: readonly RegisterVersion[], tick: number): ValueId {
  let state = getInitialValue(key);
  for (const version of versions) {
    if (version.tick > tick) break;
    state = version.id;
  }
  return state;
}

/** A merge that starts after a write is acknowledged must have at least that write's clock. */
function checkFreshness(history: RunHistory): void {
  const writes = history.operations
    .filter(({ kind, outcome, tick }) => kind !== 'read' && outcome === 'ok' && tick !== undefined)
    .sort((a, b) => a.return - b.return);
  let index = 0;
  let newestTick = 0;
  for (const merge of [...history.merges].sort((a, b) => a.call - b.call)) {
    for (; index < writes.length && (writes[index]?.return ?? 0) < merge.call; index++) {
      newestTick = Math.max(newestTick, writes[index]?.tick ?? 0);
    }
    if (merge.clock >= newestTick) continue;
    recordViolation(
      history,
      'stale pillar',
      `${merge.minion}: clock ${merge.clock} after tick ${newestTick} was acknowledged`,
    );
  }
}
