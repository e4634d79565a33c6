import type { PubAck } from '@nats-io/jetstream';
import { retryWithin } from './retry.ts';
import { isNoResponders, isTimeout } from './wire-error.ts';

/** The server's error code when another message for the same subject is still being replicated. */
const SUBJECT_IN_FLIGHT = 10164;

/** After this long, assume that the server failed and the acknowledgement will never arrive. */
const LOST_MS = 2000;

export type Answered = {
  ack: PubAck;
  /** True if an earlier attempt got no answer, which would explain a reported duplicate. */
  isRepeated: boolean;
};

/**
 * Retries every 100 to 250 ms while the stream has no leader or is still replicating another message for the same
 * subject.
 * @param publish makes one attempt, and waits up to `timeoutMs` for the acknowledgement
 * @param options if `hasId` is set, an unanswered attempt is also retried after two seconds
 * @throws the last error from `publish`
 */
export async function publishUntilAnswered(
  publish: (timeoutMs: number) => Promise<PubAck>,
  budgetMs: number,
  options: { hasId: boolean },
): Promise<Answered> {
  const longestMs = options.hasId ? LOST_MS : budgetMs;
  let isRepeated = false;
  const isTransient = (thrown: unknown) => {
    const isLost = options.hasId && isTimeout(thrown);
    isRepeated ||= isLost;
    return isLost || isRetryable(thrown);
  };
  const ack = await retryWithin(budgetMs, isTransient, (leftMs) => publish(Math.min(leftMs, longestMs)));
  return { ack, isRepeated };
}

function isRetryable(thrown: unknown): boolean {
  const { code, cause } = thrown as { code?: unknown; cause?: unknown };
  return code === SUBJECT_IN_FLIGHT || isNoResponders(cause);
}
