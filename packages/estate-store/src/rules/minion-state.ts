import type { MinionGenerationVerdict, MinionRequestOutcome, MinionStateName } from '@colonnade/contracts';
import { isFromFuture } from '@colonnade/contracts/basics';
import type { MinionStateRow } from '../records/minion-states.ts';

export function buildInitialMinionState(
  { master, id }: { master: string; id: string },
  incarnation: string,
  knownAtMs: number,
): MinionStateRow {
  return { master, id, incarnation, knownAtMs, state: 'unknown', isRejected: false };
}

/** Returns the row after a request. The newest request wins, in whatever order the reports arrive. */
export function applyPillarRequestOutcome(
  row: MinionStateRow,
  outcome: MinionRequestOutcome,
  { tick, nowMs }: { tick: number; nowMs: number },
): MinionStateRow {
  // A clock that is ahead, or has been set back since, must not make one outcome outlive all later ones.
  const askedAtMs = Math.min(outcome.at_ms, nowMs);
  if (row.askedAtMs !== undefined && row.askedAtMs > askedAtMs && row.askedAtMs <= nowMs) return row;
  const next = { ...row, askedAtMs, pillarenv: outcome.pillarenv };
  // Other failures can happen before the master's token is checked.
  const provesKey = !outcome.is_keyless && (!('fault' in outcome) || outcome.fault === 'data');
  if (provesKey && askedAtMs > (row.goneAtMs ?? askedAtMs)) next.goneAtMs = undefined;
  if ('fault' in outcome) {
    const { code, reason, pillarenv } = outcome;
    // A mistyped `pillarenv=` leaves the minion's own pillar alone. A misconfigured minion asks for the same one again.
    const isNew = pillarenv !== row.pillarenv || (row.fault === 'stray' && askedAtMs === row.askedAtMs);
    const isStray =
      code === 'forbidden' && pillarenv !== undefined && isNew && (row.fault ?? 'stray') === 'stray';
    const fault = isStray ? 'stray' : outcome.fault;
    return withState({ ...next, fault, code, reason, failedAtMs: askedAtMs, failedTick: tick });
  }
  const served = { servedAtMs: askedAtMs, servedTick: outcome.clock, servedGeneration: outcome.generation };
  return withState({ ...next, ...served, ...NO_FAILURE });
}

const NO_FAILURE = {
  fault: undefined,
  code: undefined,
  reason: undefined,
  failedAtMs: undefined,
  failedTick: undefined,
};

/** Returns the row after a generation has processed the minion. */
export function applyGenerationVerdict(
  row: MinionStateRow,
  { compiled, accepted, is_rejected: isRejected }: MinionGenerationVerdict,
  generation: string,
  findTick: (minion: MinionStateRow, clock: number) => number,
): MinionStateRow {
  const next = { ...row, isRejected, rejectedGeneration: isRejected ? generation : undefined };
  if (compiled === undefined) return withState(next);
  const { digest, clock } = compiled;
  next.acceptedGeneration = accepted;
  if (digest !== row.digest) {
    const tick = findTick(row, clock);
    // If no write explains the new digest, as after an upgrade, the pillar may have changed at the last moment.
    const changedTick = tick > (row.changedTick ?? 0) ? tick : clock;
    Object.assign(next, { digest, changedTick, changedGeneration: generation });
  }
  const isPossiblyFixed =
    !isRejected && (row.isRejected || (digest !== row.digest && clock > (row.failedTick ?? 0)));
  if (row.fault === 'data' && isPossiblyFixed) next.fault = 'passing';
  return withState(next);
}

/** Returns the generation that a minion needs in order to be current, if it lacks one. */
export function findUnservedGeneration(row: MinionStateRow): string | undefined {
  const { servedTick, servedGeneration, acceptedGeneration, changedTick = 0 } = row;
  if (servedTick === undefined) return undefined;
  if (servedGeneration !== undefined && acceptedGeneration !== undefined) {
    // A generation that rewrites all policies accepts them again without changing them.
    const hasChanged = precedes(servedGeneration, row.changedGeneration ?? acceptedGeneration);
    return hasChanged && precedes(servedGeneration, acceptedGeneration) ? acceptedGeneration : undefined;
  }
  return servedTick < changedTick ? row.changedGeneration : undefined;
}

/** IDs are times. One from the future was made before the date was corrected, so it precedes a current one. */
function precedes(served: string, accepted: string): boolean {
  return served < accepted || (isFromFuture(Date.parse(served)) && !isFromFuture(Date.parse(accepted)));
}

function withState(row: MinionStateRow): MinionStateRow {
  return Object.assign(row, { state: computeState(row) });
}

function computeState(row: MinionStateRow): MinionStateName {
  if (row.fault !== undefined) return 'failed';
  if (row.isRejected) return 'rejected';
  if (row.servedTick === undefined) return 'unknown';
  return findUnservedGeneration(row) === undefined ? 'current' : 'behind';
}
