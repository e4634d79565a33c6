import assert from 'node:assert/strict';
import { appendFileSync, chmodSync, closeSync, openSync, readFileSync, rmSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, rm, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { getLogFileNames } from '@colonnade/audit-log';
import type { LogEntry } from './chunk.ts';
import { pruneRotated } from './prune.ts';
import { recoverLog } from './recover.ts';
import { createLogWriter } from './writer.ts';

const folders: string[] = [];
after(async () => {
  for (const dir of folders) await rm(dir, { recursive: true, force: true });
});

async function openWriter(maxBytes = 1_000_000) {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-writer-'));
  folders.push(dir);
  const log = path.join(dir, 'audit.log');
  const names = getLogFileNames(log);
  const { files } = await recoverLog(log, names, { stream: 'made', seq: 0, storedAtNs: 0n });
  const rotated: string[] = [];
  const replaced: string[] = [];
  const losses: string[] = [];
  const writer = createLogWriter(files, {
    path: log,
    names,
    maxBytes,
    sync: false,
    onRotated: (file) => rotated.push(file),
    onReplaced: (change) => replaced.push(change),
    async buildLossEntries(journal) {
      losses.push(journal);
      return [];
    },
  });
  return { log, names, writer, rotated, replaced, losses };
}

const buildEntry = (seq: number, text = `line ${seq}`): LogEntry => ({
  kind: 'e',
  seq,
  storedAtNs: BigInt(seq),
  lines: [Buffer.from(text)],
});

test('a write that succeeds while the log is being deleted ends up in a file that still exists', async () => {
  const { log, writer } = await openWriter();
  const deleted: string[] = [];
  for (let seq = 1; seq <= 140; seq += 1) {
    const writing = writer.append([buildEntry(seq)]);
    for (let i = 0; i < seq % 7; i += 1) await tick();
    try {
      const handle = openSync(log, 'r');
      rmSync(log);
      deleted.push(readFileSync(handle, 'utf8'));
      closeSync(handle);
    } catch {
      // During a rotation, the log briefly does not exist.
    }
    await writing;
  }
  const writtenLines = new Set([...deleted, readFileSync(log, 'utf8')].join('').split('\n'));
  const missing = Array.from({ length: 140 }, (_, i) => `line ${i + 1}`).filter(
    (line) => !writtenLines.has(line),
  );
  assert.deepEqual(missing, []);
  await writer.close();
});

test('rotates at the size limit without splitting a line, and gives an oversized line its own file', async () => {
  const { log, names, writer, rotated } = await openWriter(50);
  const long = 'x'.repeat(200);
  const entries = [
    buildEntry(1),
    buildEntry(2),
    buildEntry(3, long),
    ...Array.from({ length: 20 }, (_, i) => buildEntry(i + 4)),
  ];
  const texts = entries.map(({ lines }) => Buffer.from(lines[0] as Uint8Array).toString());
  await writer.append(entries);
  assert.equal(entries.length, 0);
  const contents = [...rotated, log].map((file) => readFileSync(file, 'utf8'));
  assert.deepEqual(contents.join('').trimEnd().split('\n'), texts);
  assert.ok(
    contents.every((content) => content.endsWith('\n') && (content.length <= 50 || content === `${long}\n`)),
  );
  assert.deepEqual(
    (await names.listRotated()).map((file) => file.log),
    rotated,
  );
  await writer.close();
});

test('truncates anything that another program appends to the log', async () => {
  const { log, writer } = await openWriter();
  await writer.append([buildEntry(1)]);
  appendFileSync(log, 'foreign\n');
  await writer.append([buildEntry(2)]);
  assert.equal(readFileSync(log, 'utf8'), 'line 1\nline 2\n');
  await writer.close();
});

for (const cause of ['rotated', 'deleted']) {
  test(`continues once it can create the next file after the log is ${cause}`, async () => {
    const { log, names, writer, rotated, replaced, losses } = await openWriter(10);
    await writer.append([buildEntry(1)]);
    if (cause === 'deleted') await rm(log);
    // Like a full disk, this prevents the next journal from being written.
    const obstacle = `${names.journal}.new`;
    await mkdir(obstacle);
    const entries = [buildEntry(2)];
    await assert.rejects(writer.append(entries));
    await assert.rejects(writer.append(entries));
    await rmdir(obstacle);
    await writer.append(entries);
    assert.equal(readFileSync(log, 'utf8'), 'line 2\n');
    assert.deepEqual([...rotated.map(() => 'rotated'), ...replaced], [cause]);
    assert.equal(losses.length, cause === 'deleted' ? 1 : 0);
    await writer.close();
  });
}

test('retries starting a new numbering if its first log cannot be created', async () => {
  const { log, names, writer } = await openWriter();
  await writer.append([buildEntry(7)]);
  const obstacle = `${names.journal}.new`;
  await mkdir(obstacle);
  const start = { stream: 'made again', seq: 0, storedAtNs: 0n };
  await assert.rejects(writer.startOver(start));
  await rmdir(obstacle);
  await writer.startOver(start);
  await writer.append([buildEntry(1)]);
  assert.equal(readFileSync(log, 'utf8'), 'line 1\n');
  assert.equal(writer.getPoint().stream, 'made again');
  await writer.close();
});

test("the next log, its journal and a compressed log keep an operator's permissions", async () => {
  const { log, names, writer, rotated } = await openWriter(10);
  const readMode = (file: string) => statSync(file).mode & 0o777;
  await writer.append([buildEntry(1), buildEntry(2)]);
  assert.deepEqual([log, names.journal].map(readMode), [0o600, 0o600]);
  chmodSync(log, 0o640);
  chmodSync(names.journal, 0o644);
  await writer.append([buildEntry(3), buildEntry(4)]);
  await writer.close();
  const retention = { maxBackups: 0, maxAgeDays: 0, compress: true };
  await pruneRotated(names, retention, {
    nowMs: Date.now(),
    signal: new AbortController().signal,
    recordRemoval: async () => {},
  });
  assert.deepEqual([log, names.journal, `${rotated.at(-1)}.gz`].map(readMode), [0o640, 0o644, 0o640]);
});
