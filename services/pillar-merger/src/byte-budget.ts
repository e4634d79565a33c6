import { ColonnadeError } from '@colonnade/contracts';
import { createBacklog } from './bridge/in-flight.ts';

/** One request's share of the budget. Disposing releases the share and cancels any wait. */
export type Reservation = Disposable & {
  /**
   * Waits in line until the bytes fit.
   * @throws ColonnadeError `unavailable` if the reservation is disposed of first
   */
  reserve(bytes: number): Promise<void>;
  /** Replaces the estimate with the real size. This never waits, because the memory is already in use. */
  correct(bytes: number): void;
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
  whenNobodyWaits(): Promise<void>;
};

type Waiter = { bytes: number; sinceMs: number; admit(): void; cancel(): void };

const noRoom = () =>
  new ColonnadeError('unavailable', 'the merger timed out waiting for memory to build the pillar');

export function createByteBudget(maxBytes: number): ByteBudget {
  const waiting = new Set<Waiter>();
  const waits = createBacklog();
  let reserved = 0;
  let emptied: PromiseWithResolvers<void> | undefined;

  const fits = (bytes: number) => reserved === 0 || reserved + bytes <= maxBytes;
  const leave = (waiter: Waiter): void => {
    if (waiting.delete(waiter)) waits.noteAge(performance.now() - waiter.sinceMs);
  };
  const admitWaiting = (): void => {
    for (const waiter of waiting) {
      if (!fits(waiter.bytes)) return;
      leave(waiter);
      waiter.admit();
    }
    emptied?.resolve();
    emptied = undefined;
  };

  function open(): Reservation {
    let held = 0;
    let waiter: Waiter | undefined;
    let isDisposed = false;
    const hold = (bytes: number): void => {
      reserved += bytes - held;
      held = bytes;
    };
    return {
      async reserve(bytes) {
        if (isDisposed) throw noRoom();
        // A merge that is being retried already holds memory, so it doesn't wait in line again.
        if (held > 0 || (waiting.size === 0 && fits(bytes))) return hold(bytes);
        const { promise, resolve, reject } = Promise.withResolvers<void>();
        const admit = () => resolve(hold(bytes));
        waiter = { bytes, sinceMs: performance.now(), admit, cancel: () => reject(noRoom()) };
        waiting.add(waiter);
        await promise;
        waiter = undefined;
      },
      correct(bytes) {
        hold(bytes);
        admitWaiting();
      },
      [Symbol.dispose]() {
        isDisposed = true;
        if (waiter !== undefined) leave(waiter);
        waiter?.cancel();
        hold(0);
        admitWaiting();
      },
    };
  }

  return {
    open,
    reservedBytes: () => reserved,
    longestWaitMs() {
      const [first] = waiting;
      return Math.max(waits.oldestMs(), first === undefined ? 0 : performance.now() - first.sinceMs);
    },
    async whenNobodyWaits() {
      if (waiting.size === 0) return;
      emptied ??= Promise.withResolvers();
      await emptied.promise;
    },
  };
}
