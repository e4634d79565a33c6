import type { JetStreamClient } from '@nats-io/jetstream';
import { headers, type MsgHdrs, type NatsConnection } from '@nats-io/transport-node';

export type Identified = { id: string; payload: string | Uint8Array };

/** The server gives each batch a file of its own, which costs more than syncing a few messages. */
const SMALLEST_BATCH = 16;
const ANSWER_MS = 5000;

/** By the NATS binding of CloudEvents, a receiver takes a message without this content type for binary mode. */
export function eventHeaders(): MsgHdrs {
  const head = headers();
  head.set('Content-Type', 'application/cloudevents+json');
  return head;
}

/** Whether the server takes atomic batches, as nats-server 2.12 and later do. */
export function takesBatches({ info }: NatsConnection): boolean {
  return (info?.api_lvl ?? 0) >= 2;
}

/** Stores CloudEvents in their order, and each id once. Many go as one batch, which the server syncs once. @throws Error of NATS */
export async function publishAll(
  { connection, client }: { connection: NatsConnection; client: JetStreamClient },
  subject: string,
  messages: readonly Identified[],
): Promise<void> {
  const isBatch = messages.length >= SMALLEST_BATCH && takesBatches(connection);
  if (isBatch && (await publishBatch(connection, subject, messages))) return;
  await Promise.all(
    messages.map(({ id, payload }) =>
      client.publish(subject, payload, { msgID: id, headers: eventHeaders() }),
    ),
  );
}

/** @returns false if the server refused the whole batch, for example because it knows one of the ids */
async function publishBatch(
  connection: NatsConnection,
  subject: string,
  messages: readonly Identified[],
): Promise<boolean> {
  const batch = crypto.randomUUID();
  for (const [at, { id, payload }] of messages.entries()) {
    const head = eventHeaders();
    head.append('Nats-Msg-Id', id);
    head.append('Nats-Batch-Id', batch);
    head.append('Nats-Batch-Sequence', String(at + 1));
    if (at + 1 < messages.length) {
      connection.publish(subject, payload, { headers: head });
      continue;
    }
    head.append('Nats-Batch-Commit', '1');
    const answer = await connection.request(subject, payload, { headers: head, timeout: ANSWER_MS });
    return answer.json<{ count?: number }>().count === messages.length;
  }
  return true;
}
