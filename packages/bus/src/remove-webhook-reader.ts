import { setTimeout as sleep } from 'node:timers/promises';
import {
  auditSubject,
  auditWebhookConsumer,
  ColonnadeError,
  encode,
  gapEvent,
  startCall,
  zAuditEvent,
} from '@colonnade/contracts';
import { JetStreamApiError, type JetStreamManager, jetstream } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { publishDurable } from './publish.ts';

/** Stream sequences, both ends included, and how many records of them wait. */
type Waiting = { from: number; to: number; count: number };

const BUDGET_MS = 5000;
const RETRY_MS = 100;

/**
 * Removes the webhook's consumer of AUDIT. A gap record names what waited for it, and is stored before the consumer goes.
 * Only a full AUDIT gets the record afterwards, when there is room again.
 * @throws ColonnadeError `bus_unavailable`: the record is not stored; the message says whether the consumer is still there
 */
export async function removeWebhookReader(
  connection: NatsConnection,
  manager: JetStreamManager,
): Promise<void> {
  const { stream, durable } = auditWebhookConsumer;
  const consumer = await manager.consumers.info(stream, durable);
  const { created, state } = await manager.streams.info(stream);
  const record = (gap: Waiting) => storeGap(connection, String(created), gap);
  const from = consumer.ack_floor.stream_seq + 1;
  const first = { from, to: state.last_seq, count: consumer.num_pending + consumer.num_ack_pending };
  const isSaid = first.count === 0 || (await record(first).then(() => true, falseIfFull));
  await manager.consumers.delete(stream, durable);
  const { state: after } = await manager.streams.info(stream);
  if (!isSaid) return untilThereIsRoom(() => record({ ...first, to: after.last_seq }));
  // Counts the records that came between the two reads, without the first gap record, which is among them.
  const count = after.last_seq - first.to - (first.count === 0 ? 0 : 1);
  if (count > 0) await record({ from: first.to + 1, to: after.last_seq, count });
}

async function storeGap(connection: NatsConnection, created: string, gap: Waiting): Promise<void> {
  const time = new Date().toISOString().replace('Z', '000Z');
  const event = gapEvent({ backend: 'webhook', reason: 'reader_removed', ...gap }, created, time);
  await publishDurable(
    jetstream(connection),
    {
      subject: auditSubject('provisioner'),
      msgId: `gap:webhook:${created}:${gap.from}:${gap.to}`,
      payload: encode(zAuditEvent, event),
      allowDuplicate: true,
    },
    startCall(BUDGET_MS),
  );
}

/** After any other failure, the consumer stays. */
function falseIfFull(thrown: unknown): false {
  if (thrown instanceof ColonnadeError && thrown.cause instanceof JetStreamApiError) return false;
  throw new ColonnadeError(
    'bus_unavailable',
    'the webhook keeps its reader, because the gap record cannot be stored: load infra/nats/colonnade.conf of this version into nats-server, then try again',
    { cause: thrown },
  );
}

/** The server deletes the messages without a reader a moment later. */
async function untilThereIsRoom(store: () => Promise<void>): Promise<void> {
  const deadline = performance.now() + BUDGET_MS;
  for (;;) {
    try {
      return await store();
    } catch (cause) {
      if (performance.now() > deadline) {
        const text = "the webhook's reader was removed, but the gap record for it could not be stored";
        throw new ColonnadeError('bus_unavailable', text, { cause });
      }
    }
    await sleep(RETRY_MS);
  }
}
