import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { type Call, ColonnadeError, remainingMs } from '@colonnade/contracts';

/**
 * Runs low-priority work one piece at a time, so that masters' merges come in between. The event loop turns after each
 * piece. After a long piece, others get as much time as it took, including its answer.
 * @throws ColonnadeError `unavailable` when the caller's time is up before its turn, or what the work throws
 */
type LowPriorityQueue = <T>(call: Call, work: () => Promise<T>) => Promise<T>;

/** A piece that took less is followed by no pause, milliseconds; and the longest pause. */
const SHORT_MS = 20;
const LONGEST_PAUSE_MS = 1000;

export function createLowPriorityQueue(): LowPriorityQueue {
  let free: Promise<void> = Promise.resolve();
  return (call, work) => {
    let startedMs: number | undefined;
    const mine = free.then(() => {
      if (remainingMs(call) < 1) throw new ColonnadeError('unavailable', 'the time budget is used up');
      startedMs = performance.now();
      return work();
    });
    const rest = () => leaveTime(startedMs);
    free = mine.then(rest, rest);
    return mine;
  };
}

async function leaveTime(startedMs: number | undefined): Promise<void> {
  await nextTurn();
  const tookMs = startedMs === undefined ? 0 : performance.now() - startedMs;
  if (tookMs > SHORT_MS) await sleep(Math.min(tookMs, LONGEST_PAUSE_MS));
}
