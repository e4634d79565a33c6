import { readTraceFromEvent } from '@colonnade/contracts';
import type { JetStreamClient } from '@nats-io/jetstream';
import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { publishBatch } from '../publish-batch.ts';

export type OutgoingEvent = { id: string; payload: string | Uint8Array };

const REPLY_TIMEOUT_MS = 5000;

function buildHeaderFields(payload: OutgoingEvent['payload']): Record<string, string> {
  // In the NATS binding of CloudEvents, a message without this content type is treated as binary mode.
  return { 'Content-Type': 'application/cloudevents+json', ...readTraceFromEvent(payload) };
}

export function buildEventHeaders(payload: OutgoingEvent['payload']): MsgHdrs {
  const messageHeaders = headers();
  for (const [name, value] of Object.entries(buildHeaderFields(payload))) messageHeaders.set(name, value);
  return messageHeaders;
}

/**
 * Stores CloudEvents in order, deduplicated by ID. Large sets go as one batch, which needs only one sync.
 * @throws the NATS client's error
 */
export async function publishEvents(
  { connection, client }: { connection: NatsConnection; client: JetStreamClient },
  subject: string,
  messages: readonly OutgoingEvent[],
): Promise<void> {
  const toBatched = ({ id, payload }: OutgoingEvent) => ({
    subject,
    msgId: id,
    payload,
    headers: buildHeaderFields(payload),
  });
  if (await publishBatch(connection, messages.map(toBatched), REPLY_TIMEOUT_MS)) return;
  await Promise.all(
    messages.map(({ id, payload }) =>
      client.publish(subject, payload, { msgID: id, headers: buildEventHeaders(payload) }),
    ),
  );
}
