import type { PubAck } from '@nats-io/jetstream';
import { retryWithin } from './retry.ts';
import { isNoResponders, isTimeout } from './wire-error.ts';

/** The server's error codes when another message with the same ID or subject is still being replicated. */
const IN_FLIGHT_CODES: readonly unknown[] = [10158, 10164];

/** After this long, assume that the server failed and the acknowledgement will never arrive. */
const ACK_TIMEOUT_MS = 2000;
/** A short budget, such as Salt's, is split in two, but an attempt gets at least this long. */
const MIN_ATTEMPT_MS = 750;

export type PublishResult = {
  ack: PubAck;
  /** True if an earlier attempt got no answer, which would explain a reported duplicate. */
  wasResent: boolean;
};

/**
 * Retries every 100 to 250 ms while the stream has no leader or is still replicating another message for the same
 * subject.
 * @param publish makes one attempt, and waits up to `timeoutMs` for the acknowledgement
 * @param options if `hasId` is set, an unanswered attempt is also retried
 * @throws the last error from `publish`
 */
export async function publishWithRetry(
  publish: (timeoutMs: number) => Promise<PubAck>,
  budgetMs: number,
  options: { hasId: boolean },
): Promise<PublishResult> {
  const attemptTimeoutMs = options.hasId
    ? Math.min(ACK_TIMEOUT_MS, Math.max(MIN_ATTEMPT_MS, Math.floor(budgetMs / 2)))
    : budgetMs;
  let wasResent = false;
  const isTransient = (error: unknown) => {
    const isLost = options.hasId && isTimeout(error);
    wasResent ||= isLost;
    return isLost || isRetryable(error);
  };
  const ack = await retryWithin(budgetMs, isTransient, (remainingMs) =>
    publish(Math.min(remainingMs, attemptTimeoutMs)),
  );
  return { ack, wasResent };
}

function isRetryable(error: unknown): boolean {
  const { code, cause } = error as { code?: unknown; cause?: unknown };
  return IN_FLIGHT_CODES.includes(code) || isNoResponders(cause);
}
