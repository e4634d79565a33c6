import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApiError } from '@nats-io/jetstream';
import { isTimeout } from './wire-error.ts';

/** The server's error code for "JetStream system temporarily unavailable". */
const NO_LEADER = 10008;
const PAUSE_MS = 250;

/**
 * Retries a request while its stream or consumer has no leader, which happens whenever the number of copies changes.
 * During that time a cluster drops or rejects requests. The request must be safe to repeat.
 * @throws the last error from `request`
 */
export async function untilLed<T>(request: () => Promise<T>, budgetMs = 30_000): Promise<T> {
  const deadlineMs = performance.now() + budgetMs;
  for (;;) {
    try {
      return await request();
    } catch (thrown) {
      const isPassing =
        isTimeout(thrown) || (thrown instanceof JetStreamApiError && thrown.code === NO_LEADER);
      if (!isPassing || performance.now() >= deadlineMs) throw thrown;
    }
    await sleep(PAUSE_MS);
  }
}
