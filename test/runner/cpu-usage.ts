import { cpus } from 'node:os';

/** Time summed over all cores. */
export type CpuUsage = { busyMs: number; idleMs: number };

/** Returns a function that says how the whole machine has spent its time since this call. */
export function trackCpuUsage(): () => CpuUsage {
  const before = readTotals();
  return () => {
    const now = readTotals();
    return { busyMs: now.busyMs - before.busyMs, idleMs: now.idleMs - before.idleMs };
  };
}

function readTotals(): CpuUsage {
  const cores = cpus().map(({ times }) => times);
  return {
    busyMs: cores.reduce((sum, { user, nice, sys, irq }) => sum + user + nice + sys + irq, 0),
    idleMs: cores.reduce((sum, { idle }) => sum + idle, 0),
  };
}
