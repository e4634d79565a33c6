import type { JetStreamClient } from '@nats-io/jetstream';
import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { publishBatch } from '../publish-batch.ts';

export type Identified = { id: string; payload: string | Uint8Array };

const ANSWER_MS = 5000;

/** By the NATS binding of CloudEvents, a receiver takes a message without this content type for binary mode. */
const EVENT_HEADERS = { 'Content-Type': 'application/cloudevents+json' };

export function eventHeaders(): MsgHdrs {
  const head = headers();
  head.set('Content-Type', EVENT_HEADERS['Content-Type']);
  return head;
}

/** Stores CloudEvents in their order, and each id once. Many go as one batch, which the server syncs once. @throws Error of NATS */
export async function publishAll(
  { connection, client }: { connection: NatsConnection; client: JetStreamClient },
  subject: string,
  messages: readonly Identified[],
): Promise<void> {
  const toBatched = ({ id, payload }: Identified) => ({
    subject,
    msgId: id,
    payload,
    headers: EVENT_HEADERS,
  });
  if (await publishBatch(connection, messages.map(toBatched), ANSWER_MS)) return;
  await Promise.all(
    messages.map(({ id, payload }) =>
      client.publish(subject, payload, { msgID: id, headers: eventHeaders() }),
    ),
  );
}
