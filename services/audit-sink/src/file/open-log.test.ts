import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { getLogFileNames, verifyLog } from '@colonnade/audit-log';
import type { ConsumerState } from '@colonnade/bus';
import type { AuditEvent } from '@colonnade/contracts';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { createTelemetry } from '../telemetry.ts';
import type { LogEntry } from './chunk.ts';
import { openLog } from './open-log.ts';
import { recoverLog } from './recover.ts';
import { createLogWriter, type LogWriter } from './writer.ts';

const folders: string[] = [];
after(async () => {
  for (const dir of folders) await rm(dir, { recursive: true, force: true });
});

const event = (id: string) =>
  `{"kind":"Event","apiVersion":"audit.k8s.io/v1","auditID":"${id}","stage":"Panic","level":"None"}`;
const entry = (seq: number): LogEntry => ({
  kind: 'e',
  seq,
  storedAtNs: BigInt(seq),
  lines: [Buffer.from(event(`e${seq}`))],
});
const buildConsumerState = (created: string, ackedSeq: number): ConsumerState => ({
  ackedSeq,
  deliveredSeq: ackedSeq,
  waiting: 0,
  stream: { created, firstSeq: ackedSeq + 1, lastSeq: ackedSeq, messages: 0, bytes: 0, maxBytes: 1 },
});

/** Sets up a directory and a writer that can be abandoned without cleanup, as if it were killed. */
async function createFixture() {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-open-log-'));
  folders.push(dir);
  const log = path.join(dir, 'audit.log');
  const names = getLogFileNames(log);
  const options = { path: log, names, maxBytes: 1_000_000, sync: false, onRotated: () => {} };
  const logger = createLogger({ service: 'test', level: 'silent' });
  const telemetry = createTelemetry(logger, createMetrics('test'));
  return {
    log,
    async runThenAbandon(action: (writer: LogWriter) => Promise<void>) {
      const { files } = await recoverLog(log, names, { stream: 'one', seq: 0, storedAtNs: 0n });
      const writer = createLogWriter(files, {
        ...options,
        onReplaced: () => {},
        buildLossEntries: async () => [],
      });
      await action(writer);
      await writer.close();
    },
    /** Opens the log as the sink does, and appends one record. */
    async reopenAndAppend(state: ConsumerState) {
      const writer = await openLog({ ...options, format: 'json' }, state, telemetry);
      await writer.append([entry(writer.getPoint().seq + 1)]);
      await writer.close();
      const lines = (await readFile(log, 'utf8')).trimEnd().split('\n');
      const gaps = lines.map((line) => JSON.parse(line) as AuditEvent).filter(({ verb }) => verb === 'gap');
      return gaps.map(({ responseStatus, objectRef }) => [responseStatus?.reason, objectRef?.name]);
    },
  };
}

const buildStartPoint = (seq: number, stream: string) => ({ stream, seq, storedAtNs: 99n });

test('reports new numbering at the next start if the writer was killed before reporting it', async () => {
  for (const [startPoint, state, expected] of [
    [buildStartPoint(2, 'one'), buildConsumerState('one', 2), ['stream_went_back', '3-5']],
    [buildStartPoint(2, 'two'), buildConsumerState('two', 2), ['stream_recreated', '5-2']],
  ] as const) {
    const { log, runThenAbandon, reopenAndAppend } = await createFixture();
    await runThenAbandon(async (writer) => {
      await writer.append([1, 2, 3, 4, 5].map(entry));
      await writer.startOver(startPoint);
    });
    assert.equal((await verifyLog(log, [])).fault, undefined);
    assert.deepEqual(await reopenAndAppend(state), [expected]);
    assert.equal((await verifyLog(log, [])).fault, undefined);
    // The gap is reported only once.
    assert.equal((await reopenAndAppend(state)).length, 1);
    assert.equal((await verifyLog(log, [])).fault, undefined);
  }
});

test('reports new numbering even if the log was moved away in the meantime', async () => {
  const { log, runThenAbandon, reopenAndAppend } = await createFixture();
  await runThenAbandon(async (writer) => {
    await writer.append([1, 2, 3].map(entry));
    await writer.startOver(buildStartPoint(0, 'one'));
  });
  await rm(log);
  assert.deepEqual(await reopenAndAppend(buildConsumerState('one', 0)), [['stream_went_back', '1-3']]);
  assert.equal((await verifyLog(log, [])).fault, undefined);
});

test('reports records before the first file at the next start if the writer was killed before reporting them', async () => {
  const { reopenAndAppend, log } = await createFixture();
  const names = getLogFileNames(log);
  const { files } = await recoverLog(log, names, buildStartPoint(7, 'one'));
  await files.log.close();
  await files.journal.close();
  assert.deepEqual(await reopenAndAppend(buildConsumerState('one', 7)), [['before_this_file', '1-7']]);
  assert.equal((await reopenAndAppend(buildConsumerState('one', 7))).length, 1);
});

test('reports no gap if a new file continues the numbering', async () => {
  const { runThenAbandon, reopenAndAppend } = await createFixture();
  await runThenAbandon(async (writer) => {
    await writer.append([1, 2, 3].map(entry));
    await writer.startOver(buildStartPoint(3, 'one'));
  });
  assert.deepEqual(await reopenAndAppend(buildConsumerState('one', 3)), []);
});

test('detects an unreported change in numbering, even across an empty file', async () => {
  for (const moved of [false, true]) {
    const { log, runThenAbandon } = await createFixture();
    await runThenAbandon(async (writer) => {
      await writer.append([1, 2, 3].map(entry));
      await writer.startOver(buildStartPoint(0, 'one'));
    });
    if (moved) await rm(log);
    await runThenAbandon((writer) => writer.append([entry(1)]));
    assert.equal((await verifyLog(log, [])).fault?.what, 'numbering_changed');
  }
});
