import { setTimeout as sleep } from 'node:timers/promises';
import { type BackoffOptions, computeBackoffMs } from './backoff.ts';

export type PollOptions = {
  /** Measured on the monotonic clock. There is always one attempt, but no pause that would end after this limit. */
  timeoutMs: number;
  /** The pause between attempts, which is fixed if it is a number of milliseconds. */
  pause: number | BackoffOptions;
  /** Ends a pause with an `AbortError`. */
  signal?: AbortSignal | undefined;
};

export type RetryOptions = PollOptions & {
  /** By default, every error is worth another attempt. */
  isTransient?(error: unknown): boolean;
  /** Called after each transient error. */
  onFailure?(error: unknown): unknown;
};

/**
 * Repeats `work` until it succeeds.
 * @param work receives the remaining whole milliseconds, and the number of failed attempts
 * @throws the last error from `work`, if it is not transient or the time is up
 */
export async function retry<T>(
  options: RetryOptions,
  work: (remainingMs: number, failures: number) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + options.timeoutMs;
  for (let failures = 0; ; failures += 1) {
    try {
      return await work(Math.max(1, Math.floor(deadlineMs - performance.now())), failures);
    } catch (error) {
      if (options.isTransient?.(error) === false) throw error;
      await options.onFailure?.(error);
      if (!(await pauseBeforeDeadline(deadlineMs, failures + 1, options))) throw error;
    }
  }
}

/**
 * Repeats `isDone` until it returns true.
 * @returns false if the time is up
 */
export async function poll(options: PollOptions, isDone: () => boolean | Promise<boolean>): Promise<boolean> {
  const deadlineMs = performance.now() + options.timeoutMs;
  for (let attempts = 1; !(await isDone()); attempts += 1)
    if (!(await pauseBeforeDeadline(deadlineMs, attempts, options))) return false;
  return true;
}

async function pauseBeforeDeadline(
  deadlineMs: number,
  attempts: number,
  { pause, signal }: PollOptions,
): Promise<boolean> {
  const pauseMs = typeof pause === 'number' ? pause : computeBackoffMs(attempts, pause);
  if (performance.now() + pauseMs >= deadlineMs) return false;
  await sleep(pauseMs, undefined, { signal });
  return true;
}
