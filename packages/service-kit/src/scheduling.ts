import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';

/** A write takes dozens of turns of the event loop, and may have to wait this long in each of them. */
const SLICE_MS = 4;

let sliceEndMs: number | undefined;

/**
 * Lets other requests run if the caller has kept the event loop to itself for a few milliseconds. Await it in any long
 * loop that doesn't wait for I/O. Each callback of the event loop has a slice of its own, so a short request is never
 * made to yield because of a long one.
 */
export function yieldIfBusy(): Promise<void> | undefined {
  if (sliceEndMs === undefined) startSlice();
  else if (performance.now() >= sliceEndMs) return nextTurn().then(startSlice);
  return undefined;
}

/** Like `map`, for lists so long that other requests must run in between. */
export async function mapWithYields<T, R>(items: Iterable<T>, convert: (item: T) => R): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) {
    results.push(convert(item));
    await yieldIfBusy();
  }
  return results;
}

function startSlice(): void {
  sliceEndMs = performance.now() + SLICE_MS;
  // A tick that is queued by a microtask runs once no microtasks are left.
  queueMicrotask(() => process.nextTick(endSlice));
}

function endSlice(): void {
  sliceEndMs = undefined;
}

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
