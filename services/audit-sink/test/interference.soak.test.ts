import assert from 'node:assert/strict';
import { open, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getLogFileNames, parseHeader, parseRecord, verifyLog } from '@colonnade/audit-log';
import { createLogger, createMetrics } from '@colonnade/service-kit';
import { startJobs } from '@colonnade/service-kit/jobs';
import { prepareSink, publishMany, readIds } from '@colonnade/test-support/audit/sink';
import type { WebhookBehavior } from '@colonnade/test-support/fake-webhook';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createFileBackend } from '../src/backends/file.ts';
import { auditSinkJobs } from '../src/jobs.ts';
import { createTelemetry } from '../src/telemetry.ts';
import { type FlowSink, startEventFlow, startFlowSink } from './event-flow.ts';

describe('while records flow', () => {
  let sink: FlowSink;
  before(async () => {
    sink = await startFlowSink();
  });
  after(() => sink?.[Symbol.asyncDispose]());

  /**
   * The logs that were moved or deleted, keyed by inode. The value is a moved log's new path, or a deleted log's
   * contents.
   */
  const removedLogs = new Map<string, string | Buffer>();
  const resources = new AsyncDisposableStack();
  after(() => resources.disposeAsync());
  /**
   * Puts each missing log back next to its journal. Lines past the end of the journal are cut, because the next file
   * has them.
   */
  const restoreLogs = async () => {
    const names = getLogFileNames(sink.logPath);
    for (const { stamp, log, gz, journal } of await names.listRotated()) {
      if (journal === undefined || log !== undefined || gz !== undefined) continue;
      const [header = '', ...records] = (await readFile(journal, 'utf8')).trimEnd().split('\n');
      const { inode } = parseHeader(header);
      const source = removedLogs.get(inode);
      if (source === undefined) continue;
      const bytes = typeof source === 'string' ? await readFile(source) : source;
      const end = parseRecord(records.at(-1) ?? '')?.end ?? 0;
      // Write to a temporary file first, or the sink could compress the log while it is half written.
      const draft = path.join(sink.dir, 'put-back');
      await writeFile(draft, bytes.subarray(0, end));
      await rename(draft, names.getRotatedPath(stamp));
    }
  };

  test('SIGHUP is sent repeatedly', async () => {
    await using flow = startEventFlow(sink, 'hangup');
    for (let i = 0; i < 40; i += 1) {
      await flow.waitForMore(10);
      await sink.service.kill('SIGHUP');
    }
    await sink.assertAllDelivered(await flow.stop());
  });

  test('the log is moved away, with and without SIGHUP', async () => {
    await using flow = startEventFlow(sink, 'moved');
    for (let i = 0; i < 20; i += 1) {
      await flow.waitForMore(20);
      const movedPath = path.join(sink.dir, `moved-${i}`);
      // The sink may lag behind the flow, so the new log may not exist yet.
      await waitFor('a log to move', () => rename(sink.logPath, movedPath).then(() => true));
      const { dev, ino } = await stat(movedPath, { bigint: true });
      removedLogs.set(`${dev}:${ino}`, movedPath);
      if (i % 2 === 0) await sink.service.kill('SIGHUP');
    }
    assert.equal(removedLogs.size, 20);
    await flow.waitForMore(20);
    await sink.assertAllDelivered(await flow.stop(), restoreLogs);
  });

  /**
   * Pauses the sink and deletes the log. Without the pause, a rotation between `open` and `rm` would make us delete a
   * file that we have no copy of.
   */
  async function deleteLog(): Promise<true> {
    await sink.service.kill('SIGSTOP');
    try {
      // Keep the file open until the end, so that no other file reuses its inode.
      const handle = resources.use(await open(sink.logPath));
      const { ino, dev } = await handle.stat({ bigint: true });
      await rm(sink.logPath);
      removedLogs.set(`${dev}:${ino}`, await handle.readFile());
      return true;
    } finally {
      await sink.service.kill('SIGCONT');
    }
  }

  test('the log is deleted', async () => {
    await using flow = startEventFlow(sink, 'deleted');
    const before = removedLogs.size;
    for (let i = 0; i < 20; i += 1) {
      await flow.waitForMore(20);
      await waitFor('a log to delete', deleteLog);
    }
    assert.equal(removedLogs.size, before + 20);
    await flow.waitForMore(20);
    await sink.assertAllDelivered(await flow.stop(), restoreLogs);
  });

  const misbehaviors: Record<string, WebhookBehavior> = {
    'answers 500': (_ids, response) => void response.writeHead(500).end(),
    'answers 429': (_ids, response) => void response.writeHead(429, { 'retry-after': '0' }).end(),
    'answers 400 to whole lists': (ids, response) => {
      if (ids.length > 1) response.writeHead(400).end();
    },
    'sends half an answer': (_ids, response) => {
      response.writeHead(200, { 'content-length': '100' }).write('{"half"');
      setImmediate(() => response.destroy());
    },
    'is slow': async () => new Promise((resolve) => setTimeout(resolve, 300)),
  };
  test('the webhook is down, slow, and answers 500, 429, 400 and half a response', async () => {
    await using flow = startEventFlow(sink, 'webhook');
    for (const behavior of Object.values(misbehaviors)) {
      const lists = sink.webhook.batches.length;
      sink.webhook.setBehavior(behavior);
      await waitFor('it to be asked', () => sink.webhook.batches.length >= lists + 2, { limitMs: 30_000 });
      sink.webhook.setBehavior(undefined);
      await flow.waitForMore(20);
    }
    await sink.webhook.stop();
    await flow.waitForMore(50);
    // While records flow, the log rotates faster than it can be read.
    const expectedIds = await flow.stop();
    const last = expectedIds.at(-1) as string;
    await waitFor('the file to catch up', async () => (await readIds(sink.logPath)).includes(last));
    await sink.webhook.start();
    await sink.assertAllDelivered(expectedIds, restoreLogs);
  });
});

test('while records flow, the disk is full for a while', { skip: skipWithoutMount() }, async () => {
  // The disk is too large for the records to fill, even on a slow machine, so only the filler file can do that.
  await using disk = await mountSmallDisk(192);
  const filler = path.join(disk.path, 'filler');
  await writeFile(filler, Buffer.alloc(186 * 1024 * 1024));
  await using sink = await startFlowSink({
    AUDIT_LOG_PATH: path.join(disk.path, 'audit', 'audit.log'),
    AUDIT_LOG_COMPRESS: 'false',
  });
  await using flow = startEventFlow(sink, 'full', 4);
  const fetchReadyStatus = async () => (await fetch(`${sink.service.url}/readyz`)).status;
  for (let i = 0; i < 2; i += 1) {
    const isFull = async () => /ENOSPC/u.test(await (await fetch(`${sink.service.url}/readyz`)).text());
    await waitFor('a full disk', isFull, { limitMs: 60_000 });
    assert.equal(await fetchReadyStatus(), 503);
    // Publishing continues in the meantime.
    await flow.waitForMore(50);
    await rm(filler);
    await waitFor('ready', async () => (await fetchReadyStatus()) === 200, { limitMs: 30_000 });
    if (i === 0) await fillDisk(filler, disk.path);
  }
  await sink.assertAllDelivered(await flow.stop());
});

/** Fills the disk almost completely. The log may use up the remaining space in the meantime. */
async function fillDisk(filler: string, dir: string): Promise<void> {
  const { bavail, bsize } = await statfs(dir);
  await writeFile(filler, Buffer.alloc(Math.max(0, bavail * bsize - 1024 * 1024))).catch(() => {});
}

test('while records flow, the log is rotated every few milliseconds', async () => {
  await using sink = await prepareSink({ maxAuditBytes: 64 * 1024 * 1024, maxFileBytes: 256 * 1024 * 1024 });
  const bus = await sink.bus.connectAs('audit-sink');
  const telemetry = createTelemetry(
    createLogger({ service: 'audit-sink', level: 'silent' }),
    createMetrics('t'),
  );
  // Create the backend directly so that each event fills a file, because the service's setting is in megabytes.
  const file = createFileBackend(
    {
      path: sink.logPath,
      format: 'json',
      maxBytes: 4 * 1024,
      fsync: 'batch',
      acceptGapTo: 0,
      retention: { maxBackups: 0, maxAgeDays: 0, compress: true },
    },
    { bus, telemetry, wakePruning: () => wakePruning() },
  );
  let wakePruning = () => {};
  const countRotations = async () =>
    (await readdir(path.dirname(sink.logPath)).catch(() => [])).filter((name) =>
      /^audit-.*\.chain$/u.test(name),
    ).length;
  const expectedIds: string[] = [];
  {
    await using _file = { [Symbol.asyncDispose]: file.shutdown };
    const backlog = { async measure() {} };
    const alerts = { async publish() {} };
    await using jobs = startJobs(
      auditSinkJobs({
        bus,
        file,
        webhook: undefined,
        backlog,
        alerts,
        anchorMs: 200,
        telemetry,
        mayPull: async () => true,
      }),
    );
    wakePruning = jobs.pruneLogs.wake;
    for (let i = 0; i < 60; i += 1) {
      expectedIds.push(...(await publishMany(sink.publisher, `rotated-${i}`, 5, 'x'.repeat(3000))));
      // Stay just ahead of the file, so that one event is always being written and another is waiting.
      const keepsUp = async () => (await countRotations()) > expectedIds.length - 30;
      await waitFor('the file to keep up', keepsUp, { limitMs: 30_000, everyMs: 5 });
    }
    const last = expectedIds.at(-1) as string;
    await waitFor('the last', async () => (await readIds(sink.logPath)).includes(last), { limitMs: 30_000 });
  }
  assert.ok((await countRotations()) >= expectedIds.length - 1);
  assert.deepEqual((await readIds(sink.logPath)).toSorted(), expectedIds.toSorted());
  assert.equal((await verifyLog(sink.logPath, await sink.anchors())).fault, undefined);
});
