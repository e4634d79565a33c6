import { setTimeout as sleep } from 'node:timers/promises';
import type { PubAck } from '@nats-io/jetstream';
import { isNoResponders, isTimeout } from './wire-error.ts';

/** A cluster takes a few seconds to elect a new stream leader. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 250;
/** The server's error code when another message for the same subject is still being replicated. */
const SUBJECT_IN_FLIGHT = 10164;

/** Assume after this long that the acknowledgement was lost along with its server. */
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
  const deadlineMs = performance.now() + budgetMs;
  const longestMs = options.hasId ? LOST_MS : budgetMs;
  let isRepeated = false;
  for (;;) {
    const leftMs = Math.max(1, Math.floor(deadlineMs - performance.now()));
    try {
      return { ack: await publish(Math.min(leftMs, longestMs)), isRepeated };
    } catch (thrown) {
      const isLost = options.hasId && isTimeout(thrown);
      const pauseMs = PAUSE_MIN_MS + Math.random() * (PAUSE_MAX_MS - PAUSE_MIN_MS);
      if (!(isLost || isPassing(thrown)) || performance.now() + pauseMs >= deadlineMs) throw thrown;
      isRepeated ||= isLost;
      await sleep(pauseMs);
    }
  }
}

function isPassing(thrown: unknown): boolean {
  const { code, cause } = thrown as { code?: unknown; cause?: unknown };
  return code === SUBJECT_IN_FLIGHT || isNoResponders(cause);
}
