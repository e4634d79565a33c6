import { randomUUID } from 'node:crypto';
import { headers, type NatsConnection } from '@nats-io/transport-node';

export type BatchedMessage = {
  subject: string;
  msgId?: string;
  payload: string | Uint8Array;
  headers?: Readonly<Record<string, string>>;
};

/**
 * Smaller sets are published one by one, because the server creates a file for each batch, which costs more than
 * syncing a few messages.
 */
const SMALLEST_BATCH = 16;

/**
 * Whether the server is nats-server 2.15 or later, where atomic batches pay off. Earlier versions sync each message
 * separately, and some acknowledge a batch even if they failed to store part of it.
 */
export function supportsBatches({ info }: NatsConnection): boolean {
  return (info?.api_lvl ?? 0) >= 5;
}

/**
 * Stores messages in one stream atomically and in order, with a single sync.
 * @returns false if they must be published one by one: there are too few, the stream does not accept batches, or an ID
 * is a duplicate
 * @throws the NATS client's error
 */
export async function publishBatch(
  connection: NatsConnection,
  messages: readonly BatchedMessage[],
  timeoutMs: number,
): Promise<boolean> {
  return (await appendBatch(connection, messages, timeoutMs)) !== undefined;
}

/**
 * Like `publishBatch`.
 * @returns the acknowledgement with the last message's sequence number, or undefined if nothing was stored
 */
export async function appendBatch(
  connection: NatsConnection,
  messages: readonly BatchedMessage[],
  timeoutMs: number,
): Promise<{ seq: number } | undefined> {
  if (messages.length < SMALLEST_BATCH || !supportsBatches(connection)) return undefined;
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
