import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { type CallContext, ColonnadeError, remainingMs } from '@colonnade/contracts';

/**
 * Runs low-priority tasks one at a time, yielding to the event loop after each so that masters' merges are not starved.
 * After a long task, the queue pauses for as long as the task took, including sending its response.
 * @throws ColonnadeError `unavailable` if the call times out before its turn, or whatever the task throws
 */
type LowPriorityQueue = <T>(call: CallContext, work: () => Promise<T>) => Promise<T>;

/** Tasks shorter than this are not followed by a pause. */
const SHORT_TASK_MS = 20;
const MAX_PAUSE_MS = 1000;

export function createLowPriorityQueue(): LowPriorityQueue {
  let tail: Promise<void> = Promise.resolve();
  return (call, work) => {
    let startedMs: number | undefined;
    const result = tail.then(() => {
      if (remainingMs(call) < 1) throw new ColonnadeError('unavailable', 'the request ran out of time');
      startedMs = performance.now();
      return work();
    });
    const pause = () => pauseAfterTask(startedMs);
    tail = result.then(pause, pause);
    return result;
  };
}

async function pauseAfterTask(startedMs: number | undefined): Promise<void> {
  await nextTurn();
  const durationMs = startedMs === undefined ? 0 : performance.now() - startedMs;
  if (durationMs > SHORT_TASK_MS) await sleep(Math.min(durationMs, MAX_PAUSE_MS));
}
