import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { createMatcher, findEvents, type Query, type Skipped } from '@colonnade/audit-log';
import { generatedCases } from '../../../test/support/generated-cases.ts';
import { fc } from '../../../test/support/property.ts';
import { openSearchedLog, type SearchedLog, type Sort, timeOf } from './search-log.ts';

const reads = (count: number) => Array<Sort>(count).fill('read');

async function find(log: SearchedLog, query: Query) {
  const skipped: Skipped[] = [];
  const found = await Array.fromAsync(findEvents(log.file, query, { onSkipped: (one) => skipped.push(one) }));
  return { found, skipped };
}

async function edit(file: string, change: (text: string) => string): Promise<void> {
  await writeFile(file, change(await readFile(file, 'utf8')));
}

const anySort = fc.constantFrom<Sort>(
  'read',
  'imported',
  'fromFastClock',
  'withOffset',
  'oddTime',
  'noEvent',
);
const anyBatch = fc.record({
  before: fc.constantFrom(0, 1, 60),
  messages: fc.array(fc.oneof(anySort, fc.array(anySort, { minLength: 1, maxLength: 3 })), { maxLength: 3 }),
  after: fc.constantFrom(0, 60),
  rotates: fc.boolean(),
});
const anyDamage = fc.constantFrom<(text: string) => string>(
  (text) => text,
  (text) => `${'an added line '.repeat(99)}\n${text}`,
  (text) => text.split('\n').slice(3).join('\n'),
  (text) => text.replace('Metadata', 'metadata'),
);

test('a search with a start time finds exactly what a full scan finds, whatever the order of the times', async () => {
  const property = fc.asyncProperty(
    fc.array(anyBatch, { minLength: 1, maxLength: 4 }),
    fc.array(fc.integer({ min: 0, max: 450 }), { minLength: 4, maxLength: 4 }),
    fc.boolean(),
    anyDamage,
    async (batches, starts, compresses, damage) => {
      await using log = await openSearchedLog();
      for (const { before, messages, after, rotates } of batches) {
        await log.write([...reads(before), ...messages, ...reads(after)]);
        if (rotates) await log.rotate();
      }
      await edit(log.file, damage);
      for (const { log: file } of compresses ? await log.names.list() : []) {
        if (file === undefined) continue;
        await writeFile(`${file}.gz`, gzipSync(await readFile(file)));
        await rm(file);
      }
      const all = await find(log, {});
      for (const since of starts.map(timeOf)) {
        const { found, skipped } = await find(log, { since });
        const matches = createMatcher({ since });
        assert.deepEqual(
          found,
          all.found.filter(({ event }) => matches(event)),
        );
        if (all.skipped.length === 0) assert.deepEqual(skipped, []);
      }
    },
  );
  await fc.assert(property, { numRuns: generatedCases(400) });
});

test('it does not verify older lines, but reports a recent line that was backdated', async () => {
  await using log = await openSearchedLog();
  await log.write(reads(200));
  const since = timeOf(190);
  await edit(log.file, (text) => text.replace(timeOf(187), timeOf(1)));
  const { found, skipped } = await find(log, { since });
  assert.deepEqual([found.length, skipped], [11, []]);
  await edit(log.file, (text) => text.replace(since, timeOf(1)));
  assert.deepEqual((await find(log, { since })).skipped, [{ file: 'audit.log', lines: 1 }]);
});
