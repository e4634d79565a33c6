import {
  auditSubject,
  auditWebhookConsumer,
  buildGapEvent,
  ColonnadeError,
  encode,
  startCall,
  zAuditEvent,
} from '@colonnade/contracts';
import { JetStreamApiError, type JetStreamManager, jetstream } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { publishDurable } from './publish.ts';
import { retryWithin } from './retry.ts';

/** An inclusive range of stream sequence numbers, and the number of undelivered records in it. */
type UndeliveredRange = { from: number; to: number; count: number };

const BUDGET_MS = 5000;

/**
 * Removes the webhook's AUDIT consumer, after storing a gap record for the records that it never received. If AUDIT is
 * full, the gap record is stored afterward, once there is room.
 * @throws ColonnadeError `bus_unavailable` if the record is not stored; the message says whether the consumer still
 * exists
 */
export async function removeWebhookReader(
  connection: NatsConnection,
  manager: JetStreamManager,
): Promise<void> {
  const { stream, durable } = auditWebhookConsumer;
  const consumer = await manager.consumers.info(stream, durable);
  const { created, state } = await manager.streams.info(stream);
  const record = (gap: UndeliveredRange) => storeGap(connection, String(created), gap);
  const from = consumer.ack_floor.stream_seq + 1;
  const firstGap = { from, to: state.last_seq, count: consumer.num_pending + consumer.num_ack_pending };
  const isRecorded = firstGap.count === 0 || (await record(firstGap).then(() => true, falseIfFull));
  await manager.consumers.delete(stream, durable);
  const { state: after } = await manager.streams.info(stream);
  if (!isRecorded) return retryWhileFull(() => record({ ...firstGap, to: after.last_seq }));
  // Count the records that arrived between the two reads, excluding the first gap record.
  const count = after.last_seq - firstGap.to - (firstGap.count === 0 ? 0 : 1);
  if (count > 0) await record({ from: firstGap.to + 1, to: after.last_seq, count });
}

async function storeGap(connection: NatsConnection, created: string, gap: UndeliveredRange): Promise<void> {
  const time = new Date().toISOString().replace('Z', '000Z');
  const event = buildGapEvent({ backend: 'webhook', reason: 'reader_removed', ...gap }, created, time);
  await publishDurable(
    connection,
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

/** Returns false if the stream is full. Rethrows any other error, which leaves the consumer in place. */
function falseIfFull(error: unknown): false {
  if (error instanceof ColonnadeError && error.cause instanceof JetStreamApiError) return false;
  throw new ColonnadeError(
    'bus_unavailable',
    "the webhook's reader was not removed, because the gap record cannot be stored: load this release's infra/nats/colonnade.conf into nats-server, then try again",
    { cause: error },
  );
}

/**
 * Retries while the stream is full, because the server needs a moment to delete messages that no longer have a reader.
 */
async function retryWhileFull(store: () => Promise<void>): Promise<void> {
  await retryWithin(BUDGET_MS, () => true, store).catch((cause: unknown) => {
    const text = "the webhook's reader was removed, but the gap record for it could not be stored";
    throw new ColonnadeError('bus_unavailable', text, { cause });
  });
}
