import assert from 'node:assert/strict';
import { appendFile, link, mkdtemp, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  findNewestEvents,
  isRoutineEvent,
  listReadableLogSegments,
  type ParsedEvent,
  type StretchCache,
} from '@colonnade/audit-log';
import { auditSearch, startCall } from '@colonnade/contracts';
import { prepareSink, publishMany } from '@colonnade/test-support/audit/sink';
import { getCaseCount } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createStretchCache, type SearchRequest, searchLog } from '../src/search.ts';
import {
  EVENT_KINDS,
  type EventKind,
  openSearchableLog,
  type SearchableLog,
  seqToTimestamp,
} from './searchable-log.ts';

const GENEROUS_BUDGET_MS = 600_000;
const NOTABLE: SearchRequest = { kind: 'notable', limit: 50 };

const buildReads = (count: number): EventKind[] => Array<EventKind>(count).fill('read');

async function readPages(
  log: SearchableLog,
  request: SearchRequest,
  cache?: StretchCache,
  budgetMs = GENEROUS_BUDGET_MS,
) {
  const pages = [await searchLog(log.file, request, budgetMs, cache)];
  for (let after = pages[0]?.next; after !== undefined; after = pages.at(-1)?.next) {
    const page = await searchLog(log.file, { ...request, after }, budgetMs, cache);
    assert.ok(
      pages.every(({ next }) => next !== page.next),
      `the pages go in a circle: ${page.next}`,
    );
    pages.push(page);
  }
  // With `since`, the number of events scanned depends on block boundaries, so compare only the items and the cursor.
  return request.since === undefined ? pages : pages.map(({ items, next }) => ({ items, next }));
}

/** Runs the search with each cache and with small and large pages, and compares the results with a full scan. */
async function assertMatchesFullScan(log: SearchableLog, request: SearchRequest, caches: StretchCache[]) {
  const fullScan = await readPages(log, request);
  for (const cache of caches) {
    assert.deepEqual(await readPages(log, request, cache), fullScan);
    assert.deepEqual(
      (await readPages(log, request, cache, 0)).flatMap(({ items }) => items),
      fullScan.flatMap(({ items }) => items),
    );
  }
}

/** Counts the events parsed by a search that ignores routine events. */
async function countParsed(log: SearchableLog, cache: StretchCache, sinceMs?: number): Promise<number> {
  let parsed = 0;
  const count = (event: ParsedEvent) => {
    parsed += 1;
    return isRoutineEvent(event);
  };
  const skip = { cache, isRoutine: count };
  await findNewestEvents(log.file, { pick: () => 1, limit: 50, budgetMs: GENEROUS_BUDGET_MS, sinceMs, skip });
  return parsed;
}

async function compress(log: SearchableLog): Promise<void> {
  for (const { log: file } of await log.names.listRotated()) {
    if (file === undefined) continue;
    await writeFile(`${file}.gz`, gzipSync(await readFile(file), { level: 1 }));
    await rm(file);
  }
}

async function pickPlainFile(log: SearchableLog, share: number): Promise<string> {
  const files = (await listReadableLogSegments(log.file)).filter((part) => !part.log.endsWith('.gz'));
  return files[Math.floor(share * files.length)]?.log ?? log.file;
}

/** Ways to tamper with the files. `share`, from 0 to 1, selects the file and the position in it. */
const MISHAPS = {
  rotated: (log) => log.rotate(),
  async compressed(log) {
    await log.rotate();
    await compress(log);
  },
  async truncated(log, share) {
    const file = await pickPlainFile(log, share);
    await truncate(file, Math.floor((await stat(file)).size * share));
  },
  async replaced(log, share) {
    const file = await pickPlainFile(log, share);
    await writeFile(`${file}.new`, (await readFile(file, 'utf8')).replace(/(?<=[05]","stage":")R/gu, 'r'));
    // Keep the original, because a copy that reused its inode would look like an edit in place. A search doesn't notice
    // such an edit in the records that it skips.
    await link(file, path.join(await mkdtemp(path.join(log.names.dir, 'replaced-')), 'original'));
    await rename(`${file}.new`, file);
    await log.reopen();
  },
  async removed(log, share) {
    await rm(await pickPlainFile(log, share));
    await log.reopen();
  },
  async setBack(log, share) {
    const journal = await readFile(log.names.journal, 'latin1');
    await truncate(log.names.journal, journal.indexOf('\n', Math.floor(journal.length * share)) + 1);
    await log.reopen();
  },
  async halfWritten(log) {
    await appendFile(log.file, '{"kind":"Ev');
    await appendFile(log.names.journal, 'e 1');
  },
  nothing: async () => {},
} satisfies Record<string, (log: SearchableLog, share: number) => Promise<void>>;

const anyShare = fc.nat(99).map((percent) => percent / 100);
const anyBatch = fc
  .tuple(
    fc.array(fc.constantFrom(...(Object.keys(EVENT_KINDS) as EventKind[])), { maxLength: 3 }),
    fc.constantFrom(0, 1, 20, 45, 45, 70, 150),
  )
  .map(([kinds, count]) => [...kinds, ...buildReads(count)]);
const anyRound = fc.record({
  batches: fc.array(anyBatch, { minLength: 1, maxLength: 4 }),
  mishap: fc.constantFrom(...(Object.keys(MISHAPS) as (keyof typeof MISHAPS)[])),
  share: anyShare,
  filter: fc.constantFrom<Partial<SearchRequest>>(
    ...(['notable', 'change', 'reveal', 'refused', 'failed'] as const).map((kind) => ({ kind })),
    { kind: 'read', limit: 400 },
    { resource: 'pillars/reveal' },
    { kind: 'notable', omit_routine: true },
  ),
  limit: fc.constantFrom(1, 3, 50),
  since: fc.option(anyShare, { freq: 2 }),
});

test('a search that skips finds what the plain scan finds, whatever happens to the files', async () => {
  const property = fc.property(fc.array(anyRound, { minLength: 2, maxLength: 4 }), async (rounds) => {
    await using log = await openSearchableLog();
    const replicaCache = createStretchCache();
    for (const { batches, mishap, share, filter, limit, since } of rounds) {
      for (const batch of batches) await log.write(batch);
      await assertMatchesFullScan(log, NOTABLE, [replicaCache]);
      await MISHAPS[mishap](log, share);
      const span = since === null ? {} : { since: seqToTimestamp(Math.floor(log.lastSeq() * since)) };
      await assertMatchesFullScan(log, { limit, ...filter, ...span }, [log.stretchCache, replicaCache]);
    }
  });
  await fc.assert(property, { numRuns: getCaseCount(300) });
});

test('a change is found where the log had only reads before it was rolled back', async () => {
  await using log = await openSearchableLog();
  await log.write(buildReads(100));
  await MISHAPS.setBack(log, 0.5);
  await log.write(['change', ...buildReads(100)]);
  assert.equal((await searchLog(log.file, NOTABLE, GENEROUS_BUDGET_MS, log.stretchCache)).items.length, 1);
});

test('a search skips the reads that the writer has noted, and another replica reads them once', async () => {
  await using log = await openSearchableLog();
  await log.write(['change', ...buildReads(1500), 'noEvent', 'begun', 'refused']);
  for (let batch = 0; batch < 50; batch += 1) await log.write(buildReads(2));
  await log.rotate();
  await log.write([...buildReads(100), 'reveal', ...buildReads(100)]);
  assert.equal(await countParsed(log, log.stretchCache), 3);
  const replicaCache = createStretchCache();
  assert.equal(await countParsed(log, replicaCache), 1804);
  assert.equal(await countParsed(log, replicaCache), 3);
  await assertMatchesFullScan(log, NOTABLE, [log.stretchCache, replicaCache]);
  assert.equal(await countParsed(log, log.stretchCache, Date.parse(seqToTimestamp(log.lastSeq()))), 1);
});

test('searches that cannot match events over HTTP skip them, and the others still find them', async () => {
  await using log = await openSearchableLog();
  await log.write(['reveal', ...Array<EventKind>(100).fill('published')]);
  // Only a search that reads the line notices this.
  await writeFile(log.file, (await readFile(log.file, 'utf8')).replace('events', 'stneve'));
  const search = async (filter: Partial<SearchRequest>) => {
    const page = await searchLog(log.file, { limit: 500, ...filter }, GENEROUS_BUDGET_MS, log.stretchCache);
    return [page.items.length, page.unverified];
  };
  assert.deepEqual(await search({ kind: 'notable', omit_routine: true }), [1, 0]);
  assert.deepEqual(await search({ kind: 'reveal' }), [1, 0]);
  assert.deepEqual(await search({ kind: 'change', resource: 'tokens' }), [0, 0]);
  assert.deepEqual(await search({ kind: 'change' }), [99, 1]);
});

test('a search by name notices an edited reveal among many reads, although the name is gone', async () => {
  await using log = await openSearchableLog();
  await log.write([...buildReads(1000), 'reveal', ...buildReads(1000)]);
  await writeFile(log.file, (await readFile(log.file, 'utf8')).replace('"1001"', '"9999"'));
  const page = await searchLog(
    log.file,
    { audit_id: '1001', limit: 1 },
    GENEROUS_BUDGET_MS,
    log.stretchCache,
  );
  assert.deepEqual([page.items, page.unverified], [[], 1]);
});

test('a change is found in a list of events, after reads and filtered events', async () => {
  await using log = await openSearchableLog();
  await log.write(
    [[...buildReads(50), 'begun', 'noEvent', 'change', ...buildReads(50)], 'begun', ...buildReads(50)],
    ({ stage }) => (stage === 'RequestReceived' ? 'None' : 'Metadata'),
  );
  assert.equal((await searchLog(log.file, NOTABLE, GENEROUS_BUDGET_MS, log.stretchCache)).items.length, 1);
  assert.equal(await countParsed(log, log.stretchCache), 1);
});

test('a compressed log of reads is read once', async () => {
  await using log = await openSearchableLog();
  await log.write(buildReads(100));
  await MISHAPS.compressed(log);
  assert.equal(await countParsed(log, log.stretchCache), 100);
  assert.equal(await countParsed(log, log.stretchCache), 0);
});

test('a notable line that was changed between skipped reads is counted', async () => {
  await using log = await openSearchableLog();
  await log.write([...buildReads(50), 'change', ...buildReads(50)]);
  await writeFile(log.file, (await readFile(log.file, 'utf8')).replace('update', 'getget'));
  assert.equal((await searchLog(log.file, NOTABLE, GENEROUS_BUDGET_MS, log.stretchCache)).unverified, 1);
});

test('the first search of a running audit-sink does not verify the reads that it wrote', async () => {
  await using sink = await prepareSink();
  await sink.start();
  await publishMany(sink.publisher, 'read', 50);
  const search = (request: SearchRequest) => sink.publisher.request(auditSearch, request, startCall(10_000));
  const allReads = { kind: 'read', limit: 100 } as const;
  await waitFor('the reads', async () => (await search(allReads)).items.length === 50);
  // The writer updates the cache only after syncing a batch, so write another batch to be sure that the first is
  // cached.
  await publishMany(sink.publisher, 'later', 1);
  await waitFor('the later read', async () => (await search(allReads)).items.length === 51);
  await writeFile(sink.logPath, (await readFile(sink.logPath, 'utf8')).replace('alice', 'carol'));
  assert.equal((await search(NOTABLE)).unverified, 0);
  assert.equal((await search(allReads)).unverified, 1);
});
