import { randomUUID } from 'node:crypto';
import { headers, type NatsConnection } from '@nats-io/transport-node';

export type BatchedMessage = {
  subject: string;
  msgId?: string;
  payload: string | Uint8Array;
  headers?: Readonly<Record<string, string>>;
};

/** The server gives each batch a file of its own, which costs more than syncing a few messages. */
const SMALLEST_BATCH = 16;

/**
 * Whether atomic batches are of use, as with nats-server 2.15 and later. Earlier ones sync each message of a batch, and
 * some of them acknowledge a batch of which they have failed to store a message.
 */
export function takesBatches({ info }: NatsConnection): boolean {
  return (info?.api_lvl ?? 0) >= 5;
}

/**
 * Stores messages of one stream in their order, all or none, with one sync.
 * @returns false if they must be published singly: they are few, the stream takes no batches, or it knows one of the ids
 * @throws Error of NATS
 */
export async function publishBatch(
  connection: NatsConnection,
  messages: readonly BatchedMessage[],
  timeoutMs: number,
): Promise<boolean> {
  return (await appendBatch(connection, messages, timeoutMs)) !== undefined;
}

/**
 * As `publishBatch`.
 * @returns the acknowledgement, with the sequence of the last message; undefined if none was stored
 */
export async function appendBatch(
  connection: NatsConnection,
  messages: readonly BatchedMessage[],
  timeoutMs: number,
): Promise<{ seq: number } | undefined> {
  if (messages.length < SMALLEST_BATCH || !takesBatches(connection)) return undefined;
  const batch = randomUUID();
  for (const [at, { subject, msgId, payload, headers: own = {} }] of messages.entries()) {
    const head = headers();
    for (const [name, value] of Object.entries(own)) head.append(name, value);
    if (msgId !== undefined) head.append('Nats-Msg-Id', msgId);
    head.append('Nats-Batch-Id', batch);
    head.append('Nats-Batch-Sequence', String(at + 1));
    if (at + 1 < messages.length) {
      connection.publish(subject, payload, { headers: head });
      continue;
    }
    head.append('Nats-Batch-Commit', '1');
    const answer = await connection.request(subject, payload, { headers: head, timeout: timeoutMs });
    const ack = answer.json<{ count?: number; seq: number }>();
    if (ack.count === messages.length) return ack;
  }
  return undefined;
}
