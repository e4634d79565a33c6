/** A kind of process that every merge passes. Each of its `processes` does one merge at a time. */
export type Stage = { ms: number; processes: number };

export type Reboot = {
  minions: number;
  /** Workers of all Salt masters. Each asks for one minion at a time. */
  workers: number;
  /** Salt's own work for a minion, between two requests of a worker. */
  saltMs: number;
  stages: readonly Stage[];
  /** The cores that all processes share, and the processor time of one merge on them. */
  machine: { cores: number; ms: number };
};

/** Follows every minion's request through the queues. No request gives up. */
export function simulateReboot({ minions, workers, saltMs, stages, machine }: Reboot) {
  const asksAt = new Float64Array(workers);
  const queues = stages.map(({ ms, processes }) => ({ ms, freeAt: new Float64Array(processes) }));
  let [coresFreeAt, now, longestWaitMs] = [0, 0, 0];
  // All merges cost the same, so none overtakes another, and workers and processes take turns.
  for (let minion = 0; minion < minions; minion++) {
    const asked = asksAt[minion % workers] ?? 0;
    now = asked;
    for (const { ms, freeAt } of queues) {
      now = Math.max(now, freeAt[minion % freeAt.length] ?? 0) + ms;
      freeAt[minion % freeAt.length] = now;
    }
    coresFreeAt = Math.max(coresFreeAt, asked) + machine.ms / machine.cores;
    now = Math.max(now, coresFreeAt);
    longestWaitMs = Math.max(longestWaitMs, now - asked);
    asksAt[minion % workers] = now + saltMs;
  }
  return { seconds: now / 1000, longestWaitMs };
}
