import { type Call, ColonnadeError, LIMITS, remainingMs } from '@colonnade/contracts';
import type { JetStreamClient } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';
import { type Answered, publishUntilAnswered } from './publish-until-answered.ts';
import { tracedHeaders } from './traced-headers.ts';
import { fromNatsError } from './wire-error.ts';

export type DurableMessage = {
  subject: string;
  /** `Nats-Msg-Id`: the same for every try of one message, different for every two messages. */
  msgId: string;
  payload: Uint8Array;
  headers?: Readonly<Record<string, string>>;
  /**
   * Only for a sender that may have lost an acknowledgement and sends again (the outbox relay). For everyone else a
   * duplicate means that a message id was used twice, so that this message was dropped.
   */
  allowDuplicate?: boolean;
};

/**
 * Publishes to a stream and waits for the server's acknowledgement that it is stored, for as long as the call has time. While the
 * stream has no leader, or the acknowledgement is lost, the same message is published again.
 * @throws ColonnadeError `bus_unavailable` (not stored, or not known to be), `too_large`, `duplicate` (the id was used before)
 */
export async function publishDurable(
  stream: JetStreamClient,
  message: DurableMessage,
  call: Call,
): Promise<{ seq: number; duplicate: boolean }> {
  if (message.payload.length > LIMITS.natsPayloadBytes) {
    throw new ColonnadeError(
      'too_large',
      `a message to ${message.subject} is over ${LIMITS.natsPayloadBytes} bytes`,
    );
  }
  const head = tracedHeaders();
  for (const [name, value] of Object.entries(message.headers ?? {})) head.set(name, value);
  const { ack, isRepeated } = await publishWithin(stream, message, head, remainingMs(call));
  if (ack.duplicate && !isRepeated && message.allowDuplicate !== true) {
    throw new ColonnadeError(
      'duplicate',
      `a message id of ${message.subject} was used twice; the message was dropped`,
    );
  }
  return { seq: ack.seq, duplicate: ack.duplicate };
}

async function publishWithin(
  stream: JetStreamClient,
  message: DurableMessage,
  head: MsgHdrs,
  budgetMs: number,
): Promise<Answered> {
  if (budgetMs < 1)
    throw new ColonnadeError('bus_unavailable', `${message.subject}: the time budget is used up`);
  try {
    const options = { msgID: message.msgId, headers: head };
    return await publishUntilAnswered(
      (timeout) => stream.publish(message.subject, message.payload, { ...options, timeout }),
      budgetMs,
      { hasId: true },
    );
  } catch (thrown) {
    const error = fromNatsError(thrown, message.subject);
    // Full, missing, or refused by the stream: for the caller it is one thing, "not stored".
    throw new ColonnadeError('bus_unavailable', `${message.subject}: not stored by the stream`, {
      cause: error.cause ?? error,
    });
  }
}
