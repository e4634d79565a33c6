import assert from 'node:assert/strict';
import { cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  computeNextChainHead,
  findEvents,
  formatHeader,
  formatRecord,
  type LogVerificationResult,
  parseHeader,
  parseRecord,
  verifyLog,
} from '@colonnade/audit-log';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publishMany,
  readIds,
} from '@colonnade/test-support/audit/sink';
import { waitFor } from '@colonnade/test-support/wait-for';

describe('the hash chain', () => {
  let sink: PreparedSink;
  let anchors: Awaited<ReturnType<PreparedSink['anchors']>>;
  before(async () => {
    sink = await prepareSink();
    for (const prefix of ['a', 'b']) {
      await using _running = await sink.start();
      const count = (await readIds(sink.logPath)).length + 50;
      await publishMany(sink.publisher, prefix, 50);
      await waitFor('all', async () => (await readIds(sink.logPath)).length === count);
    }
    anchors = await sink.anchors();
  });
  after(() => sink[Symbol.asyncDispose]());

  /** Tampers with a copy of the log and verifies the copy. */
  const tamper = async (
    change: (log: string[], journal: string[]) => void,
  ): Promise<LogVerificationResult> => {
    const dir = path.join(sink.dir, `tampered-${Math.random()}`);
    await cp(path.dirname(sink.logPath), dir, { recursive: true });
    const log = path.join(dir, 'audit.log');
    const lines = await readFileLines(log);
    const records = await readFileLines(`${log}.chain`);
    change(lines, records);
    await writeFile(log, lines.map((line) => `${line}\n`).join(''));
    await writeFile(`${log}.chain`, records.map((line) => `${line}\n`).join(''));
    return verifyLog(log, anchors);
  };
  const readFileLines = async (file: string) => (await readFile(file, 'utf8')).trimEnd().split('\n');

  test('an untouched log is intact, and matches one anchor for each time it was closed', async () => {
    const result = await verifyLog(sink.logPath, anchors);
    const { begins, ends, ...rest } = result;
    assert.deepEqual(rest, { lines: 100, anchors: 2, olderAnchors: 0, withoutLog: [], fault: undefined });
    assert.deepEqual([begins?.seq, ends?.seq], [0, 100]);
    assert.ok(Date.parse(ends?.time ?? '') > Date.now() - 600_000);
  });

  test('locates a changed line', async () => {
    const { fault } = await tamper((log) => {
      log[41] = (log[41] ?? '').replace('alice', 'mallory');
    });
    assert.deepEqual(fault, { file: 'audit.log', line: 42, seq: 42, what: 'line_changed' });
  });

  test('locates a removed line and swapped lines', async () => {
    assert.equal((await tamper((log) => log.splice(9, 1))).fault?.line, 10);
    const swapped = await tamper((log) => log.splice(70, 2, log[71] as string, log[70] as string));
    assert.equal(swapped.fault?.line, 71);
    const truncated = await tamper((log) => log.splice(90));
    assert.deepEqual([truncated.fault?.line, truncated.fault?.what], [91, 'line_missing']);
  });

  test('detects a line that was removed along with its journal record', async () => {
    const { fault } = await tamper((log, journal) => {
      log.splice(9, 1);
      journal.splice(10, 1);
    });
    assert.equal(fault?.line, 10);
  });

  test('detects a rebuilt journal and chain by comparing them with the anchor', async () => {
    const { fault } = await tamper((log, journal) => {
      log[41] = (log[41] ?? '').replace('alice', 'mallory');
      rebuildJournal(log, journal);
    });
    assert.equal(fault?.what, 'anchor_differs');
    assert.equal(fault?.seq, 50);
  });

  test('locates a line added at the start or end, and hides it from searches', async () => {
    const forged = JSON.stringify(buildAuditEvent('forged'));
    for (const [add, line] of [
      [(log: string[]) => log.push(forged), 101],
      [(log: string[]) => log.unshift(forged), 1],
    ] as const) {
      const dir = path.join(sink.dir, `tampered-${Math.random()}`);
      await cp(path.dirname(sink.logPath), dir, { recursive: true });
      const log = path.join(dir, 'audit.log');
      const lines = await readFileLines(log);
      add(lines);
      await writeFile(log, lines.map((line) => `${line}\n`).join(''));
      const { fault } = await verifyLog(log, anchors);
      assert.equal(fault?.line, line);
      assert.equal(fault?.what, line === 1 ? 'line_changed' : 'line_added');
      const events = await Array.fromAsync(findEvents(log, {}));
      assert.equal(events.length, 100);
      assert.ok(!events.some(({ event }) => event.auditID === 'forged'));
    }
  });

  test('compares raw bytes rather than decoded text', async () => {
    const dir = path.join(sink.dir, 'bytes');
    await cp(path.dirname(sink.logPath), dir, { recursive: true });
    const [log, journal] = ['audit.log', 'audit.log.chain'].map((name) => path.join(dir, name));
    assert.ok(log !== undefined && journal !== undefined);
    const lines = await readFileLines(log);
    const records = await readFileLines(journal);
    lines[41] = (lines[41] ?? '').replace('alice', 'a\uFFFDe');
    rebuildJournal(lines, records);
    await writeFile(journal, records.map((line) => `${line}\n`).join(''));
    const bytes = Buffer.from(lines.map((line) => `${line}\n`).join(''));
    await writeFile(log, bytes);
    assert.equal((await verifyLog(log, [])).fault, undefined);
    const offset = bytes.indexOf(Buffer.from('\uFFFD'));
    await writeFile(
      log,
      Buffer.concat([bytes.subarray(0, offset), Buffer.from([0xff]), bytes.subarray(offset + 3)]),
    );
    assert.equal((await verifyLog(log, [])).fault?.what, 'line_changed');
  });

  test('reports a corrupt journal', async () => {
    assert.equal((await tamper((_log, journal) => journal.splice(0, 1))).fault?.what, 'journal_broken');
    const garbled = await tamper((_log, journal) => journal.splice(5, 1, 'nonsense'));
    assert.deepEqual([garbled.fault?.what, garbled.fault?.line], ['journal_broken', 4]);
  });

  test('detects from the anchors that both log and journal were truncated', async () => {
    const { fault } = await tamper((log, journal) => {
      log.splice(70);
      journal.splice(71);
    });
    assert.deepEqual([fault?.what, fault?.seq], ['anchor_missing', 100]);
    assert.equal(fault?.detail, 'the log ends at 70, but an anchor exists for 100');
  });

  test('detects from the anchors that the directory was emptied', async () => {
    const dir = path.join(sink.dir, 'emptied');
    await mkdir(dir);
    const { fault } = await verifyLog(path.join(dir, 'audit.log'), anchors);
    assert.deepEqual([fault?.what, fault?.seq], ['anchor_missing', 100]);
  });

  test('renumbering or skipping sequence numbers does not evade the anchors', async () => {
    const renumber = (mapSeq: (seq: number) => number) => (log: string[], journal: string[]) => {
      log[41] = (log[41] ?? '').replace('alice', 'mallory');
      rebuildJournal(log, journal, mapSeq);
    };
    const jump = await tamper(renumber((seq) => seq + 1000));
    assert.deepEqual([jump.fault?.what, jump.fault?.line], ['sequence_jump', 1]);
    const skippedAnchor = await tamper(renumber((seq) => (seq < 50 ? seq : seq + 1)));
    assert.deepEqual([skippedAnchor.fault?.what, skippedAnchor.fault?.line], ['sequence_jump', 50]);
    const forged = await tamper((log, journal) => {
      renumber((seq) => seq + 1000)(log, journal);
      journal[0] = (journal[0] ?? '').replace('"seq":0', '"seq":1000');
    });
    assert.equal(forged.fault?.what, 'no_anchor_agrees');
    const otherStream = await tamper((_log, journal) => {
      journal[0] = (journal[0] ?? '').replace(/"stream":"[^"]*"/u, '"stream":"2020-01-01T00:00:00Z"');
    });
    assert.ok(['no_anchor_agrees', 'anchor_missing'].includes(otherStream.fault?.what ?? ''));
  });
});

describe('the hash chain over several files', () => {
  let sink: PreparedSink;
  let anchors: Awaited<ReturnType<PreparedSink['anchors']>>;
  before(async () => {
    sink = await prepareSink();
    for (const prefix of ['a', 'b', 'c']) {
      await using _running = await sink.start({ AUDIT_LOG_MAXSIZE: '1' });
      await publishMany(sink.publisher, prefix, 400, 'x'.repeat(2500));
      await waitFor(
        'all',
        async () => (await readIds(sink.logPath)).filter((id) => id.startsWith(prefix)).length === 400,
      );
    }
    anchors = await sink.anchors();
    assert.ok((await listRotated(path.dirname(sink.logPath))).length >= 2);
  });
  after(() => sink[Symbol.asyncDispose]());

  const listRotated = async (dir: string) =>
    (await readdir(dir)).filter((name) => /^audit-.*\.log$/u.test(name)).sort();
  /** Changes a copy of the log directory and returns the problem that verification finds. */
  const findProblemAfter = async (change: (dir: string, rotated: string[]) => Promise<void>) => {
    const dir = path.join(sink.dir, `without-${Math.random()}`);
    await cp(path.dirname(sink.logPath), dir, { recursive: true });
    await change(dir, await listRotated(dir));
    return (await verifyLog(path.join(dir, 'audit.log'), anchors)).fault;
  };

  test('reports a missing oldest file unless the sink recorded its removal', async () => {
    assert.equal(await findProblemAfter(async () => {}), undefined);
    const findProblemWithoutOldest = (suffixes: string[]) =>
      findProblemAfter(async (dir, [oldest]) => {
        for (const suffix of suffixes) await rm(path.join(dir, `${oldest}${suffix}`));
      });
    const withoutLog = findProblemWithoutOldest(['']);
    const withoutBoth = findProblemWithoutOldest(['', '.chain']);
    assert.deepEqual(
      [(await withoutLog)?.what, (await withoutBoth)?.what],
      ['file_missing', 'beginning_missing'],
    );
  });

  test('detects that the start of a file was removed, even with a matching journal and header', async () => {
    const problem = await findProblemAfter(async (dir, rotated) => {
      for (const name of rotated.slice(0, 2)) {
        await rm(path.join(dir, name));
        await rm(path.join(dir, `${name}.chain`));
      }
      const log = path.join(dir, rotated[2] ?? 'audit.log');
      const lines = (await readFile(log, 'utf8')).split('\n');
      const [header = '', ...records] = (await readFile(`${log}.chain`, 'utf8')).trimEnd().split('\n');
      const lastRemovedRecord = parseRecord(records[9] ?? '');
      assert.ok(lastRemovedRecord !== undefined);
      const { seq, head, end } = lastRemovedRecord;
      const forgedHeader = {
        ...parseHeader(header),
        seq,
        head,
        stored_at_ns: String(lastRemovedRecord.storedAtNs),
        previous: '',
      };
      const rest = records.slice(10).map((text) => {
        const record = parseRecord(text);
        assert.ok(record !== undefined);
        return formatRecord({ ...record, end: record.end - end });
      });
      await writeFile(log, lines.slice(10).join('\n'));
      await writeFile(`${log}.chain`, [formatHeader(forgedHeader), ...rest].join(''));
    });
    assert.equal(problem?.what, 'beginning_missing');
  });

  test('reports a file without a journal, and hides it from searches', async () => {
    const forged = `${JSON.stringify({ ...buildAuditEvent('forged') })}\n`;
    const problem = await findProblemAfter(async (dir) => {
      await writeFile(path.join(dir, 'audit-2020-01-01T00-00-00.000.log'), forged);
      const skipped: unknown[] = [];
      const log = path.join(dir, 'audit.log');
      const events = await Array.fromAsync(
        findEvents(log, { auditID: 'forged' }, { onSkipped: (entry) => skipped.push(entry) }),
      );
      assert.deepEqual(events, []);
      assert.deepEqual(skipped, [{ file: 'audit-2020-01-01T00-00-00.000.log', lines: undefined }]);
    });
    assert.deepEqual([problem?.what, problem?.file], ['file_unvouched', 'audit-2020-01-01T00-00-00.000.log']);
    const withoutJournal = await findProblemAfter((dir) => rm(path.join(dir, 'audit.log.chain')));
    assert.equal(withoutJournal?.what, 'file_unvouched');
  });

  test('reports that the newest files were removed, even without a trace', async () => {
    const problem = await findProblemAfter(async (dir, rotated) => {
      for (const name of ['audit.log', rotated.at(-1) ?? '']) {
        await rm(path.join(dir, name));
        await rm(path.join(dir, `${name}.chain`));
      }
    });
    assert.deepEqual([problem?.what, problem?.seq], ['anchor_missing', 800]);
  });

  test('reports a missing middle or newest log whose journal remains', async () => {
    const middle = await findProblemAfter((dir, rotated) => rm(path.join(dir, rotated[1] ?? '')));
    assert.equal(middle?.what, 'file_missing');
    const newest = await findProblemAfter((dir) => rm(path.join(dir, 'audit.log')));
    assert.deepEqual([newest?.what, newest?.file], ['file_missing', 'audit.log']);
  });

  test('reports a change of stream without a gap record', async () => {
    const problem = await findProblemAfter(async (dir) => {
      const journal = path.join(dir, 'audit.log.chain');
      const text = await readFile(journal, 'utf8');
      await writeFile(journal, text.replace(/"stream":"[^"]*"/u, '"stream":"2020-01-01T00:00:00Z"'));
    });
    assert.deepEqual([problem?.what, problem?.line], ['numbering_changed', 1]);
  });

  test('a rotation that was killed between its two renames loses nothing', async () => {
    const problem = await findProblemAfter(async (dir) => {
      const log = path.join(dir, 'audit.log');
      await rename(`${log}.chain`, path.join(dir, 'audit-2099-01-01T00-00-00.000.log.chain'));
    });
    assert.equal(problem, undefined);
  });

  test('a search names a missing directory, a missing log or a truncated compressed file', async () => {
    const search = (log: string) => Array.fromAsync(findEvents(log, {}));
    const code = 'not_found';
    await assert.rejects(search(path.join(sink.dir, 'none', 'audit.log')), {
      code,
      message: /no folder .*none/u,
    });
    await assert.rejects(search(path.join(sink.dir, 'other.log')), { code, message: /other\.log/u });
    await findProblemAfter(async (dir, [name]) => {
      const file = path.join(dir, name ?? '');
      await writeFile(`${file}.gz`, gzipSync(await readFile(file)).subarray(0, 1000));
      await rm(file);
      await assert.rejects(search(path.join(dir, 'audit.log')), { code, message: /\.log\.gz/u });
    });
  });

  test('reports a truncated compressed file', async () => {
    const problem = await findProblemAfter(async (dir, [, name]) => {
      const file = path.join(dir, name ?? '');
      await writeFile(`${file}.gz`, gzipSync(await readFile(file)).subarray(0, 1000));
      await rm(file);
    });
    assert.equal(problem?.what, 'file_unreadable');
    assert.match(problem?.file ?? '', /^audit-/u);
  });

  test('finds a range of sequence numbers across files by their journals', async () => {
    const events = await Array.fromAsync(findEvents(sink.logPath, {}, { range: { from: 390, to: 811 } }));
    assert.equal(events.length, 422);
    const ids = await readIds(sink.logPath);
    assert.deepEqual(
      events.map(({ event }) => event.auditID),
      ids.slice(389, 811),
    );
  });

  test('reports an active log that was deleted, and the next file records what was lost', async () => {
    await using running = await sink.start({ AUDIT_LOG_MAXSIZE: '1' });
    await rm(sink.logPath);
    await publishMany(sink.publisher, 'later', 1);
    const lines = await waitFor('the record of what was in it', async () => {
      const text = await readFile(sink.logPath, 'utf8').catch(() => '');
      return text.includes('later-0') ? text.trimEnd().split('\n') : undefined;
    });
    const gap = JSON.parse(lines[0] ?? '');
    assert.equal(gap.responseStatus.reason, 'file_gone');
    assert.equal(gap.annotations['colonnade/gap-to'], '1200');
    const { fault, withoutLog } = await verifyLog(sink.logPath, await sink.anchors());
    assert.deepEqual([fault?.what, withoutLog.length], ['file_missing', 1]);
    const metrics = await (await fetch(`${running.url}/metrics`)).text();
    assert.match(metrics, /audit_sink_gaps_total\{backend="file",reason="file_gone"[^}]*\} 1/u);
  });
});

/** Rebuilds the journal, as someone who knows the chain format would. */
function rebuildJournal(log: readonly string[], journal: string[], mapSeq = (seq: number) => seq): void {
  let head = '0'.repeat(64);
  let end = 0;
  for (const [i, line] of log.entries()) {
    const record = parseRecord(journal[i + 1] ?? '');
    assert.ok(record !== undefined);
    const seq = mapSeq(record.seq);
    head = computeNextChainHead(head, { ...record, seq }, Buffer.from(line));
    end += Buffer.byteLength(line) + 1;
    journal[i + 1] = formatRecord({ ...record, seq, head, end }).trimEnd();
  }
}
