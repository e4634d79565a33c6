import { traceOfEvent } from '@colonnade/contracts';
import type { JetStreamClient } from '@nats-io/jetstream';
import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';
import { publishBatch } from '../publish-batch.ts';

export type Identified = { id: string; payload: string | Uint8Array };

const ANSWER_MS = 5000;

function headersFor(payload: Identified['payload']): Record<string, string> {
  // In the NATS binding of CloudEvents, a message without this content type is treated as binary mode.
  return { 'Content-Type': 'application/cloudevents+json', ...traceOfEvent(payload) };
}

export function eventHeaders(payload: Identified['payload']): MsgHdrs {
  const head = headers();
  for (const [name, value] of Object.entries(headersFor(payload))) head.set(name, value);
  return head;
}

/**
 * Stores CloudEvents in order, deduplicated by ID. Large sets go as one batch, which needs only one sync.
 * @throws the NATS client's error
 */
export async function publishAll(
  { connection, client }: { connection: NatsConnection; client: JetStreamClient },
  subject: string,
  messages: readonly Identified[],
): Promise<void> {
  const toBatched = ({ id, payload }: Identified) => ({
    subject,
    msgId: id,
    payload,
    headers: headersFor(payload),
  });
  if (await publishBatch(connection, messages.map(toBatched), ANSWER_MS)) return;
  await Promise.all(
    messages.map(({ id, payload }) =>
      client.publish(subject, payload, { msgID: id, headers: eventHeaders(payload) }),
    ),
  );
}
