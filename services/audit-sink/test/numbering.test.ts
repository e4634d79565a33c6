import assert from 'node:assert/strict';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { verifyLog } from '@colonnade/audit-log';
import { AUDIT_STREAM, type AuditEvent, decode, EVENTS_STREAM, zCloudEvent } from '@colonnade/contracts';
import {
  type PreparedSink,
  prepareSink,
  publishMany,
  readIds,
  readLines,
  readStream,
} from '@colonnade/test-support/audit/sink';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';

const SIZES = { maxEventsBytes: 16 * 1024 * 1024, maxAuditBytes: 16 * 1024 * 1024, replicas: 1 };

/** Tests what the log records when the stream's sequence numbers don't continue where the log left off. */
describe('stream sequence numbers', () => {
  let sink: PreparedSink;
  before(async () => {
    sink = await prepareSink();
  });
  after(() => sink[Symbol.asyncDispose]());

  const readGaps = async () =>
    (await readLines(sink.logPath))
      .map((line) => JSON.parse(line) as AuditEvent)
      .filter((event) => event.verb === 'gap');
  const waitForIds = (expectedIds: readonly string[]) =>
    waitFor('all', async () => {
      const ids = new Set(await readIds(sink.logPath));
      return expectedIds.every((id) => ids.has(id));
    });
  const fetchReadyStatus = async ({ url }: { url: string }) => (await fetch(`${url}/readyz`)).status;

  test('a restored log does not continue past a hole until the gap is accepted', async () => {
    const dir = path.dirname(sink.logPath);
    const saved = path.join(sink.dir, 'saved');
    {
      await using _running = await sink.start();
      await waitForIds(await publishMany(sink.publisher, 'first', 20));
    }
    await cp(dir, saved, { recursive: true });
    {
      await using _running = await sink.start();
      await waitForIds(await publishMany(sink.publisher, 'lost', 5));
    }
    await rm(dir, { recursive: true });
    await cp(saved, dir, { recursive: true });
    // Copies have different inodes, so a restored log is recognized by its lines, and its chain continues.
    const later = await publishMany(sink.publisher, 'later', 5);
    {
      await using running = await sink.start();
      const fetchReadyText = async () => (await fetch(`${running.url}/readyz`)).text();
      await waitFor('the refusal', async () => /records 21 to 25 are gone/u.test(await fetchReadyText()));
      assert.equal(await fetchReadyStatus(running), 503);
      assert.ok(sink.logLines.some((line) => line.includes('AUDIT_LOG_ACCEPT_GAP_TO')));
      await waitFor('the alert', async () => {
        const [first] = await readStream(sink.bus, EVENTS_STREAM);
        const { data } = decode(zCloudEvent, first ?? Buffer.alloc(0));
        assert.deepEqual(toPlain(data), {
          alert: 'gap_refused',
          backend: 'file',
          details: { from: 21, to: 25 },
        });
        return true;
      });
      assert.ok(!(await readIds(sink.logPath)).includes('later-0'));
    }
    await using running = await sink.start({ AUDIT_LOG_ACCEPT_GAP_TO: '25' });
    await waitForIds(later);
    await waitFor('ready', async () => (await fetchReadyStatus(running)) === 200);
    const [gap] = await readGaps();
    assert.equal(gap?.responseStatus?.reason, 'lost_from_stream');
    assert.deepEqual(
      [gap?.annotations?.['colonnade/gap-from'], gap?.annotations?.['colonnade/gap-to']],
      ['21', '25'],
    );
    await running[Symbol.asyncDispose]();
    const anchors = await sink.anchors();
    const { fault, lines } = await verifyLog(sink.logPath, anchors);
    const detail = 'a gap record says that these records are lost, but an anchor exists for 25';
    assert.deepEqual(fault, { file: 'audit.log', line: 0, seq: 25, what: 'anchor_missing', detail });
    assert.equal(lines, 26);
    // A loss that the log declares must not hide an undeclared one.
    const truncatedDir = path.join(sink.dir, 'cut');
    await cp(dir, truncatedDir, { recursive: true });
    for (const name of ['audit.log', 'audit.log.chain']) {
      const file = path.join(truncatedDir, name);
      const keptLines = (await readFile(file, 'utf8')).split('\n').slice(0, -3);
      await writeFile(file, `${keptLines.join('\n')}\n`);
    }
    const behind = await verifyLog(path.join(truncatedDir, 'audit.log'), anchors);
    assert.equal(behind.fault?.detail, 'the log ends at 28, but an anchor exists for 30');
  });

  test('a recreated stream is distinguished from the old one, even though its numbers restart', async () => {
    const recreateStream = async () => {
      const observer = await sink.bus.connectObserver();
      await observer.request(`$JS.API.STREAM.DELETE.${AUDIT_STREAM}`);
      await observer.close();
      await (await sink.bus.connectAs('provisioner')).provisionStreams(SIZES);
    };
    await recreateStream();
    const stopped = await publishMany(sink.publisher, 'again', 10);
    await using _running = await sink.start();
    await waitForIds(stopped);
    assert.equal((await readGaps()).at(-1)?.responseStatus?.reason, 'stream_recreated');
    // Recreate the stream again, this time while the sink is running.
    await recreateStream();
    await waitForIds(await publishMany(sink.publisher, 'running', 10));
    assert.equal((await readGaps()).at(-1)?.responseStatus?.reason, 'stream_went_back');
    const ids = await readIds(sink.logPath);
    assert.equal(new Set(ids).size, ids.length);
  });

  test('a log that replaces a lost one is anchored at once, so that it does not look forged', async () => {
    await (await sink.start())[Symbol.asyncDispose]();
    await rm(path.dirname(sink.logPath), { recursive: true });
    const { length } = await sink.anchors();
    await using _running = await sink.start({ AUDIT_ANCHOR_MS: '3600000' });
    await waitFor('an anchor', async () => (await sink.anchors()).length > length);
    assert.equal((await verifyLog(sink.logPath, await sink.anchors())).anchors, 1);
  });
});
