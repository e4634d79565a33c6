import { JetStreamApiError } from '@nats-io/jetstream';
import { retryWithin } from './retry.ts';
import { isTimeout } from './wire-error.ts';

/** The server's error code for "JetStream system temporarily unavailable". */
const NO_LEADER = 10008;

/**
 * Retries a request while its stream or consumer has no leader, which happens whenever the number of copies changes.
 * During that time a cluster drops or rejects requests. The request must be safe to repeat.
 * @throws the last error from `request`
 */
export function retryWhileLeaderless<T>(request: () => Promise<T>, budgetMs = 30_000): Promise<T> {
  return retryWithin(budgetMs, isLeaderless, request);
}

function isLeaderless(error: unknown): boolean {
  return isTimeout(error) || (error instanceof JetStreamApiError && error.code === NO_LEADER);
}
