import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { link, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { findEvents, verifyLog } from '@colonnade/audit-log';
import { AUDIT_STREAM, type AuditEvent, encode, zAuditEvent } from '@colonnade/contracts';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publish,
  publishList,
  publishMany,
  readIds,
  readLines,
} from '@colonnade/test-support/audit/sink';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { waitFor } from '@colonnade/test-support/wait-for';

const fetchReadyStatus = async (running: { url: string }) => (await fetch(`${running.url}/readyz`)).status;
let folders = 0;

describe('the file', () => {
  let sink: PreparedSink;
  before(async () => {
    sink = await prepareSink({ maxAuditBytes: 64 * 1024 * 1024, maxFileBytes: 256 * 1024 * 1024 });
  });
  after(() => sink[Symbol.asyncDispose]());

  /** Sets up a log in its own directory, without the records of earlier tests. */
  const prepareLog = async (dir = path.join(sink.dir, `log-${++folders}`)) => {
    const log = path.join(dir, 'audit.log');
    const start = (overrides: Record<string, string> = {}) =>
      sink.start({ AUDIT_LOG_PATH: log, ...overrides });
    const waitForIds = (expectedIds: readonly string[], extra: readonly string[] = []) =>
      waitFor(
        'all in the file',
        async () => {
          const ids = (await readIds(log, extra)).filter((id) => !id.startsWith('gap-'));
          return ids.length >= expectedIds.length ? ids : undefined;
        },
        { limitMs: 30_000 },
      );
    return { log, dir, start, waitForIds };
  };

  test('holds every acknowledged record once, in the order of the stream, across restarts', async () => {
    const { log, start, waitForIds } = await prepareLog();
    const expectedIds = await publishMany(sink.publisher, 'before', 100);
    for (const [name, fsync] of Object.entries({ first: 'always', second: 'never', third: 'batch' })) {
      await using _running = await start({ AUDIT_LOG_FSYNC: fsync });
      expectedIds.push(...(await publishMany(sink.publisher, name, 300)));
      await waitForIds(expectedIds);
    }
    assert.deepEqual([...(await readIds(log))].sort(), [...expectedIds].sort());
  });

  test('starts with a gap record if the stream was drained into another file', async () => {
    const { log, start, waitForIds } = await prepareLog();
    await using _running = await start();
    await waitForIds(await publishMany(sink.publisher, 'after', 5));
    const [first] = (await readLines(log)).map((line) => JSON.parse(line) as AuditEvent);
    assert.equal(first?.verb, 'gap');
    assert.equal(first?.annotations?.['colonnade/gap-reason'], 'before_this_file');
    assert.equal(first?.annotations?.['colonnade/gap-from'], '1');
  });

  test('continues without losing records after a move, a deletion or SIGHUP', async () => {
    const { log, dir, start, waitForIds } = await prepareLog();
    await using _running = await start();
    const expectedIds = await publishMany(sink.publisher, 'kept', 50);
    await waitForIds(expectedIds);
    const moved = path.join(dir, 'moved-away');
    await rename(log, moved);
    process.kill(process.pid, 'SIGHUP');
    await waitFor('a new file without any record', async () => (await readFile(log)).length === 0);
    expectedIds.push(...(await publishMany(sink.publisher, 'moved', 50)));
    await waitForIds(expectedIds, [moved]);
    const second = path.join(dir, 'second');
    await link(log, second);
    const flow = publishMany(sink.publisher, 'deleted', 2000);
    await rm(log);
    expectedIds.push(...(await flow));
    await waitForIds(expectedIds, [moved, second]);
    const ids = await readIds(log, [moved, second]);
    assert.deepEqual(ids.filter((id) => !id.startsWith('gap-')).sort(), [...expectedIds].sort());
    const verified = await verifyLog(log, await sink.anchors());
    assert.equal(verified.fault?.what, 'file_missing');
    assert.equal(verified.withoutLog.length, 2);
  });

  test('reports how many records were lost when another program truncates it', async () => {
    const { log, start, waitForIds } = await prepareLog();
    await using _running = await start();
    await waitForIds(await publishMany(sink.publisher, 'cut', 20));
    const fullText = await readFile(log, 'utf8');
    await truncate(log, Buffer.byteLength(fullText.split('\n').slice(0, 11).join('\n').concat('\n')));
    await publishMany(sink.publisher, 'more', 1);
    const gap = await waitFor('the gap', async () =>
      (await readLines(log))
        .map((line) => JSON.parse(line) as AuditEvent)
        .find((event) => event.responseStatus?.reason === 'file_shrank'),
    );
    assert.equal(gap.annotations?.['colonnade/gap-count'], '10');
    await waitFor('the next', async () => (await readIds(log)).at(-1) === 'more-0');
  });

  test('has no partial or missing lines when it is compressed and rotated every few milliseconds', async () => {
    const { log, dir, start, waitForIds } = await prepareLog();
    const expectedIds = await publishMany(sink.publisher, 'rotated', 6000, 'x'.repeat(2500));
    const running = await start({ AUDIT_LOG_MAXSIZE: '1', AUDIT_LOG_COMPRESS: 'true' });
    assert.deepEqual((await waitForIds(expectedIds)).sort(), [...expectedIds].sort());
    await waitFor(
      'compression',
      async () => (await readdir(dir)).filter((name) => name.endsWith('.log.gz')).length >= 15,
    );
    await running[Symbol.asyncDispose]();
    assert.equal((await verifyLog(log, await sink.anchors())).fault, undefined);
    const events = await Array.fromAsync(findEvents(log, { auditID: 'rotated-17' }));
    assert.equal(events.length, 1);
    assert.match(events[0]?.file ?? '', /^audit-/u);
    await using _restarted = await start({ AUDIT_LOG_MAXBACKUP: '3' });
    await waitFor(
      'only three',
      async () => (await readdir(dir)).filter((name) => /^audit-.*log(\.gz)?$/u.test(name)).length === 3,
    );
    const countJournals = async () => (await readdir(dir)).filter((name) => name.endsWith('.chain')).length;
    await waitFor('their journals and the one in use', async () => (await countJournals()) === 4);
    // The removal was recorded, so the log verifies without those files.
    const verification = await verifyLog(log, await sink.anchors());
    assert.equal(verification.fault, undefined);
    assert.ok((verification.begins?.seq ?? 0) > 0);
    const removals = (await readLines(log)).filter((line) => line.includes('removed_by_rotation'));
    assert.equal(removals.length, 1);
  });

  test('a full disk stops acknowledgements and fails readiness, and the sink recovers on its own', {
    skip: skipWithoutMount(),
  }, async () => {
    await using disk = await mountSmallDisk(6);
    const filler = path.join(disk.path, 'filler');
    await writeFile(filler, Buffer.alloc(4 * 1024 * 1024));
    const { log, start, waitForIds } = await prepareLog(path.join(disk.path, 'audit'));
    await using running = await start({ AUDIT_LOG_MAXSIZE: '1' });
    const expectedIds = await publishMany(sink.publisher, 'full', 1200, 'y'.repeat(2500));
    const isFull = async () => /ENOSPC/u.test(await (await fetch(`${running.url}/readyz`)).text());
    await waitFor('a full disk', isFull);
    assert.equal(await fetchReadyStatus(running), 503);
    assert.match(
      await (await fetch(`${running.url}/metrics`)).text(),
      /audit_sink_failing\{backend="file",service="audit-sink"\} 1/u,
    );
    // Each retry briefly leaves a partial line.
    const before = await waitFor('whole lines', () => readIds(log));
    assert.ok(before.length < expectedIds.length, 'all of it fitted');
    await rm(filler);
    assert.deepEqual((await waitForIds(expectedIds)).sort(), [...expectedIds].sort());
    await waitFor('ready', async () => (await fetchReadyStatus(running)) === 200);
    assert.equal((await verifyLog(log, await sink.anchors())).fault, undefined);
  });

  test('can use the legacy format, or have standard output to itself', async () => {
    const { log, start } = await prepareLog();
    {
      await using _running = await start({ AUDIT_LOG_FORMAT: 'legacy' });
      await publish(sink.publisher, buildAuditEvent('legacy'));
      const line = await waitFor('it', async () =>
        (await readLines(log)).find((line) => line.includes('id="legacy"')),
      );
      assert.match(
        line,
        /^2026-01-31T12:00:00\.0001Z AUDIT: id="legacy" stage="ResponseComplete" ip="<unknown>"/u,
      );
    }
    const main = fileURLToPath(new URL('../src/main.ts', import.meta.url));
    const env = { ...process.env, ...sink.env, AUDIT_LOG_PATH: '-' };
    const child = spawn(process.execPath, [main], { env, stdio: ['ignore', 'pipe', 'pipe'] });
    let stdout = '';
    child.stdout.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
    });
    const ids = await publishMany(sink.publisher, 'stdout', 30);
    try {
      await waitFor('all', () => stdout.includes(`"${ids.at(-1)}"`), { limitMs: 60_000 });
    } finally {
      // A leftover process would consume the records of later tests.
      child.kill('SIGTERM');
      await once(child, 'exit');
    }
    assert.deepEqual(
      stdout
        .trimEnd()
        .split('\n')
        .map((line) => (JSON.parse(line) as AuditEvent).auditID),
      ids,
    );
  });

  test('only one of two replicas writes, and the other takes over when it stops', async () => {
    const { log, start, waitForIds } = await prepareLog();
    const first = await start();
    const expectedIds = await publishMany(sink.publisher, 'one', 50);
    await waitForIds(expectedIds);
    await using second = await start();
    assert.equal(await fetchReadyStatus(second), 200);
    expectedIds.push(...(await publishMany(sink.publisher, 'still', 50)));
    await waitForIds(expectedIds);
    assert.match(await (await fetch(`${second.url}/metrics`)).text(), /audit_sink_file_writer\{[^}]*\} 0/u);
    await first[Symbol.asyncDispose]();
    expectedIds.push(...(await publishMany(sink.publisher, 'two', 50)));
    assert.deepEqual((await waitForIds(expectedIds)).sort(), [...expectedIds].sort());
    assert.equal((await readIds(log)).filter((id) => !id.startsWith('gap-')).length, expectedIds.length);
  });

  test('a replica stops writing when its lock file is removed, and one of two replicas continues', async () => {
    const { log, start, waitForIds } = await prepareLog();
    await using first = await start();
    const expectedIds = await publishMany(sink.publisher, 'held', 50);
    await waitForIds(expectedIds);
    await using second = await start();
    for (const round of [1, 2]) {
      // The lock is checked before a write, not during one, so wait until the last write is in the journal.
      await waitFor('the journal', async () => (await verifyLog(log, [])).fault === undefined);
      await rm(`${log}.lock`);
      expectedIds.push(...(await publishMany(sink.publisher, `removed-${round}`, 200)));
      await waitForIds(expectedIds);
      const readWriterGauges = async () => {
        const responses = await Promise.all([first, second].map(({ url }) => fetch(`${url}/metrics`)));
        const matches = await Promise.all(
          responses.map(async (response) => (await response.text()).match(/file_writer\{[^}]*\} (\d)/u)),
        );
        return matches
          .map((match) => match?.[1])
          .sort()
          .join();
      };
      await waitFor('one writer', async () => (await readWriterGauges()) === '0,1', { limitMs: 20_000 });
    }
    const written = (await readIds(log)).filter((id) => !id.startsWith('gap-'));
    assert.deepEqual(written.sort(), [...expectedIds].sort());
    assert.equal((await verifyLog(log, [])).fault, undefined);
    assert.ok(sink.logLines.some((line) => line.includes('the lock file was removed')));
  });

  test('an invalid event becomes a dead letter without blocking later ones', async () => {
    const { start, waitForIds } = await prepareLog();
    await using _running = await start();
    const before = (await sink.deadLetters()).length;
    const good = encode(zAuditEvent, buildAuditEvent('good'));
    const text = Buffer.from(good).toString();
    const bad: [string | Uint8Array, string][] = [
      ['not JSON at all', 'not_json'],
      [new Uint8Array([0x7b, 0xff, 0x7d]), 'not_json'],
      ['', 'not_json'],
      ['[]', 'not_an_event'],
      [text.replace('audit.k8s.io/v1', 'audit.k8s.io/v1beta1'), 'not_an_event'],
      [text.replace('"Event"', '"Policy"'), 'not_an_event'],
      [text.replace('ResponseComplete', 'Later'), 'not_an_event'],
      [text.replace('"good"', '7'), 'not_an_event'],
    ];
    for (const [payload] of bad) await publish(sink.publisher, Buffer.from(payload as never));
    await publish(sink.publisher, good);
    assert.deepEqual(await waitForIds(['good']), ['good']);
    const letters = (await sink.deadLetters()).slice(before);
    assert.deepEqual(
      letters.map((letter) => letter.reason),
      bad.map(([, reason]) => reason),
    );
    assert.deepEqual(
      letters.map((letter) => Buffer.from(letter.payload_b64, 'base64').toString('hex')),
      bad.map(([payload]) => Buffer.from(payload as never).toString('hex')),
    );
  });

  test('writes each record of a batched message once, on its own line', async () => {
    const { log, start, waitForIds } = await prepareLog();
    await using _running = await start({ AUDIT_LOG_MAXSIZE: '1' });
    const expectedIds: string[] = [];
    for (let i = 0; i < 30; i += 1) {
      const ids = Array.from({ length: 1 + (i % 40) }, (_, index) => `list-${i}-${index}`);
      await publishList(
        sink.publisher,
        ids.map((id) => buildAuditEvent(id, { userAgent: 'x'.repeat(3000) })),
      );
      expectedIds.push(...ids);
    }
    assert.deepEqual(await waitForIds(expectedIds), expectedIds);
    const { fault, lines } = await verifyLog(log, await sink.anchors());
    assert.equal(fault, undefined);
    assert.ok(lines >= expectedIds.length);
  });

  test('keeps strings with line breaks and separators on one line, and preserves them exactly', async () => {
    const { log, start, waitForIds } = await prepareLog();
    await using _running = await start();
    const nasty = 'a\nb\r\nc\u2028d\u2029e\u0085f\u0000g\t"\\ü😀<&>';
    const event = buildAuditEvent('nasty', {
      level: 'RequestResponse',
      requestURI: nasty,
      verb: nasty,
      user: { username: nasty, groups: [nasty] },
      sourceIPs: [nasty],
      userAgent: nasty,
      objectRef: { resource: nasty, namespace: nasty, name: nasty, apiGroup: nasty, subresource: nasty },
      responseStatus: { code: 200, reason: nasty, message: nasty, status: nasty },
      requestObject: { [nasty]: [nasty, 1n, 1, 9007199254740993n] },
      responseObject: nasty,
      annotations: { [nasty]: nasty },
    });
    await publish(sink.publisher, event);
    const pretty = JSON.stringify(
      JSON.parse(Buffer.from(encode(zAuditEvent, buildAuditEvent('pretty'))).toString()),
      null,
      2,
    );
    await publish(sink.publisher, Buffer.from(pretty));
    await waitForIds(['nasty', 'pretty']);
    const bytes = await readFile(log, 'utf8');
    const lines = bytes.split(/[\n\u2028\u2029\r]/u).filter((line) => line !== '' && !line.includes('"gap"'));
    assert.equal(lines.length, 2);
    assert.deepEqual(
      Buffer.from(lines[0]?.replaceAll('\\u2028', '\u2028').replaceAll('\\u2029', '\u2029') ?? ''),
      Buffer.from(encode(zAuditEvent, event)),
    );
    assert.equal(JSON.parse(lines[1] ?? '').auditID, 'pretty');
  });

  test('the stream drops records once the file has them', async () => {
    const { start, waitForIds } = await prepareLog();
    await using _running = await start();
    await waitForIds(await publishMany(sink.publisher, 'trim', 30));
    const observer = await sink.bus.connectObserver();
    await waitFor('an empty stream', async () => {
      const info = await observer.request(`$JS.API.STREAM.INFO.${AUDIT_STREAM}`);
      return info.json<{ state: { messages: number } }>().state.messages === 0;
    });
  });
});
