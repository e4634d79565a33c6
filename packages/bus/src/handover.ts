import { setTimeout as sleep } from 'node:timers/promises';
import { type CallContext, remainingMs } from '@colonnade/contracts';
import { isNoResponders } from './wire-error.ts';

/**
 * How long to wait for a standby. A stopping hook-runner gives its last hooks three seconds before the standby takes
 * over.
 */
const HANDOVER_MS = 5000;
/**
 * Forget an outage after this long without a request, because another hook-runner may have started and stopped in the
 * meantime.
 */
const OUTAGE_RESET_MS = 60_000;
/** The part of the time budget that is reserved for the caller to report that no standby took over. */
const RESERVE_MS = 1000;
const RETRY_DELAY_MS = 100;

/**
 * Only the leading hook-runner answers requests. The returned function retries a request that found no responder, in
 * case a standby is taking over. After five seconds without a responder, requests fail immediately so that an outage
 * does not hold up other work.
 */
export function createLeaderHandoverRetry(): <T>(send: () => Promise<T>, call: CallContext) => Promise<T> {
  let firstMissMs = 0;
  let lastMissMs = Number.NEGATIVE_INFINITY;
  const recordMiss = (): void => {
    if (performance.now() - lastMissMs > OUTAGE_RESET_MS) firstMissMs = performance.now();
    lastMissMs = performance.now();
  };
  return async (send, call) => {
    for (;;) {
      let isMissed = false;
      try {
        return await send();
      } catch (error) {
        isMissed = isNoResponders((error as Error).cause);
        if (!isMissed) throw error;
        recordMiss();
        if (lastMissMs - firstMissMs > HANDOVER_MS || remainingMs(call) <= RESERVE_MS) throw error;
      } finally {
        if (!isMissed) lastMissMs = Number.NEGATIVE_INFINITY;
      }
      await sleep(RETRY_DELAY_MS);
    }
  };
}
