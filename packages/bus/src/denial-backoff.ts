import { isNotPermitted } from './wire-error.ts';

const MIN_PAUSE_MS = 5000;
const MAX_PAUSE_MS = 600_000;

/**
 * Sends a polled request less and less often while NATS denies it, as an earlier release's configuration does. The
 * server and the client both log each denial. In between, calls fail with the last error.
 */
export function backOffWhileDenied<Args extends unknown[], Result>(
  send: (...args: Args) => Promise<Result>,
): (...args: Args) => Promise<Result> {
  let denial: { error: unknown; sinceMs: number; untilMs: number } | undefined;
  return async (...args) => {
    const nowMs = performance.now();
    if (denial !== undefined && nowMs < denial.untilMs) throw denial.error;
    const sinceMs = denial?.sinceMs ?? nowMs;
    denial = undefined;
    try {
      return await send(...args);
    } catch (error) {
      const pauseMs = Math.min(MIN_PAUSE_MS + (nowMs - sinceMs) / 10, MAX_PAUSE_MS);
      if (error instanceof Error && isNotPermitted(error.cause))
        denial = { error, sinceMs, untilMs: nowMs + pauseMs };
      throw error;
    }
  };
}
