import { pause } from '@colonnade/service-kit/scheduling';

export type LaneSchedulerOptions = {
  /** Returns how many lanes may be running now. */
  getConcurrency(): number;
  /** Reports a failed attempt, and returns the milliseconds until the next one. */
  onFailure(error: unknown, attempt: number, tookMs: number): number;
};

export type LaneScheduler = {
  /**
   * Runs work after all earlier work in its lane, and repeats it until it succeeds.
   * @returns false if the lanes were stopped first
   */
  run(lane: string, work: () => Promise<void>): Promise<boolean>;
};

type Entry = { lane: string; work(): Promise<void>; attempt: number; settle(hasRun: boolean): void };

/** Runs lanes concurrently, oldest work first. A lane that waits for a retry leaves its slot to the others. */
export function createLaneScheduler(
  { getConcurrency, onFailure }: LaneSchedulerOptions,
  signal: AbortSignal,
): LaneScheduler {
  const entries = new Set<Entry>();
  const busy = new Set<string>();
  let running = 0;

  const remove = (entry: Entry, hasRun: boolean): void => {
    entries.delete(entry);
    entry.settle(hasRun);
  };
  const attempt = async (entry: Entry): Promise<void> => {
    const startMs = performance.now();
    busy.add(entry.lane);
    running += 1;
    const failure = await entry.work().catch((error: unknown) => ({ error }));
    running -= 1;
    if (!failure) remove(entry, true);
    else if (!signal.aborted) {
      entry.attempt += 1;
      advance();
      await pause(onFailure(failure.error, entry.attempt, performance.now() - startMs), signal);
    }
    busy.delete(entry.lane);
    advance();
  };
  const advance = (): void => {
    const limit = getConcurrency();
    for (const entry of entries) {
      if (busy.has(entry.lane)) continue;
      if (signal.aborted) remove(entry, false);
      else if (running < limit) void attempt(entry);
      else return;
    }
  };
  return {
    run: (lane, work) =>
      new Promise((settle) => {
        entries.add({ lane, work, attempt: 0, settle });
        advance();
      }),
  };
}
