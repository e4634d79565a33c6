import { pickFirstInboxSeq } from '@colonnade/bus';
import { type JetStreamManager, jetstreamManager, type StoredMsg } from '@nats-io/jetstream';
import { headers, type NatsConnection } from '@nats-io/transport-node';

const TIMEOUT_MS = 60_000;
const CONCURRENT_WRITES = 100;

/**
 * Recreates a restored inbox with new sequence numbers. Otherwise it would reuse those that followed the backup, and a
 * subscriber's old receipt could acknowledge another event. NATS can skip numbers only in an empty stream. The events
 * start their attempts over.
 */
export async function renumberInbox(nats: NatsConnection, name: string): Promise<void> {
  const manager = await jetstreamManager(nats, { checkAPI: false, timeout: TIMEOUT_MS });
  const { config } = await manager.streams.info(name);
  const consumers = await Array.fromAsync(manager.consumers.list(name));
  const messages = await readAll(manager, name);
  await manager.streams.delete(name);
  await manager.streams.add({ ...config, first_seq: pickFirstInboxSeq() });
  for (const consumer of consumers) await manager.consumers.add(name, consumer.config);
  const client = manager.jetstream();
  const store = async ({ subject, header: stored, data }: StoredMsg): Promise<void> => {
    // An advisory names an event by its old number.
    if (subject.startsWith('$JS.')) return;
    const kept = headers();
    for (const [header, values] of stored)
      if (!header.startsWith('Nats-') || header === 'Nats-Msg-Id')
        for (const value of values) kept.append(header, value);
    await client.publish(subject, data, { headers: kept, retries: 10 });
  };
  // The first goes alone, because in a cluster it may have to wait until our server knows the stream.
  for (let count = 1; messages.length > 0; count = CONCURRENT_WRITES)
    await Promise.all(messages.splice(0, count).map(store));
}

async function readAll({ streams }: JetStreamManager, name: string): Promise<StoredMsg[]> {
  const messages: StoredMsg[] = [];
  for (;;) {
    const query = { seq: (messages.at(-1)?.seq ?? 0) + 1, next_by_subj: '>' };
    const message = await streams.getMessage(name, query);
    if (message === null) return messages;
    messages.push(message);
  }
}
