/** A kind of process that every merge passes through. Each of its `processes` handles one merge at a time. */
export type MergeStage = { ms: number; processes: number };

export type RebootScenario = {
  minions: number;
  /** The total number of workers on all Salt masters. Each requests one minion's pillar at a time. */
  workers: number;
  /** The time that Salt itself spends on a minion between two of a worker's requests. */
  saltMs: number;
  stages: readonly MergeStage[];
  /** The cores that all processes share, and the CPU time that one merge needs on them. */
  machine: { cores: number; ms: number };
};

/** Follows every minion's request through the queues. Requests never time out. */
export function simulateReboot({ minions, workers, saltMs, stages, machine }: RebootScenario) {
  const nextRequestAt = new Float64Array(workers);
  const queues = stages.map(({ ms, processes }) => ({ ms, freeAt: new Float64Array(processes) }));
  let coresFreeAt = 0;
  let now = 0;
  let longestWaitMs = 0;
  // All merges cost the same, so they finish in order, and workers and processes can be assigned round-robin.
  for (let minion = 0; minion < minions; minion++) {
    const requestedAt = nextRequestAt[minion % workers] ?? 0;
    now = requestedAt;
    for (const { ms, freeAt } of queues) {
      now = Math.max(now, freeAt[minion % freeAt.length] ?? 0) + ms;
      freeAt[minion % freeAt.length] = now;
    }
    coresFreeAt = Math.max(coresFreeAt, requestedAt) + machine.ms / machine.cores;
    now = Math.max(now, coresFreeAt);
    longestWaitMs = Math.max(longestWaitMs, now - requestedAt);
    nextRequestAt[minion % workers] = now + saltMs;
  }
  return { seconds: now / 1000, longestWaitMs };
}
