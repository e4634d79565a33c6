import assert from 'node:assert/strict';
import { chmod, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { type AuditLogQuery, createEventMatcher, findEvents, type SkippedLines } from '@colonnade/audit-log';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { cacheLatestTimesPerFile } from '../src/file/prune.ts';
import { searchLog } from '../src/search.ts';
import { type EventKind, openSearchableLog, type SearchableLog, seqToTimestamp } from './searchable-log.ts';

const buildReads = (count: number) => Array<EventKind>(count).fill('read');

async function find(log: SearchableLog, query: AuditLogQuery) {
  const skipped: SkippedLines[] = [];
  const found = await Array.fromAsync(
    findEvents(log.file, query, { onSkipped: (entry) => skipped.push(entry) }),
  );
  return { found, skipped };
}

async function edit(file: string, change: (text: string) => string): Promise<void> {
  await writeFile(file, change(await readFile(file, 'utf8')));
}

function cacheTimes(log: SearchableLog): Promise<void> {
  return cacheLatestTimesPerFile(log.names, new AbortController().signal);
}

const anyEventKind = fc.constantFrom<EventKind>(
  'read',
  'imported',
  'fromFastClock',
  'withOffset',
  'oddTime',
  'noEvent',
);
const anyBatch = fc.record({
  before: fc.constantFrom(0, 1, 60),
  messages: fc.array(fc.oneof(anyEventKind, fc.array(anyEventKind, { minLength: 1, maxLength: 3 })), {
    maxLength: 3,
  }),
  after: fc.constantFrom(0, 60),
  rotates: fc.boolean(),
  caches: fc.boolean(),
});
const anyDamage = fc.constantFrom<(text: string) => string>(
  (text) => text,
  (text) => `${'an added line '.repeat(99)}\n${text}`,
  (text) => text.split('\n').slice(3).join('\n'),
  (text) => text.replace('Metadata', 'metadata'),
);

test('a search with a start time finds exactly what a full scan finds, whatever the order of the times', async () => {
  const property = fc.property(
    fc.array(anyBatch, { minLength: 1, maxLength: 4 }),
    fc.array(fc.integer({ min: 0, max: 450 }), { minLength: 4, maxLength: 4 }),
    fc.boolean(),
    anyDamage,
    async (batches, starts, compresses, damage) => {
      await using log = await openSearchableLog();
      for (const { before, messages, after, rotates, caches } of batches) {
        await log.write([...buildReads(before), ...messages, ...buildReads(after)]);
        if (rotates) await log.rotate();
        if (caches) await cacheTimes(log);
      }
      await edit(log.file, damage);
      for (const { log: file } of compresses ? await log.names.listRotated() : []) {
        if (file === undefined) continue;
        await writeFile(`${file}.gz`, gzipSync(await readFile(file)));
        await rm(file);
      }
      if (batches.at(-1)?.caches) await cacheTimes(log);
      const unfiltered = await find(log, {});
      for (const since of starts.map(seqToTimestamp)) {
        const { found, skipped } = await find(log, { since });
        const matches = createEventMatcher({ since });
        assert.deepEqual(
          found,
          unfiltered.found.filter(({ event }) => matches(event)),
        );
        if (unfiltered.skipped.length === 0) assert.deepEqual(skipped, []);
      }
    },
  );
  await fc.assert(property, { numRuns: getCaseCount(400) });
});

test('it does not verify older lines, but reports a recent line that was backdated', async () => {
  await using log = await openSearchableLog();
  await log.write(buildReads(200));
  const since = seqToTimestamp(190);
  await edit(log.file, (text) => text.replace(seqToTimestamp(187), seqToTimestamp(1)));
  const { found, skipped } = await find(log, { since });
  assert.deepEqual([found.length, skipped], [11, []]);
  await edit(log.file, (text) => text.replace(since, seqToTimestamp(1)));
  assert.deepEqual((await find(log, { since })).skipped, [{ file: 'audit.log', lines: 1 }]);
});

/** Returns a log whose first 100 records are in a rotated file that the cache knows. */
async function openRotated(first: EventKind = 'read') {
  const log = await openSearchableLog();
  await log.write([first, ...buildReads(99)]);
  await log.rotate();
  await log.write(buildReads(100));
  const rotated = (await log.names.listRotated())[0]?.log ?? '';
  // A whole second, so that a test can restore it exactly.
  await utimes(rotated, 1, 1);
  await chmod(log.names.journal, 0o640);
  await cacheTimes(log);
  return { ...log, rotated };
}

test('it does not read an older rotated file, unless that file was edited or the cache is damaged', async () => {
  await using log = await openRotated();
  const findSkipped = async () => (await find(log, { since: seqToTimestamp(190) })).skipped.length;
  assert.equal((await stat(log.names.times)).mode & 0o777, 0o640);
  await edit(log.rotated, (text) => text.replace(seqToTimestamp(5), seqToTimestamp(195)));
  assert.equal(await findSkipped(), 1);
  await utimes(log.rotated, 1, 1);
  assert.equal(await findSkipped(), 0);
  await edit(log.names.times, (text) => text.slice(0, 20));
  assert.equal(await findSkipped(), 1);
});

test('it finds a record from a fast clock in a file that was rotated long before', async () => {
  for (const kind of ['fromFastClock', 'withOffset', 'oddTime'] as const) {
    await using log = await openRotated(kind);
    assert.equal((await find(log, { since: seqToTimestamp(170) })).found[0]?.event.auditID, '1');
  }
});

test('a cache with wrong times cannot hide the records that were stored since', async () => {
  await using log = await openRotated();
  await edit(log.names.times, (text) => text.replace(/:[\d.]+\}/u, ':1.0}'));
  assert.match(await readFile(log.names.times, 'utf8'), /:1\.0\}/u);
  assert.equal((await find(log, { since: seqToTimestamp(100) })).found[0]?.event.auditID, '100');
});

test('a search from the newest record finds what was stored before and during a wrong date', async () => {
  await using log = await openSearchableLog();
  const wrongDate = '2020-01-01T00:00:00Z';
  const since = seqToTimestamp(190);
  const timeCache = new Map();
  const assertComplete = async (count: number) => {
    const expected = (await find(log, { since })).found.map(({ event }) => event.auditID).reverse();
    assert.equal(expected.length, count);
    for (const budgetMs of [0, 60_000]) {
      const ids: string[] = [];
      let after: string | undefined;
      do {
        const page = await searchLog(
          log.file,
          { since, limit: 5, after },
          budgetMs,
          undefined,
          undefined,
          timeCache,
        );
        ids.push(...page.items.map(({ audit_id }) => audit_id));
        after = page.next;
      } while (after !== undefined);
      assert.deepEqual(ids, expected);
    }
  };
  await log.write(buildReads(100));
  await assertComplete(0);
  await log.write(buildReads(100));
  await log.write(['imported', 'change', 'imported'], undefined, wrongDate);
  await assertComplete(12);
  for (const count of [13, 14]) {
    await log.rotate();
    await log.write(['imported'], undefined, wrongDate);
    await log.rotate();
    await log.write(['change']);
    await assertComplete(count);
    await cacheTimes(log);
  }
});

test('a damaged file fails a search from the newest record only if it belongs to the period', async () => {
  await using log = await openRotated();
  await writeFile(`${log.rotated}.gz`, gzipSync(await readFile(log.rotated)).subarray(0, 100));
  await rm(log.rotated);
  await cacheTimes(log);
  await log.write(buildReads(800));
  const search = (seq: number) => searchLog(log.file, { since: seqToTimestamp(seq), limit: 2000 }, 60_000);
  assert.equal((await search(991)).items.length, 10);
  await assert.rejects(search(50), /cannot be read completely/u);
});
