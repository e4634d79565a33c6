import { setTimeout as sleep } from 'node:timers/promises';
import { type Call, remainingMs } from '@colonnade/contracts';
import { isNoResponders } from './wire-error.ts';

/** When a hook-runner stops, its last hooks get three seconds before the standby takes over. */
const HANDOVER_MS = 5000;
/** After this long without a request, a hook-runner may have come and gone unseen. */
const FORGET_MS = 60_000;
/** The caller keeps this much of its time, to report that nobody took over. */
const RESERVE_MS = 1000;
const AGAIN_MS = 100;

/**
 * Only the leading hook-runner answers. The returned function repeats a request that reached none, while a standby may be
 * taking over. Once none has answered for five seconds, requests fail at once, so that an outage holds up no other work.
 */
export function createHandoverWait(): <T>(ask: () => Promise<T>, call: Call) => Promise<T> {
  let firstMissMs = 0;
  let lastMissMs = Number.NEGATIVE_INFINITY;
  const noteMiss = (): void => {
    if (performance.now() - lastMissMs > FORGET_MS) firstMissMs = performance.now();
    lastMissMs = performance.now();
  };
  return async (ask, call) => {
    for (;;) {
      let isMissed = false;
      try {
        return await ask();
      } catch (thrown) {
        isMissed = isNoResponders((thrown as Error).cause);
        if (!isMissed) throw thrown;
        noteMiss();
        if (lastMissMs - firstMissMs > HANDOVER_MS || remainingMs(call) <= RESERVE_MS) throw thrown;
      } finally {
        if (!isMissed) lastMissMs = Number.NEGATIVE_INFINITY;
      }
      await sleep(AGAIN_MS);
    }
  };
}
