import { pause } from '@colonnade/service-kit';
import { type BackoffOptions, computeBackoffMs } from '@colonnade/service-kit/backoff';
import type { Telemetry } from '../telemetry.ts';
import type { SequenceHole } from './plan.ts';

const BACKEND_NAME = 'file';
const BACKOFF: BackoffOptions = { firstMs: 50, maxMs: 2000 };

export type LogOperationQueue = ReturnType<typeof createLogOperationQueue>;

/**
 * Serializes operations on the files. If the disk is full, it waits for space rather than handing the batch back to the
 * stream.
 * @param requireLock throws if another process may be writing. Called before every operation
 */
export function createLogOperationQueue(telemetry: Telemetry, requireLock: () => void) {
  let queueTail: Promise<unknown> = Promise.resolve();
  let failure: string | undefined;
  let refusal: string | undefined;
  const runExclusive = <T>(work: () => Promise<T>): Promise<T> => {
    const result = queueTail.then(() => {
      requireLock();
      return work();
    });
    queueTail = result.catch(() => {});
    return result;
  };
  return {
    runExclusive,
    waitUntilIdle: () => queueTail,
    /**
     * Retries until the work succeeds. The sink holds on to the messages in the meantime, so they stay in order.
     * @throws if the signal aborts or the lock is lost
     */
    async persist(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
      for (let failures = 1; ; failures += 1) {
        try {
          await runExclusive(work);
          if (failure !== undefined) telemetry.backendRecovered(BACKEND_NAME);
          failure = undefined;
          return;
        } catch (error) {
          // Retrying won't bring back a lost lock.
          requireLock();
          if (failure === undefined) telemetry.backendFailing(BACKEND_NAME, error);
          else telemetry.retryFailed(BACKEND_NAME, error);
          failure = `the log cannot be written: ${(error as NodeJS.ErrnoException).code ?? 'unknown'}`;
          await pause(computeBackoffMs(failures, BACKOFF), signal);
          if (signal.aborted) throw error;
        }
      }
    },
    /** Reports a hole that blocks writing until an operator accepts it. Pass undefined to clear it. */
    setBlockingHole(hole: SequenceHole | undefined) {
      const reason = hole && `records ${hole.from} to ${hole.to} are gone from the stream`;
      if (hole !== undefined && reason !== refusal) {
        telemetry.gapRefused({ backend: BACKEND_NAME, from: hole.from, to: hole.to });
      }
      if (hole === undefined && refusal !== undefined) telemetry.backendRecovered(BACKEND_NAME);
      refusal = reason;
    },
    check() {
      const reason = failure ?? refusal;
      if (reason !== undefined) throw new Error(reason);
    },
  };
}
