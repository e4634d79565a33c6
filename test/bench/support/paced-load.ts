import { setTimeout as delay } from 'node:timers/promises';
import { type LoadResult, summarizeLatencies } from '../measure.ts';

/**
 * Starts calls at a steady rate, whether or not earlier ones have finished. Each is timed from when it was due, so a
 * client that falls behind can't hide a delay.
 */
export async function runPacedLoad(
  { perSecond, ms }: { perSecond: number; ms: number },
  work: (index: number) => Promise<unknown>,
): Promise<LoadResult & { failures: unknown[] }> {
  const times: number[] = [];
  const failures: unknown[] = [];
  const calls: Promise<unknown>[] = [];
  const startedMs = performance.now();
  for (let index = 0; index < (perSecond * ms) / 1000; index++) {
    const dueMs = startedMs + (index * 1000) / perSecond;
    while (performance.now() < dueMs) await delay(Math.max(1, dueMs - performance.now()));
    calls.push(
      work(index).then(
        () => times.push(performance.now() - dueMs),
        (error: unknown) => failures.push(error),
      ),
    );
  }
  await Promise.all(calls);
  return { ...summarizeLatencies(times, startedMs), failures };
}
