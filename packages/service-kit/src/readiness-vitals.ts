import { setTimeout as sleep } from 'node:timers/promises';
import type { ServiceVitals } from '@colonnade/contracts';
import type { ReadinessTracker } from './health.ts';
import { coalesceCalls } from './scheduling.ts';

const RECHECK_INTERVAL_MS = 2000;

/**
 * Adds the failing readiness checks to a process's vitals. The checks can take longer than a caller waits, so each read
 * only starts them, and they repeat until they pass. A process that is shutting down reports none.
 */
export function withReadinessVitals<Args extends unknown[]>(
  health: Pick<ReadinessTracker, 'ready'>,
  read: (...args: Args) => Promise<ServiceVitals>,
): (...args: Args) => Promise<ServiceVitals> {
  let failing: { check: string; reason: string; sinceMs: number }[] = [];
  const pollUntilReady = coalesceCalls(async () => {
    for (;;) {
      const { ok, checks } = await health.ready();
      const failed =
        ok || checks.some(({ name }) => name === 'draining') ? [] : checks.filter((result) => !result.ok);
      failing = failed.map(({ name: check, reason = '' }) => ({
        check,
        reason,
        sinceMs: failing.find((failure) => failure.check === check)?.sinceMs ?? performance.now(),
      }));
      if (failing.length === 0) return;
      await sleep(RECHECK_INTERVAL_MS, undefined, { ref: false });
    }
  });
  return async (...args) => {
    void pollUntilReady();
    const vitals = await read(...args);
    const unready = failing.map(({ sinceMs, ...failure }) => ({
      ...failure,
      for_ms: Math.round(performance.now() - sinceMs),
    }));
    return { ...vitals, unready };
  };
}
