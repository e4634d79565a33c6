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
   * @param group lanes of one group, such as a service, together get an equal share of the slots
   * @returns false if the lanes were stopped first
   */
  run(lane: string, work: () => Promise<void>, group?: string): Promise<boolean>;
};

type Group = { running: number; lastTurn: number };

type Entry = {
  lane: string;
  group: Group;
  /** Counts up in order of arrival. */
  position: number;
  work(): Promise<void>;
  attempt: number;
  settle(hasRun: boolean): void;
};

/** Prefers the group with the fewest slots, then the one that has waited longest, and then the oldest work. */
const compareEntries = (a: Entry, b: Entry): number =>
  a.group.running - b.group.running || a.group.lastTurn - b.group.lastTurn || a.position - b.position;

/** Runs lanes concurrently. A lane that waits for a retry leaves its slot to the others. */
export function createLaneScheduler(
  { getConcurrency, onFailure }: LaneSchedulerOptions,
  signal: AbortSignal,
): LaneScheduler {
  /** The later work of each lane whose first entry is ready, running or waiting for a retry. */
  const queues = new Map<string, Entry[]>();
  const ready = new Set<Entry>();
  const groups = new Map<string, Group>();
  let running = 0;
  let counter = 0;

  const remove = (entry: Entry, hasRun: boolean): void => {
    const next = queues.get(entry.lane)?.shift();
    if (next === undefined) queues.delete(entry.lane);
    else ready.add(next);
    if (queues.size === 0) groups.clear();
    entry.settle(hasRun);
  };
  const attempt = async (entry: Entry): Promise<void> => {
    const startMs = performance.now();
    ready.delete(entry);
    running += 1;
    entry.group.running += 1;
    entry.group.lastTurn = ++counter;
    const failure = await entry.work().catch((error: unknown) => ({ error }));
    running -= 1;
    entry.group.running -= 1;
    if (failure && !signal.aborted) {
      entry.attempt += 1;
      advance();
      await pause(onFailure(failure.error, entry.attempt, performance.now() - startMs), signal);
    }
    if (failure) ready.add(entry);
    else remove(entry, true);
    advance();
  };
  const advance = (): void => {
    if (signal.aborted) {
      // Removing an entry adds the next one of its lane, which this loop then visits too.
      for (const entry of ready) {
        ready.delete(entry);
        remove(entry, false);
      }
    }
    const limit = getConcurrency();
    while (running < limit && ready.size > 0)
      void attempt([...ready].reduce((best, entry) => (compareEntries(entry, best) < 0 ? entry : best)));
  };
  return {
    run: (lane, work, groupName = '') =>
      new Promise((settle) => {
        const group = groups.get(groupName) ?? { running: 0, lastTurn: 0 };
        groups.set(groupName, group);
        const entry = { lane, group, position: ++counter, work, attempt: 0, settle };
        const queue = queues.get(lane);
        if (queue !== undefined) queue.push(entry);
        else {
          queues.set(lane, []);
          ready.add(entry);
        }
        advance();
      }),
  };
}
