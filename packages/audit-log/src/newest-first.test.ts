import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { tempDir } from '@colonnade/test-support/temp';
import { getLogFileNames } from './files.ts';
import { CHAIN_START, computeNextChainHead, formatHeader, formatRecord, JOURNAL_FORMAT } from './journal.ts';
import { findNewestEvents } from './newest-first.ts';
import type { ParsedEvent } from './parse-message.ts';

const pick = ({ auditID }: ParsedEvent) => Number(auditID);

/** Writes the events with these numbers, and returns the head of the chain. */
async function writeLog(file: string, from: number, to: number, start = CHAIN_START): Promise<string> {
  let head = start;
  let log = '';
  let journal = formatHeader({
    format: JOURNAL_FORMAT,
    stream: '',
    seq: from,
    stored_at_ns: '0',
    head,
    inode: '',
    previous: '',
  });
  for (let seq = from; seq < to; seq += 1) {
    const line = `{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata","stage":"Panic","auditID":"${seq}"}`;
    const record = { kind: 'e', seq, storedAtNs: 1n } as const;
    head = computeNextChainHead(head, record, Buffer.from(line));
    log += `${line}\n`;
    journal += formatRecord({ ...record, head, end: log.length });
  }
  await writeFile(file, log);
  await writeFile(`${file}.chain`, journal);
  return head;
}

test('pagination returns each event once across blocks, short time budgets, rotation and compression', async () => {
  await using dir = await tempDir('newest');
  const log = path.join(dir.path, 'audit.log');
  const { getRotatedPath } = getLogFileNames(log);
  const head = await writeLog(
    log,
    4000,
    6000,
    await writeLog(getRotatedPath('2026-01-01T00-00-00.000'), 0, 4000),
  );
  let page = await findNewestEvents(log, { pick, limit: 7, budgetMs: 0 });
  const foundIds = [...page.items];
  const rotated = getRotatedPath('2026-01-02T00-00-00.000');
  await writeFile(`${rotated}.gz`, gzipSync(await readFile(log)));
  await rename(`${log}.chain`, `${rotated}.chain`);
  await rm(log);
  await writeLog(log, 6000, 6010, head);
  while (page.next !== undefined) {
    page = await findNewestEvents(log, { pick, limit: 1900, budgetMs: 0, after: page.next });
    foundIds.push(...page.items);
  }
  assert.deepEqual(
    foundIds,
    Array.from({ length: 6000 }, (_, i) => 5999 - i),
  );
});

test('an empty file has its own cursors, even though it starts with the same hash as the next file', async () => {
  await using dir = await tempDir('newest');
  const log = path.join(dir.path, 'audit.log');
  const { getRotatedPath } = getLogFileNames(log);
  const head = await writeLog(getRotatedPath('2026-01-01T00-00-00.000'), 1, 3);
  await writeLog(getRotatedPath('2026-01-02T00-00-00.000'), 2, 2, head);
  await writeLog(log, 3, 5, head);
  const pages: number[][] = [];
  let after: string | undefined;
  do {
    const page = await findNewestEvents(log, { pick, limit: 9, budgetMs: 0, after });
    pages.push(page.items);
    after = page.next;
  } while (after !== undefined && pages.length < 9);
  assert.deepEqual(pages, [[4, 3], [], [2, 1], []]);
});

test('a rotation in the middle of a page loses no event', async () => {
  await using dir = await tempDir('newest');
  const log = path.join(dir.path, 'audit.log');
  const successor = path.join(dir.path, 'successor');
  const rotated = getLogFileNames(log).getRotatedPath('2026-01-01T00-00-00.000');
  await writeLog(successor, 2000, 2000, await writeLog(log, 0, 2000));
  let isRotated = false;
  const rotateAndPick = (event: ParsedEvent) => {
    for (const suffix of isRotated ? [] : ['.chain', '']) {
      renameSync(log + suffix, rotated + suffix);
      renameSync(successor + suffix, log + suffix);
    }
    isRotated = true;
    return pick(event);
  };
  const { items } = await findNewestEvents(log, { pick: rotateAndPick, limit: 9000, budgetMs: 60_000 });
  assert.equal(items.length, 2000);
});

test('a modified line is skipped and counted', async () => {
  await using dir = await tempDir('newest');
  const log = path.join(dir.path, 'audit.log');
  await writeLog(log, 1, 4);
  await writeFile(log, (await readFile(log, 'utf8')).replace('"2"', '"9"'));
  assert.deepEqual(await findNewestEvents(log, { pick, limit: 9, budgetMs: 60_000 }), {
    items: [3, 1],
    unverified: 1,
    oldest: '',
  });
});
