import { setTimeout as sleep } from 'node:timers/promises';

/** Work that repeats itself. Disposing ends it, and waits for the turn under way. */
export type Repeating = AsyncDisposable & {
  /** Takes a turn at once; when one is under way, right after it. */
  now(): void;
};

/**
 * Takes a turn every so many milliseconds, the first one after that time. There are never two at once: while one is under way,
 * the next are left out. Keeps no process alive.
 * @param turn must not throw
 */
export function repeat(everyMs: number, turn: () => Promise<void>): Repeating {
  let running: Promise<void> | undefined;
  let isAsked = false;
  const take = (): void => {
    running ??= turn().finally(() => {
      running = undefined;
      if (isAsked) now();
    });
  };
  const now = (): void => {
    isAsked = running !== undefined;
    take();
  };
  const timer = setInterval(take, everyMs).unref();
  return {
    now,
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      isAsked = false;
      await running;
    },
  };
}

/** Lets all who ask while the work is under way share its outcome. */
export function shareRun<T>(work: () => Promise<T>): () => Promise<T> {
  let running: Promise<T> | undefined;
  return () => {
    running ??= work().finally(() => {
      running = undefined;
    });
    return running;
  };
}

/**
 * Waits for a promise, but not longer than `ms` milliseconds; then throws `late()`. The promise's own later outcome
 * is ignored, an error included.
 */
export function within<T>(promise: Promise<T>, ms: number, late: () => Error): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(late()), ms);
    void promise.then(resolve, reject).then(() => clearTimeout(timer));
  });
}

/**
 * Waits for so many milliseconds, or until the signal: that ends it early, and is no error.
 * @param options `ref: false`: the wait keeps no process alive
 */
export async function pause(ms: number, signal: AbortSignal | undefined, { ref = true } = {}): Promise<void> {
  await sleep(ms, undefined, { signal, ref }).catch(() => {});
}
