import { type CallContext, ColonnadeError, LIMITS, remainingMs } from '@colonnade/contracts';
import type { JetStreamClient } from '@nats-io/jetstream';
import type { MsgHdrs, NatsConnection } from '@nats-io/transport-node';
import { toMaxPayloadError } from './max-payload.ts';
import { type PublishResult, publishWithRetry } from './publish-with-retry.ts';
import { createTracedHeaders } from './traced-headers.ts';
import { fromNatsError } from './wire-error.ts';

export type DurableMessage = {
  subject: string;
  /** The `Nats-Msg-Id`. It must be unique to the message, and the same on every retry. */
  msgId: string;
  payload: Uint8Array;
  headers?: Readonly<Record<string, string>>;
  /**
   * Set this only for a sender that resends after a lost acknowledgement (the outbox relay). For any other sender, a
   * duplicate means that an ID was reused and this message was dropped.
   */
  allowDuplicate?: boolean;
};

/**
 * Publishes to a stream and waits for the acknowledgement, within the call's time budget. Retries if the stream has no
 * leader or the acknowledgement is lost.
 * @throws ColonnadeError `bus_unavailable` (possibly not stored), `too_large`, `duplicate` (the ID was used before)
 */
export async function publishDurable(
  connection: NatsConnection,
  stream: JetStreamClient,
  message: DurableMessage,
  call: CallContext,
): Promise<{ seq: number; duplicate: boolean }> {
  if (message.payload.length > LIMITS.natsPayloadBytes) {
    throw new ColonnadeError(
      'too_large',
      `a message to ${message.subject} is over ${LIMITS.natsPayloadBytes} bytes`,
    );
  }
  const messageHeaders = createTracedHeaders();
  for (const [name, value] of Object.entries(message.headers ?? {})) messageHeaders.set(name, value);
  const { ack, wasResent } = await publishWithin(stream, message, messageHeaders, remainingMs(call)).catch(
    (error) => {
      throw (
        toMaxPayloadError(connection, error, `a message to ${message.subject}`, 'bus_unavailable') ?? error
      );
    },
  );
  if (ack.duplicate && !wasResent && message.allowDuplicate !== true) {
    throw new ColonnadeError(
      'duplicate',
      `a message to ${message.subject} was dropped because its ID was used twice`,
    );
  }
  return { seq: ack.seq, duplicate: ack.duplicate };
}

async function publishWithin(
  stream: JetStreamClient,
  message: DurableMessage,
  messageHeaders: MsgHdrs,
  budgetMs: number,
): Promise<PublishResult> {
  if (budgetMs < 1)
    throw new ColonnadeError('bus_unavailable', `${message.subject}: the request ran out of time`);
  try {
    const options = { msgID: message.msgId, headers: messageHeaders };
    return await publishWithRetry(
      (timeout) => stream.publish(message.subject, message.payload, { ...options, timeout }),
      budgetMs,
      { hasId: true },
    );
  } catch (error) {
    const busError = fromNatsError(error, message.subject);
    // The caller does not need to know whether the stream was full, missing or rejected the message.
    throw new ColonnadeError('bus_unavailable', `${message.subject}: not stored by the stream`, {
      cause: busError.cause ?? busError,
    });
  }
}
