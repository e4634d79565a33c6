import {
  ColonnadeError,
  decode,
  parseTaskStateSubject,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  TASK_STATES_STALE_MS,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { coalesceCalls } from '@colonnade/service-kit';

/** The active tasks, for a service that does not read the estate. */
export type LiveTaskCache = {
  /**
   * Reads new entries from the bucket. A job must call this at intervals much shorter than `staleMs`.
   * @throws whatever `read` throws
   */
  refresh(): Promise<void>;
  /**
   * @throws ColonnadeError `unauthorized` if the task is unknown or has ended, or `unavailable` if the view is stale
   */
  requireLive(task: string): Promise<void>;
};

type Entry = { subject: string; seq: number; payload: Uint8Array };

export type LiveTaskCacheOptions = {
  /** Returns the bucket's entries after the given sequence number. */
  read: (afterSeq: number) => Promise<readonly Entry[]>;
  /** The wall clock that task expiry times are compared with. */
  nowMs?: () => number;
  staleMs?: number;
  /** Called when a read for `requireLive` fails. */
  onError?: (error: unknown) => void;
};

/**
 * Watches the bucket of task states. The view's age is measured on this process's own clock, from when it last *saw* a
 * new heartbeat, so clocks on different machines are never compared. After `staleMs` without a heartbeat, every task is
 * refused.
 */
export function createLiveTaskCache(options: LiveTaskCacheOptions): LiveTaskCache {
  const { read, nowMs = Date.now, staleMs = TASK_STATES_STALE_MS, onError = () => {} } = options;
  let liveTasks = new Map<string, number | null>();
  let seq = 0;
  let heartbeatAtMs = Number.NEGATIVE_INFINITY;
  let heartbeatSeq: number | undefined;

  const isStale = () => performance.now() - heartbeatAtMs > staleMs;
  const readNewEntries = async (): Promise<void> => {
    // A recreated bucket restarts its sequence at 1, so it would appear to have no new entries. Read from the
    // beginning.
    if (isStale()) {
      seq = 0;
      liveTasks = new Map();
    }
    const requestedAtMs = performance.now();
    for (const entry of await read(seq)) {
      seq = entry.seq;
      if (entry.subject === TASK_BUCKET_HEARTBEAT_SUBJECT) recordHeartbeat(entry.seq, requestedAtMs);
      else applyEntry(liveTasks, entry);
    }
  };
  // The first heartbeat may be as old as the bucket. Only a second one proves that a writer is alive.
  const recordHeartbeat = (entrySeq: number, atMs: number): void => {
    if (heartbeatSeq !== undefined && entrySeq !== heartbeatSeq) heartbeatAtMs = atMs;
    heartbeatSeq = entrySeq;
  };
  let isReading = false;
  const refresh = coalesceCalls(async () => {
    isReading = true;
    await readNewEntries().finally(() => {
      isReading = false;
    });
  });

  return {
    refresh,
    async requireLive(task) {
      // The bucket may hold a new task that this view hasn't read yet.
      const wasReading = isReading;
      if (isStale() || !liveTasks.has(task)) await refresh().catch(onError);
      // The read that was under way may have begun before the task was written.
      if (wasReading && !isStale() && !liveTasks.has(task)) await refresh().catch(onError);
      if (isStale())
        throw new ColonnadeError(
          'unavailable',
          'the identity cannot be checked, because the list of active tasks is out of date: try again later',
        );
      const expiresAtMs = liveTasks.get(task);
      if (expiresAtMs === undefined || (expiresAtMs !== null && expiresAtMs <= nowMs()))
        throw new ColonnadeError('unauthorized', 'the identity is refused: its task is unknown or has ended');
    },
  };
}

function applyEntry(liveTasks: Map<string, number | null>, { subject, payload }: Entry): void {
  const task = parseTaskStateSubject(subject);
  if (task === undefined) return;
  const entry = decode(zTaskLivenessEntry, payload);
  if (entry.live) liveTasks.set(task, entry.expires_at_ms);
  else liveTasks.delete(task);
}
