import { ColonnadeError } from '@colonnade/contracts';
import { createWaitTimeTracker } from './bridge/in-flight.ts';

/** One request's share of the budget. Disposing releases the share and cancels any wait. */
export type Reservation = Disposable & {
  /**
   * Waits in line until the bytes fit.
   * @throws ColonnadeError `unavailable` if the reservation is disposed of first
   */
  reserve(bytes: number): Promise<void>;
  /** Replaces the estimate with the real size. This never waits, because the memory is already in use. */
  adjust(bytes: number): void;
};

/**
 * Limits the memory used by merges in progress. Merges are admitted in order, and one is always admitted if no other is
 * running.
 */
export type ByteBudget = {
  open(): Reservation;
  reservedBytes(): number;
  /** The longest recent wait, in milliseconds. */
  longestWaitMs(): number;
  waitForEmptyQueue(): Promise<void>;
};

type Waiter = { bytes: number; sinceMs: number; admit(): void; cancel(): void };

const createMemoryTimeoutError = () =>
  new ColonnadeError('unavailable', 'the merger timed out waiting for memory to build the pillar');

export function createByteBudget(maxBytes: number): ByteBudget {
  const waiters = new Set<Waiter>();
  const waits = createWaitTimeTracker();
  let totalBytes = 0;
  let emptied: PromiseWithResolvers<void> | undefined;

  const hasCapacity = (bytes: number) => totalBytes === 0 || totalBytes + bytes <= maxBytes;
  const dequeue = (waiter: Waiter): void => {
    if (waiters.delete(waiter)) waits.recordAge(performance.now() - waiter.sinceMs);
  };
  const admitWaiting = (): void => {
    for (const waiter of waiters) {
      if (!hasCapacity(waiter.bytes)) return;
      dequeue(waiter);
      waiter.admit();
    }
    emptied?.resolve();
    emptied = undefined;
  };

  function open(): Reservation {
    let heldBytes = 0;
    let waiter: Waiter | undefined;
    let isDisposed = false;
    const hold = (bytes: number): void => {
      totalBytes += bytes - heldBytes;
      heldBytes = bytes;
    };
    return {
      async reserve(bytes) {
        if (isDisposed) throw createMemoryTimeoutError();
        // A merge that is being retried already holds memory, so it doesn't wait in line again.
        if (heldBytes > 0 || (waiters.size === 0 && hasCapacity(bytes))) return hold(bytes);
        const { promise, resolve, reject } = Promise.withResolvers<void>();
        const admit = () => resolve(hold(bytes));
        waiter = {
          bytes,
          sinceMs: performance.now(),
          admit,
          cancel: () => reject(createMemoryTimeoutError()),
        };
        waiters.add(waiter);
        await promise;
        waiter = undefined;
      },
      adjust(bytes) {
        hold(bytes);
        admitWaiting();
      },
      [Symbol.dispose]() {
        isDisposed = true;
        if (waiter !== undefined) dequeue(waiter);
        waiter?.cancel();
        hold(0);
        admitWaiting();
      },
    };
  }

  return {
    open,
    reservedBytes: () => totalBytes,
    longestWaitMs() {
      const [oldestWaiter] = waiters;
      return Math.max(
        waits.oldestMs(),
        oldestWaiter === undefined ? 0 : performance.now() - oldestWaiter.sinceMs,
      );
    },
    async waitForEmptyQueue() {
      if (waiters.size === 0) return;
      emptied ??= Promise.withResolvers();
      await emptied.promise;
    },
  };
}
