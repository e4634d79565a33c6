import { pause } from '@colonnade/service-kit';
import { type Backoff, backoffMs } from '@colonnade/service-kit/backoff';
import type { Telemetry } from '../telemetry.ts';
import type { Hole } from './plan.ts';

const NAME = 'file';
const BACKOFF: Backoff = { firstMs: 50, maxMs: 2000 };

export type Persister = ReturnType<typeof createPersister>;

/**
 * Lets one thing at a time happen to the files, and waits for a full disk instead of giving the batch back.
 * @param requireLock throws when another may write; asked before anything is done to the files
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
    /** Tries until it is done: the messages stay held meanwhile, so their order is kept. @throws at the signal, and without the lock */
    async persist(work: () => Promise<void>, signal: AbortSignal): Promise<void> {
      for (let failures = 1; ; failures += 1) {
        try {
          await inTurn(work);
          if (fault !== undefined) telemetry.backendWorks(NAME);
          fault = undefined;
          return;
        } catch (thrown) {
          // Waiting does not bring a lost lock back.
          requireLock();
          if (fault === undefined) telemetry.backendFailing(NAME, thrown);
          fault = `the log cannot be written: ${(thrown as NodeJS.ErrnoException).code ?? 'unknown'}`;
          await pause(backoffMs(failures, BACKOFF), signal);
          if (signal.aborted) throw thrown;
        }
      }
    },
    /** Nothing more is written until the hole is accepted; undefined: there is none. */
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
