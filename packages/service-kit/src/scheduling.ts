import { once } from 'node:events';

/** Callers that come while the work is under way share its outcome. */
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

/** Resolves when the signal is aborted. */
export async function untilAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}
