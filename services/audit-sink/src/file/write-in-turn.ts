import { pause } from '@colonnade/service-kit';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import type { Telemetry } from '../telemetry.ts';
import type { Hole } from './plan.ts';

const NAME = 'file';
const BACKOFF: Backoff = { firstMs: 50, maxMs: 2000 };

export type Persister = ReturnType<typeof createPersister>;

/**
 * Serializes operations on the files. If the disk is full, it waits for space rather than handing the batch back to the
 * stream.
 * @param requireLock throws if another process may be writing. Called before every operation
 */
export function createPersister(telemetry: Telemetry, requireLock: () => void) {
  let turn: Promise<unknown> = Promise.resolve();
  let fault: string | undefined;
  let refused: string | undefined;
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const result = turn.then(() => {
      requireLock();
      return work();
    });
    turn = result.catch(() => {});
    return result;
  };
  return {
    inTurn,
    idle: () => turn,
    /**
     * Retries until the work succeeds. The sink holds on to the messages in the meantime, so they stay in order.
     * @throws if the signal aborts or the lock is lost
     */
    async persist(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
      for (let failures = 1; ; failures += 1) {
        try {
          await inTurn(work);
          if (fault !== undefined) telemetry.backendWorks(NAME);
          fault = undefined;
          return;
        } catch (thrown) {
          // Retrying won't bring back a lost lock.
          requireLock();
          if (fault === undefined) telemetry.backendFailing(NAME, thrown);
          else telemetry.retryFailed(NAME, thrown);
          fault = `the log cannot be written: ${(thrown as NodeJS.ErrnoException).code ?? 'unknown'}`;
          await pause(backoffMs(failures, BACKOFF), signal);
          if (signal.aborted) throw thrown;
        }
      }
    },
    /** Reports a hole that blocks writing until an operator accepts it. Pass undefined to clear it. */
    refuse(hole: Hole | undefined) {
      const why = hole && `records ${hole.from} to ${hole.to} are gone from the stream`;
      if (hole !== undefined && why !== refused) {
        telemetry.gapRefused({ backend: NAME, from: hole.from, to: hole.to });
      }
      if (hole === undefined && refused !== undefined) telemetry.backendWorks(NAME);
      refused = why;
    },
    check() {
      const why = fault ?? refused;
      if (why !== undefined) throw new Error(why);
    },
  };
}
