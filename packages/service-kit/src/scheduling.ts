import { once } from 'node:events';

/** Wraps a function so that calls made while it is running share that run's result. */
export function coalesceCalls<T>(work: () => Promise<T>): () => Promise<T> {
  let running: Promise<T> | undefined;
  return () => {
    running ??= work().finally(() => {
      running = undefined;
    });
    return running;
  };
}

/**
 * Waits up to `ms` milliseconds for a promise, then throws `createError()`. If the promise settles later, its result
 * or error is ignored.
 */
export function withTimeout<T>(promise: Promise<T>, ms: number, createError: () => Error): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(createError()), ms);
    void promise.then(resolve, reject).then(() => clearTimeout(timer));
  });
}

/**
 * Waits for `ms` milliseconds. If the signal aborts, it resolves early instead of throwing.
 * @param options with `ref: false`, the wait doesn't keep the process alive
 */
export function pause(ms: number, signal: AbortSignal | undefined, { ref = true } = {}): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const timer = setTimeout(end, ms);
    if (!ref) timer.unref();
    signal?.addEventListener('abort', end);
    function end(): void {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    }
  });
}

export async function waitForAbort(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}
