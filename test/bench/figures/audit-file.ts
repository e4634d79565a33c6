import { randomUUID } from 'node:crypto';
import { open, stat } from 'node:fs/promises';
import path from 'node:path';
import { AUDIT_STREAM } from '@colonnade/contracts';
import { buildAuditEvent, prepareSink, publish } from '@colonnade/test-support/audit/sink';
import { waitFor } from '@colonnade/test-support/wait-for';
import { AckPolicy, jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { type BenchFigure, withRatioGoal } from '../figure.ts';
import { interleaveTrials } from '../measure.ts';

/** Large enough that the time the last batch spends waiting to fill up is negligible. */
const EVENTS = 40_000;
const EVENT_BYTES = 2048;
const BATCH = 500;
const CONCURRENCY = 128;
const REASON =
  'each record is parsed, checked against earlier IDs, hashed and written to a journal, which needs a second sync. The baseline does none of this';

/** Compares audit-sink with a minimal consumer at moving records from the stream into a synced file. */
export const auditFileFigure: BenchFigure = {
  name: 'audit-file',
  about: 'audit records per second from stream to file, compared with a bare consumer that appends and syncs',
  async measure({ repeats }) {
    await using sink = await prepareSink({ maxAuditBytes: 2 ** 30, maxFileBytes: 2 ** 32, syncAlways: true });
    const connection = await sink.bus.connectObserver();
    const padding = 'x'.repeat(EVENT_BYTES - 400);
    const ours = async () => {
      await repeatConcurrently(() =>
        publish(sink.publisher, buildAuditEvent(randomUUID(), { userAgent: padding })),
      );
      const before = await readFileSize(sink.logPath);
      await using _running = await sink.start();
      // Exclude the time that audit-sink takes to start.
      const startSize = await waitUntilLarger(sink.logPath, before);
      const startedMs = performance.now();
      await waitFor('the file', () => isDrained(connection), { limitMs: 120_000, everyMs: 10 });
      const seconds = (performance.now() - startedMs) / 1000;
      const endSize = await readFileSize(sink.logPath);
      return { perSecond: (((endSize - startSize) / (endSize - before)) * EVENTS) / seconds };
    };
    const floor = await prepareBaseline(
      connection,
      path.join(sink.dir, 'floor.log'),
      JSON.stringify(buildAuditEvent('x', { userAgent: padding })),
    );
    const results = await interleaveTrials(repeats, { ours, floor });
    return [
      withRatioGoal(
        {
          what: 'audit, stream to file, 2 KB',
          unit: 'records/s',
          better: 'higher',
          ours: results.ours.perSecond,
          floor: results.floor.perSecond,
          floorIs: 'a bare JetStream consumer that appends each batch and calls fdatasync',
          reason: REASON,
        },
        { atLeast: 0.6 },
      ),
    ];
  },
};

function computeRate(startedMs: number): number {
  return EVENTS / ((performance.now() - startedMs) / 1000);
}

async function repeatConcurrently(task: () => Promise<unknown>): Promise<void> {
  let remaining = EVENTS;
  await Promise.all(
    Array.from({ length: CONCURRENCY }, async () => {
      while (remaining-- > 0) await task();
    }),
  );
}

async function readFileSize(file: string): Promise<number> {
  return await stat(file).then(
    (stats) => stats.size,
    () => 0,
  );
}

async function waitUntilLarger(file: string, threshold: number): Promise<number> {
  const pollSize = async () => {
    const size = await readFileSize(file);
    return size > threshold ? size : undefined;
  };
  return await waitFor('the first lines', pollSize, { limitMs: 60_000, everyMs: 1 });
}

/** The stream holds only the records that have not reached the file yet. */
async function isDrained(connection: NatsConnection): Promise<boolean> {
  const info = await connection.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
  return info.json<{ state: { messages: number } }>().state.messages === 0;
}

async function prepareBaseline(connection: NatsConnection, file: string, text: string) {
  const manager = await jetstreamManager(connection);
  await manager.streams.add({ name: 'FLOOR', subjects: ['floor'], max_bytes: 2 ** 30 });
  await manager.consumers.add('FLOOR', {
    durable_name: 'floor',
    ack_policy: AckPolicy.Explicit,
    max_ack_pending: 4 * BATCH,
  });
  const stream = jetstream(connection);
  const consumer = await stream.consumers.get('FLOOR', 'floor');
  return async () => {
    await repeatConcurrently(() => stream.publish('floor', text));
    const startedMs = performance.now();
    const log = await open(file, 'a');
    for (let done = 0; done < EVENTS; ) {
      const batch = await consumer.fetch({ max_messages: BATCH, expires: 1000 });
      const messages = [];
      for await (const message of batch) messages.push(message);
      await log.write(messages.map((message) => `${message.string()}\n`).join(''));
      await log.datasync();
      for (const message of messages) message.ack();
      done += messages.length;
    }
    await log.close();
    return { perSecond: computeRate(startedMs) };
  };
}
