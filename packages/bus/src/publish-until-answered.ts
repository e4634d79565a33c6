import { setTimeout as sleep } from 'node:timers/promises';
import type { PubAck } from '@nats-io/jetstream';
import { isNoResponders, isTimeout } from './wire-error.ts';

/** A cluster takes seconds to choose another leader of a stream. */
const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 250;
/** The server's code for: another message for this subject is on its way through the cluster. */
const SUBJECT_IN_FLIGHT = 10164;

/** An acknowledgement is lost with the server that was to send it. */
const LOST_MS = 2000;

export type Answered = {
  ack: PubAck;
  /** An earlier try got no answer: it may be what the stream calls a duplicate. */
  isRepeated: boolean;
};

/**
 * Publishes again, after 100 to 250 ms each time, while the stream has no leader or is about to decide on another message
 * of the same subject.
 * @param publish one try that waits for the acknowledgement for so many milliseconds at most
 * @param options `hasId`: the message has an id, so a try without an answer is repeated after two seconds too
 * @throws what `publish` throws last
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
