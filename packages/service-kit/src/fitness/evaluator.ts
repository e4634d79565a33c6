/** One round of checks. Times are on the process's monotonic clock. */
export type FitnessSample = {
  atMs: number;
  /** Why the process cannot work, if a check failed. */
  problem: string | undefined;
  /** Whether another process of the service has just said that it can do the work. */
  hasFitPeer: boolean;
};

export type FitnessVerdict = {
  /** The problem that has persisted. It stays set until the checks have passed for a while. */
  problem: string | undefined;
  standsDown: boolean;
};

/** A problem persists once it has lasted this long and for this many rounds, which outlasts most elections. */
const PERSISTENCE_THRESHOLD = { ms: 6000, rounds: 3 };
/** A longer gap between two rounds means that this process stalled, so its timeouts prove nothing. */
const STALL_MS = 8000;
/** A peer must be present or absent for this many rounds, because one answer may be outdated or late. */
const MIN_PEER_ROUNDS = 2;
/** How long the checks must pass. The time doubles with each relapse, so that a flickering problem causes few moves. */
const RECOVERY = { firstMs: 10_000, maxMs: 40_000, forgetMs: 600_000 };

/** Returns a function that decides, round by round, whether a process should leave its work to others. */
export function createFitnessEvaluator(): (sample: FitnessSample) => FitnessVerdict {
  let verdict: FitnessVerdict = { problem: undefined, standsDown: false };
  let trackChecks = createStreakTracker();
  const trackPeers = createStreakTracker();
  let sampledAtMs = Number.NEGATIVE_INFINITY;
  let recoveredAtMs = Number.NEGATIVE_INFINITY;
  let recoveryMs = RECOVERY.firstMs;

  return ({ atMs, problem, hasFitPeer }) => {
    if (atMs - sampledAtMs > STALL_MS) trackChecks = createStreakTracker();
    sampledAtMs = atMs;
    const streak = trackChecks(problem === undefined, atMs);
    const peerRounds = trackPeers(hasFitPeer, atMs).rounds;

    if (problem === undefined && streak.ms >= recoveryMs) {
      if (verdict.standsDown) recoveredAtMs = atMs;
      verdict = { problem: undefined, standsDown: false };
    } else if (
      problem !== undefined &&
      streak.ms >= PERSISTENCE_THRESHOLD.ms &&
      streak.rounds >= PERSISTENCE_THRESHOLD.rounds
    ) {
      const shouldStandDown = !verdict.standsDown && hasFitPeer && peerRounds >= MIN_PEER_ROUNDS;
      const isRelapse = atMs - recoveredAtMs < RECOVERY.forgetMs;
      if (shouldStandDown)
        recoveryMs = isRelapse ? Math.min(2 * recoveryMs, RECOVERY.maxMs) : RECOVERY.firstMs;
      verdict = { problem, standsDown: verdict.standsDown || shouldStandDown };
    }
    // With nobody to take the work, an error that names the cause is better than silence.
    if (!hasFitPeer && peerRounds >= MIN_PEER_ROUNDS) verdict = { ...verdict, standsDown: false };
    return verdict;
  };
}

/** Returns a function that tells how long its argument has stayed the same. */
function createStreakTracker(): (value: boolean, atMs: number) => { rounds: number; ms: number } {
  let streak: { value: boolean; rounds: number; sinceMs: number } | undefined;
  return (value, atMs) => {
    if (streak?.value !== value) streak = { value, rounds: 0, sinceMs: atMs };
    streak.rounds += 1;
    return { rounds: streak.rounds, ms: atMs - streak.sinceMs };
  };
}
