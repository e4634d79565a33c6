/** Summarizes one measurement across the rounds of a run. */
export type Spread = { min: number; median: number; max: number; runs: number };

export function computeSpread(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const median =
    sorted.length % 2 === 1
      ? (sorted[middle] as number)
      : ((sorted[middle - 1] as number) + (sorted[middle] as number)) / 2;
  return { min: sorted[0] as number, median, max: sorted.at(-1) as number, runs: sorted.length };
}

/** Converts calls per second to milliseconds per call. */
export function toMs({ min, median, max, runs }: Spread): Spread {
  return { min: 1000 / max, median: 1000 / median, max: 1000 / min, runs };
}

/**
 * Runs the trials in turn, once per round, so that background load affects them equally. An extra warm-up round comes
 * first and is discarded.
 */
export async function interleaveTrials<T extends string, M extends string>(
  repeats: number,
  trials: Readonly<Record<T, () => Promise<Readonly<Record<M, number>>>>>,
): Promise<Record<T, Record<M, Spread>>> {
  const names = Object.keys(trials) as T[];
  const resultsByTrial = new Map<T, Record<M, number>[]>(names.map((name) => [name, []]));
  for (let round = 0; round <= repeats; round++) {
    for (const name of names) {
      const result = await trials[name]();
      if (round > 0) resultsByTrial.get(name)?.push(result);
    }
  }
  const computeSpreads = (results: Record<M, number>[]) => {
    const metrics = Object.keys(results[0] ?? {}) as M[];
    return Object.fromEntries(
      metrics.map((metric) => [metric, computeSpread(results.map((result) => result[metric]))]),
    ) as Record<M, Spread>;
  };
  return Object.fromEntries(
    names.map((name) => [name, computeSpreads(resultsByTrial.get(name) ?? [])]),
  ) as Record<T, Record<M, Spread>>;
}

export type LoadResult = {
  p50Ms: number;
  p99Ms: number;
  perSecond: number;
};

/**
 * Runs `concurrency` callers for `ms` milliseconds, each making one call at a time.
 * @throws if any call throws, because timing failed calls would be meaningless
 */
export async function runLoad(
  { concurrency, ms }: { concurrency: number; ms: number },
  work: (caller: number) => Promise<unknown>,
): Promise<LoadResult> {
  const times: number[] = [];
  const startedMs = performance.now();
  const untilMs = startedMs + ms;
  await Promise.all(
    Array.from({ length: concurrency }, async (_, caller) => {
      while (performance.now() < untilMs) {
        const callStartMs = performance.now();
        await work(caller);
        times.push(performance.now() - callStartMs);
      }
    }),
  );
  return summarizeLatencies(times, startedMs);
}

/** Makes `count` calls in all, `concurrency` at a time. Each call gets its own index, starting at 0. */
export async function repeatConcurrently(
  { count, concurrency }: { count: number; concurrency: number },
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      while (next < count) await work(next++);
    }),
  );
}

/** Sorts and summarizes the times of the calls that have finished since `startedMs`. */
export function summarizeLatencies(times: number[], startedMs: number): LoadResult {
  const seconds = (performance.now() - startedMs) / 1000;
  times.sort((a, b) => a - b);
  const getQuantile = (fraction: number) =>
    times[Math.min(times.length - 1, Math.floor(times.length * fraction))] ?? 0;
  return { p50Ms: getQuantile(0.5), p99Ms: getQuantile(0.99), perSecond: times.length / seconds };
}

/**
 * Alternates between the trials after every call, so that a burst of background load hits one call of each rather than
 * a whole trial.
 * @returns calls per second, based on each round's median
 */
export async function interleaveCalls<T extends string>(
  repeats: number,
  ms: number,
  trials: Readonly<Record<T, () => Promise<unknown>>>,
): Promise<Record<T, Spread>> {
  const names = Object.keys(trials) as T[];
  const rates = Object.fromEntries(names.map((name) => [name, [] as number[]])) as Record<T, number[]>;
  for (let round = 0; round <= repeats; round++) {
    const times = new Map(names.map((name) => [name, [] as number[]]));
    for (const untilMs = performance.now() + ms * names.length; performance.now() < untilMs;) {
      for (const name of names) {
        const callStartMs = performance.now();
        await trials[name]();
        times.get(name)?.push(performance.now() - callStartMs);
      }
    }
    // Discard the warm-up round.
    if (round === 0) continue;
    for (const name of names) rates[name].push(1000 / computeSpread(times.get(name) ?? []).median);
  }
  return Object.fromEntries(names.map((name) => [name, computeSpread(rates[name])])) as Record<T, Spread>;
}

/**
 * Calls a synchronous function repeatedly for `ms` milliseconds.
 * @returns operations per second
 */
export function measureSyncRate(ms: number, work: () => void, perCall = 1): number {
  const startedMs = performance.now();
  let calls = 0;
  while (performance.now() - startedMs < ms) {
    work();
    calls += 1;
  }
  return (calls * perCall) / ((performance.now() - startedMs) / 1000);
}
