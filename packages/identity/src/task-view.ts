import {
  ColonnadeError,
  decode,
  TASK_BEAT_SUBJECT,
  TASK_STATES_STALE_MS,
  taskOfSubject,
  zTaskEntry,
} from '@colonnade/contracts';
import { shareRun } from '@colonnade/service-kit';

/** The active tasks, for a service that does not read the estate. */
export type TaskView = {
  /** Reads what is new in the bucket. A job must call it well within `staleMs`. @throws what `read` throws */
  refresh(): Promise<void>;
  /**
   * @throws ColonnadeError `unauthorized` (unknown or ended), `unavailable` when the view is too old to say
   */
  requireLive(task: string): Promise<void>;
};

type Entry = { subject: string; seq: number; payload: Uint8Array };

export type TaskViewOptions = {
  /** Entries of the bucket behind a sequence. */
  read: (afterSeq: number) => Promise<readonly Entry[]>;
  /** Wall clock, for when a task expires, milliseconds since the epoch. */
  nowMs?: () => number;
  staleMs?: number;
  /** Called when a read for `requireLive` fails. */
  onFault?: (error: unknown) => void;
};

/**
 * Watches the bucket of task states. Its age is counted from when the last new beat was *seen* here, by this process's own
 * clock: two machines' clocks are never compared. Without a beat for `staleMs` nothing is let through.
 */
export function createTaskView(options: TaskViewOptions): TaskView {
  const { read, nowMs = Date.now, staleMs = TASK_STATES_STALE_MS, onFault = () => {} } = options;
  let live = new Map<string, number | null>();
  let seq = 0;
  let beatAtMs = Number.NEGATIVE_INFINITY;
  let beatSeq: number | undefined;

  const isStale = () => performance.now() - beatAtMs > staleMs;
  const readNews = async (): Promise<void> => {
    // A bucket that was created again counts from one, which looks like silence.
    if (isStale()) [seq, live] = [0, new Map()];
    const askedAtMs = performance.now();
    for (const entry of await read(seq)) {
      seq = entry.seq;
      if (entry.subject === TASK_BEAT_SUBJECT) noteBeat(entry.seq, askedAtMs);
      else apply(live, entry);
    }
  };
  // The first beat may be as old as the bucket. Only the second shows that a writer lives.
  const noteBeat = (beat: number, atMs: number): void => {
    if (beatSeq !== undefined && beat !== beatSeq) beatAtMs = atMs;
    beatSeq = beat;
  };
  let isReading = false;
  const refresh = shareRun(async () => {
    isReading = true;
    await readNews().finally(() => {
      isReading = false;
    });
  });

  return {
    refresh,
    async requireLive(task) {
      // A new task may be in the bucket, and not here yet.
      const wasReading = isReading;
      if (isStale() || !live.has(task)) await refresh().catch(onFault);
      // The read that was under way may have begun before the task was written.
      if (wasReading && !isStale() && !live.has(task)) await refresh().catch(onFault);
      if (isStale())
        throw new ColonnadeError(
          'unavailable',
          'the identity cannot be checked, because the list of active tasks is out of date: try again later',
        );
      const expiresAtMs = live.get(task);
      if (expiresAtMs === undefined || (expiresAtMs !== null && expiresAtMs <= nowMs()))
        throw new ColonnadeError('unauthorized', 'the identity is refused: its task is unknown or has ended');
    },
  };
}

function apply(live: Map<string, number | null>, { subject, payload }: Entry): void {
  const task = taskOfSubject(subject);
  if (task === undefined) return;
  const entry = decode(zTaskEntry, payload);
  if (entry.live) live.set(task, entry.expires_at_ms);
  else live.delete(task);
}
