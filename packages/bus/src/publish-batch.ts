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
const MIN_BATCH_SIZE = 16;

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
  if (messages.length < MIN_BATCH_SIZE || !supportsBatches(connection)) return undefined;
  const batchId = randomUUID();
  for (const [index, { subject, msgId, payload, headers: extraHeaders = {} }] of messages.entries()) {
    const messageHeaders = headers();
    for (const [name, value] of Object.entries(extraHeaders)) messageHeaders.append(name, value);
    if (msgId !== undefined) messageHeaders.append('Nats-Msg-Id', msgId);
    messageHeaders.append('Nats-Batch-Id', batchId);
    messageHeaders.append('Nats-Batch-Sequence', String(index + 1));
    if (index + 1 < messages.length) {
      connection.publish(subject, payload, { headers: messageHeaders });
      continue;
    }
    messageHeaders.append('Nats-Batch-Commit', '1');
    const reply = await connection.request(subject, payload, { headers: messageHeaders, timeout: timeoutMs });
    const ack = reply.json<{ count?: number; seq: number }>();
    if (ack.count === messages.length) return ack;
  }
  return undefined;
}
