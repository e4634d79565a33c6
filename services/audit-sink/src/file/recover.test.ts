import assert from 'node:assert/strict';
import {
  appendFile,
  cp,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, test } from 'node:test';
import { CHAIN_START, getLogFileNames, verifyLog } from '@colonnade/audit-log';
import { buildChunk, type LogEntry } from './chunk.ts';
import { recoverLog } from './recover.ts';
import { createLogWriter } from './writer.ts';

const folders: string[] = [];
after(async () => {
  for (const dir of folders) await rm(dir, { recursive: true, force: true });
});

const FRESH = { stream: 'made', seq: 0, storedAtNs: 0n };
const buildEntry = (seq: number): LogEntry => ({
  kind: 'e',
  seq,
  storedAtNs: BigInt(seq),
  lines: [Buffer.from(`line ${seq}`)],
});

/** Creates a log with five lines, as a killed writer would leave it. */
async function prepare() {
  const dir = await mkdtemp(path.join(tmpdir(), 'colonnade-recover-'));
  folders.push(dir);
  const log = path.join(dir, 'audit.log');
  const names = getLogFileNames(log);
  /** Opens the log, appends lines, and abandons it without cleanup. */
  const open = async (...seqs: number[]) => {
    const { files, recoveryState } = await recoverLog(log, names, FRESH);
    const writer = createLogWriter(files, {
      path: log,
      names,
      maxBytes: 1_000_000,
      sync: true,
      onRotated: () => {},
      onReplaced: () => {},
      buildLossEntries: async () => [],
    });
    const point = writer.getPoint();
    await writer.append(seqs.map(buildEntry));
    await writer.close();
    return { found: recoveryState, point };
  };
  await open(1, 2, 3, 4, 5);
  return { dir, log, journal: names.journal, open };
}

async function assertLogIntact(log: string, lines: number): Promise<void> {
  const { fault, lines: actualLines } = await verifyLog(log, []);
  assert.equal(fault, undefined);
  assert.equal(actualLines, lines);
}

const STAMP = '2026-01-31T12-00-00.000';

test('truncates complete and partial lines that have no journal record', async () => {
  const { log, open } = await prepare();
  await appendFile(log, 'line 6\nline 7\nlin');
  await open();
  assert.equal(await readFile(log, 'utf8'), [1, 2, 3, 4, 5].map((seq) => `line ${seq}\n`).join(''));
  await appendFile(log, 'line 6\nline 7\nlin');
  const { found, point } = await open(6);
  assert.deepEqual([found, point.seq], ['intact', 5]);
  assert.equal(await readFile(log, 'utf8'), [1, 2, 3, 4, 5, 6].map((seq) => `line ${seq}\n`).join(''));
  await assertLogIntact(log, 6);
});

for (const torn of [
  'e 6',
  'e 6 6 42 abc\n',
  'e 6 6 42 abc',
  '\0'.repeat(200_000),
  `${'x'.repeat(100_000)}\n`,
]) {
  test(`ignores a partly written record: ${JSON.stringify(torn.slice(0, 12))}, ${torn.length} bytes`, async () => {
    const { log, journal, open } = await prepare();
    await appendFile(log, 'line 6\n');
    await appendFile(journal, torn);
    assert.equal((await open(6)).point.seq, 5);
    await assertLogIntact(log, 6);
  });
}

test('keeps all the lines of a message or none', async () => {
  const { log, journal, open } = await prepare();
  const { files } = await recoverLog(log, getLogFileNames(log), FRESH);
  const chunk = buildChunk(
    [{ kind: 'e', seq: 6, storedAtNs: 6n, lines: ['6a', '6b', '6c'].map((text) => Buffer.from(text)) }],
    files,
  );
  await files.log.close();
  await files.journal.close();
  await appendFile(log, chunk.data);
  const records = chunk.records.toString().split('\n');
  await appendFile(journal, `${records[0]}\n${records[1]}\n`);
  assert.equal((await open()).point.seq, 5);
  assert.ok(!(await readFile(log, 'utf8')).includes('6a'));
  await appendFile(log, chunk.data);
  await appendFile(journal, chunk.records);
  assert.equal((await open(7)).point.seq, 6);
  await assertLogIntact(log, 9);
});

test('drops the line of a truncated record', async () => {
  const { log, journal, open } = await prepare();
  await truncate(journal, (await readFile(journal)).length - 10);
  assert.equal((await open(5, 6)).point.seq, 4);
  await assertLogIntact(log, 6);
});

test('cleanly finishes a rotation that was killed between its two renames', async () => {
  const { dir, log, journal, open } = await prepare();
  await rename(journal, path.join(dir, `audit-${STAMP}.log.chain`));
  await appendFile(log, 'torn');
  const { found, point } = await open(6);
  assert.deepEqual([found, point.seq], ['intact', 5]);
  const names = (await readdir(dir)).sort();
  assert.deepEqual(names, [`audit-${STAMP}.log`, `audit-${STAMP}.log.chain`, 'audit.log', 'audit.log.chain']);
  await assertLogIntact(log, 6);
});

test('recovers from a kill after both renames, with or without the next file', async () => {
  for (const next of [false, true]) {
    const { dir, log, journal, open } = await prepare();
    await rename(journal, path.join(dir, `audit-${STAMP}.log.chain`));
    await rename(log, path.join(dir, `audit-${STAMP}.log`));
    if (next) await writeFile(log, '');
    await writeFile(`${journal}.new`, '{"half of a header');
    assert.equal((await open(6)).point.seq, 5);
    await assertLogIntact(log, 6);
  }
});

test('continues the chain after a log is moved, deleted or replaced, and verification reports the loss', async () => {
  for (const replacement of [undefined, '', 'foreign line\n', 'foreign line without its end']) {
    const { dir, log, open } = await prepare();
    await rename(log, path.join(dir, 'elsewhere'));
    if (replacement !== undefined) await writeFile(log, replacement);
    const { found, point } = await open(6);
    assert.deepEqual([found, point.seq], ['moved', 5]);
    // No journal covers the foreign file, so it has been renamed.
    assert.equal(await readFile(log, 'utf8'), 'line 6\n');
    const foreign = (await readdir(dir)).filter((name) => name.startsWith('audit.log.foreign-'));
    const texts = await Promise.all(foreign.map((name) => readFile(path.join(dir, name), 'utf8')));
    assert.deepEqual(texts, replacement ? [replacement] : []);
    const { fault, withoutLog } = await verifyLog(log, []);
    assert.equal(fault?.what, 'file_missing');
    assert.equal(withoutLog.length, 1);
  }
});

test('resumes a log restored from a backup, but not one with a different line of the same length', async () => {
  const { dir, log, open } = await prepare();
  await rename(log, path.join(dir, 'elsewhere'));
  await cp(path.join(dir, 'elsewhere'), log);
  const { found, point } = await open(6);
  assert.deepEqual([found, point.seq], ['intact', 5]);
  await assertLogIntact(log, 6);
  const text = await readFile(log, 'utf8');
  await rm(log);
  await writeFile(log, text.replace('line 2', 'line X'));
  assert.equal((await open(7)).found, 'moved');
});

test('keeps the lines of a copy made during a write, and reports those that are missing', async () => {
  for (const bytes of [21, 24]) {
    const { dir, log, open } = await prepare();
    // Keep the original, so that the copy cannot reuse its inode.
    await rename(log, path.join(dir, 'original'));
    await writeFile(log, (await readFile(path.join(dir, 'original'))).subarray(0, bytes));
    const { found, point } = await open(6);
    assert.deepEqual([found, point.seq], ['shrunk', 5]);
    const names = await readdir(dir);
    assert.ok(!names.some((name) => name.includes('foreign')), names.join(' '));
    const rotatedName = names.find((name) => /^audit-.*\.log$/u.test(name)) ?? '';
    assert.match(await readFile(path.join(dir, rotatedName), 'utf8'), /^line 1\nline 2\nline 3\n/u);
    const { fault } = await verifyLog(log, []);
    assert.deepEqual([fault?.what, fault?.line, fault?.file], ['line_missing', 4, rotatedName]);
  }
});

test('recognizes a backup made between the two renames of a rotation by its lines', async () => {
  const { dir, log, journal, open } = await prepare();
  await rename(journal, path.join(dir, `audit-${STAMP}.log.chain`));
  await rename(log, path.join(dir, 'original'));
  await cp(path.join(dir, 'original'), log);
  assert.deepEqual([(await open(6)).found, (await readdir(dir)).length], ['intact', 5]);
  await assertLogIntact(log, 6);
});

test('reports a log that is shorter than its journal as shrunk, and continues', async () => {
  const { dir, log, open } = await prepare();
  await truncate(log, 14);
  const { found, point } = await open(6);
  assert.deepEqual([found, point.seq], ['shrunk', 5]);
  assert.equal(await readFile(log, 'utf8'), 'line 6\n');
  const [rotated = ''] = (await readdir(dir)).filter((name) => /^audit-.*\.log$/u.test(name));
  assert.equal(await readFile(path.join(dir, rotated), 'utf8'), 'line 1\nline 2\n');
  const { fault } = await verifyLog(log, []);
  assert.deepEqual([fault?.what, fault?.line, fault?.file], ['line_missing', 3, rotated]);
});

test('starts over if there is no journal, and renames the existing log', async () => {
  const { log, journal, open } = await prepare();
  await rm(journal);
  const { found, point } = await open(1);
  assert.deepEqual([found, point.seq, point.head], ['fresh', 0, CHAIN_START]);
  assert.equal(await readFile(log, 'utf8'), 'line 1\n');
});

test('names a file that is not a journal in the error, and leaves it untouched', async () => {
  const { journal, open } = await prepare();
  const oldFormatJournal = (await readFile(journal, 'utf8')).replace('chain/2', 'chain/1');
  for (const text of ['something else\n', oldFormatJournal]) {
    await writeFile(journal, text);
    await assert.rejects(open(6), { code: 'misconfigured', message: /audit\.log\.chain.*chain\/2/u });
    assert.equal(await readFile(journal, 'utf8'), text);
  }
});
