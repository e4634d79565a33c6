import { open, stat } from 'node:fs/promises';
import path from 'node:path';
import { AUDIT_STREAM } from '@colonnade/contracts';
import { buildAuditEvent, type PreparedSink, prepareSink, publish } from '@colonnade/test-support/audit/sink';
import { readStreamInfo } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, type Consumer, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { type BenchFigure, type BenchRow, withRatioGoal } from '../figure.ts';
import { interleaveTrials, repeatConcurrently } from '../measure.ts';

type Workload = { what: string; messages: number; recordsPerMessage: number; reason?: string };

const WORKLOADS: readonly Workload[] = [
  { what: 'audit, stream to file, 2 KB, one per message', messages: 3000, recordsPerMessage: 1 },
  {
    what: 'audit, stream to file, 2 KB, lists of 32',
    messages: 1000,
    recordsPerMessage: 32,
    reason:
      'a profile shows audit-sink spending about half of its CPU time on parsing, and a fifth on the hash chain and the journal. The baseline does neither',
  },
];
const RECORD_BYTES = 2048;
/** The limits of audit-sink's own batches. */
const BATCH = { messages: 1024, bytes: 8 * 1024 * 1024 };
const CONCURRENCY = 32;
const FLOOR_STREAM = 'FLOOR';

/** Compares audit-sink with a minimal consumer at moving records from the stream into a synced file. */
export const auditFileFigure: BenchFigure = {
  name: 'audit-file',
  about: 'audit records per second from stream to file, compared with a bare consumer that appends and syncs',
  async measure({ repeats }) {
    await using sink = await prepareSink({ maxAuditBytes: 2 ** 30, maxFileBytes: 2 ** 32, syncAlways: true });
    const connection = await sink.bus.connectObserver();
    const consumer = await createBaselineConsumer(connection);
    return await Array.fromAsync(WORKLOADS, (workload) =>
      measureWorkload(workload, repeats, { sink, connection, consumer }),
    );
  },
};

async function measureWorkload(
  { messages, recordsPerMessage, ...labels }: Workload,
  repeats: number,
  { sink, connection, consumer }: { sink: PreparedSink; connection: NatsConnection; consumer: Consumer },
): Promise<BenchRow> {
  const payload = buildPayload(recordsPerMessage);
  /** Starts the clock at the first write, to leave out the time that a reader takes to start. */
  const measureDrain = async (stream: string, file: string, startReader: () => Promise<AsyncDisposable>) => {
    const sizeBefore = await readFileSize(file);
    const hasWritten = async () => (await readFileSize(file)) > sizeBefore;
    await using _reader = await startReader();
    await waitFor('the first lines', hasWritten, { limitMs: 60_000, everyMs: 1 });
    const startedMs = performance.now();
    const isEmpty = async () => (await readStreamInfo(connection, stream)).state.messages === 0;
    await waitFor('an empty stream', isEmpty, { limitMs: 120_000, everyMs: 10 });
    return { perSecond: (1000 * messages * recordsPerMessage) / (performance.now() - startedMs) };
  };
  const results = await interleaveTrials(repeats, {
    async ours() {
      await repeatConcurrently({ count: messages, concurrency: CONCURRENCY }, () =>
        publish(sink.publisher, payload),
      );
      // The baseline doesn't rotate its file either.
      return await measureDrain(AUDIT_STREAM, sink.logPath, () =>
        sink.start({ AUDIT_LOG_MAXSIZE: '1000000' }),
      );
    },
    async floor() {
      const client = jetstream(connection);
      await repeatConcurrently({ count: messages, concurrency: CONCURRENCY }, () =>
        client.publish('floor', payload),
      );
      const file = path.join(sink.dir, 'floor.log');
      const batchSize = Math.min(BATCH.messages, Math.floor(BATCH.bytes / payload.length));
      return await measureDrain(FLOOR_STREAM, file, async () => {
        const finished = appendMessages(consumer, file, messages, batchSize);
        return { [Symbol.asyncDispose]: () => finished };
      });
    },
  });
  return withRatioGoal(
    {
      ...labels,
      unit: 'records/s',
      better: 'higher',
      ours: results.ours.perSecond,
      floor: results.floor.perSecond,
      floorIs:
        'a bare JetStream consumer that appends each batch and calls fdatasync, on a stream that also deletes acknowledged messages',
    },
    { atLeast: 0.6 },
  );
}

function buildPayload(records: number): Buffer {
  const userAgent = 'x'.repeat(RECORD_BYTES - 400);
  const items = Array.from({ length: records }, () => buildAuditEvent(crypto.randomUUID(), { userAgent }));
  const list = { kind: 'EventList', apiVersion: 'audit.k8s.io/v1', items };
  return Buffer.from(JSON.stringify(records === 1 ? items[0] : list));
}

async function readFileSize(file: string): Promise<number> {
  return await stat(file).then(
    (stats) => stats.size,
    () => 0,
  );
}

/** Like AUDIT, the stream deletes a message once it is acknowledged, which takes most of NATS's time. */
async function createBaselineConsumer(connection: NatsConnection): Promise<Consumer> {
  const manager = await jetstreamManager(connection);
  await manager.streams.add({
    name: FLOOR_STREAM,
    subjects: ['floor'],
    max_bytes: 2 ** 30,
    retention: RetentionPolicy.Interest,
  });
  await manager.consumers.add(FLOOR_STREAM, {
    durable_name: 'floor',
    ack_policy: AckPolicy.All,
    max_ack_pending: 4 * BATCH.messages,
  });
  return await jetstream(connection).consumers.get(FLOOR_STREAM, 'floor');
}

async function appendMessages(
  consumer: Consumer,
  file: string,
  count: number,
  batchSize: number,
): Promise<void> {
  await using log = await open(file, 'a');
  for (let remaining = count; remaining > 0;) {
    const batch = await Array.fromAsync(
      await consumer.fetch({ max_messages: Math.min(batchSize, remaining) }),
    );
    await log.writev(batch.flatMap(({ data }) => [data, Buffer.from('\n')]));
    await log.datasync();
    batch.at(-1)?.ack();
    remaining -= batch.length;
  }
}
