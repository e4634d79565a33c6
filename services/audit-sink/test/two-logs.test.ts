import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatAuditCursor } from '@colonnade/contracts';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { type SearchRequest, searchLog } from '../src/search.ts';
import { type EventKind, openSearchableLog, type SearchableLog } from './searchable-log.ts';

const GENEROUS_BUDGET_MS = 600_000;

function readPage(log: SearchableLog, request: SearchRequest, budgetMs = GENEROUS_BUDGET_MS) {
  return searchLog(log.file, request, budgetMs, log.stretchCache);
}

function toCursor({ next, position }: { next?: string | undefined; position?: string | undefined }): string {
  return formatAuditCursor({ place: next, position, log: 'first', isLastLog: false });
}

const anyEventKind = fc.constantFrom<EventKind>('read', 'change', 'refused', 'begun', 'noEvent');
const anyBatch = fc.record({
  messages: fc.array(fc.oneof(anyEventKind, fc.array(anyEventKind, { minLength: 1, maxLength: 5 })), {
    maxLength: 6,
  }),
  reads: fc.constantFrom(0, 0, 50),
  rotates: fc.tuple(fc.boolean(), fc.boolean()),
});
const anyRequest = fc.constantFrom<SearchRequest>(
  { kind: 'notable', limit: 1 },
  { kind: 'change', limit: 2 },
  { limit: 23 },
);

test('a search that switches logs on every page finds each record once, however the logs were rotated', async () => {
  const anyBatches = fc.array(anyBatch, { minLength: 1, maxLength: 4 });
  const property = fc.property(anyBatches, anyRequest, async (batches, request) => {
    await using first = await openSearchableLog();
    await using copy = await openSearchableLog();
    for (const { messages, reads, rotates } of batches) {
      for (const [i, log] of [first, copy].entries()) {
        await log.write([...messages, ...Array<EventKind>(reads).fill('read')]);
        if (rotates[i]) await log.rotate();
      }
    }
    const { items: expected } = await readPage(first, { ...request, limit: 500 });
    let page = await readPage(first, request);
    const actual = [...page.items];
    for (let pageIndex = 1; page.next !== undefined && actual.length <= expected.length; pageIndex += 1) {
      page = await readPage(pageIndex % 2 === 1 ? copy : first, { ...request, after: toCursor(page) });
      actual.push(...page.items);
    }
    assert.deepEqual(actual, expected);
  });
  await fc.assert(property, { numRuns: getCaseCount(300) });
});

test('a log that has not reached the position refuses to continue, instead of skipping records', async () => {
  await using first = await openSearchableLog();
  await using copy = await openSearchableLog();
  await first.write(['change', 'change', 'change']);
  const request = { limit: 9, after: toCursor(await readPage(first, { limit: 1 })) };
  await assert.rejects(readPage(copy, request, 0), { code: 'unavailable' });
  await copy.write(['change']);
  await assert.rejects(readPage(copy, request, 0), { code: 'unavailable' });
  const [page] = await Promise.all([readPage(copy, request), copy.write(['change', 'change'])]);
  assert.deepEqual(
    page.items.map(({ audit_id: id }) => id),
    ['2', '1'],
  );
});

test('a cursor with a malformed position is refused', async () => {
  await using log = await openSearchableLog();
  for (const after of ['~1.x.0~first', '~1.1.0~third', '~'])
    await assert.rejects(readPage(log, { limit: 1, after }), { code: 'unprocessable' });
});
