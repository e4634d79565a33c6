import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { getLogFileNames } from '@colonnade/audit-log';
import type { ConsumerState, Delivery } from '@colonnade/bus';
import type { AuditEvent } from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { tempDir } from '@colonnade/test-support/temp';
import { createTelemetry } from '../telemetry.ts';
import { createBatchWriter } from './batch-writer.ts';
import { createLogOperationQueue } from './log-operation-queue.ts';
import { recoverLog } from './recover.ts';
import { createLogWriter } from './writer.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const buildDelivery = (seq: number, storedAtNs = seq): Delivery => ({
  seq,
  storedAtNs: BigInt(storedAtNs),
  tries: 1,
  subject: 's',
  payload: Buffer.from(
    `{"kind":"Event","apiVersion":"audit.k8s.io/v1","auditID":"e${seq}","stage":"Panic","level":"None"}`,
  ),
});
const buildBatch = (...seqs: number[]) => seqs.map((seq) => buildDelivery(seq));

/** Creates a log with records 1 to 20 of a stream that has lost 21 to 25. */
async function prepare(acceptGapTo: number, state: Partial<ConsumerState> = {}) {
  const dir = resources.use(await tempDir('take-batch'));
  const log = path.join(dir.path, 'audit.log');
  const names = getLogFileNames(log);
  const { files } = await recoverLog(log, names, { stream: 'made', seq: 20, storedAtNs: 20n });
  const writer = createLogWriter(files, {
    path: log,
    names,
    maxBytes: 1_000_000,
    sync: false,
    onRotated: () => {},
    onReplaced: () => {},
    buildLossEntries: async () => [],
  });
  resources.defer(() => writer.close());
  const telemetry = createTelemetry(
    createLogger({ service: 'test', level: 'silent' }),
    createMetrics('test'),
  );
  const persister = createLogOperationQueue(telemetry, () => {});
  const stream = { created: 'made', firstSeq: 26, lastSeq: 40, messages: 15, bytes: 0, maxBytes: 1 };
  const bus = {
    readConsumerState: async () => ({ ackedSeq: 25, deliveredSeq: 25, waiting: 15, stream, ...state }),
  };
  const writeBatch = createBatchWriter(
    { format: 'json', acceptGapTo },
    { bus, names, persister, telemetry, publishDeadLetter: async () => {} },
  );
  return {
    persister,
    write: async (...seqs: number[]) => {
      const verdicts = await writeBatch(writer, buildBatch(...seqs), new AbortController().signal);
      return verdicts.map(({ kind }) => kind);
    },
    /** Processes messages with explicit storage times. */
    writeAt: async (...times: [seq: number, storedAtNs: number][]) => {
      const deliveries = times.map(([seq, time]) => buildDelivery(seq, time));
      return (await writeBatch(writer, deliveries, new AbortController().signal)).map(({ kind }) => kind);
    },
    written: () => readIds(log),
    /** Returns the IDs in the most recently rotated file. */
    writtenBefore: async () => readIds((await names.listRotated()).at(-1)?.log ?? ''),
  };
}

async function readIds(log: string): Promise<string[]> {
  const lines = (await readFile(log, 'utf8')).split('\n').slice(0, -1);
  return lines
    .map((line) => JSON.parse(line) as AuditEvent)
    .map(({ auditID, verb, objectRef }) => (verb === 'gap' ? `gap ${objectRef?.name}` : auditID));
}

test('messages redelivered out of order do not widen a hole', async () => {
  const { write, persister, written } = await prepare(0);
  for (const seqs of [[26, 27, 28], [28], [30, 31]]) {
    assert.ok((await write(...seqs)).every((kind) => kind === 'hold'));
    assert.throws(persister.check, /^Error: records 21 to 25 are gone from the stream$/u);
  }
  assert.deepEqual(await written(), []);
});

test('accepting a larger gap than the real one loses no redelivered messages', async () => {
  const { write, persister, written } = await prepare(40);
  await write(30, 31);
  await write(26, 27);
  await write(28, 29, 30, 31);
  persister.check();
  assert.deepEqual(await written(), ['gap 21-25', 'e26', 'e27', 'e28', 'e29', 'e30', 'e31']);
});

test('waits for messages that may still arrive', async () => {
  const { write, persister, written } = await prepare(40, {
    ackedSeq: 20,
    stream: { created: 'made', firstSeq: 21, lastSeq: 40, messages: 20, bytes: 0, maxBytes: 1 },
  });
  assert.deepEqual(await write(23), ['hold']);
  persister.check();
  assert.deepEqual(await write(21, 22, 23), ['done', 'done', 'done']);
  assert.deepEqual(await written(), ['e21', 'e22', 'e23']);
});

test('does not mistake an old message for a new one after the clock is set back', async () => {
  const { writeAt, written } = await prepare(0);
  assert.deepEqual(await writeAt([21, 5000], [22, 5001], [23, 70]), ['done', 'done', 'done']);
  // The acknowledgement was lost, so these are redelivered. Their timestamps look newer than the last record's, but
  // their sequence numbers are lower.
  assert.deepEqual(await writeAt([21, 5000], [22, 5001], [23, 70], [24, 71]), [
    'done',
    'done',
    'done',
    'done',
  ]);
  assert.deepEqual(await written(), ['e21', 'e22', 'e23', 'e24']);
});

test('detects a stream that lost its latest messages from the times of its reused numbers', async () => {
  const { writeAt, written, writtenBefore } = await prepare(0);
  await writeAt([21, 5000], [22, 5001], [23, 5002]);
  assert.deepEqual(await writeAt([22, 900], [23, 901]), ['done', 'done']);
  assert.deepEqual(await writtenBefore(), ['e21', 'e22', 'e23']);
  assert.deepEqual(await written(), ['gap 22-23', 'e22', 'e23']);
  // These sequence numbers were reused, so they are matched against their latest use.
  assert.deepEqual(await writeAt([22, 900], [23, 901], [24, 902]), ['done', 'done', 'done']);
  assert.deepEqual(await written(), ['gap 22-23', 'e22', 'e23', 'e24']);
});
