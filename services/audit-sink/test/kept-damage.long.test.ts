import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import fs, { appendFile, cp, readdir, readFile, rm, statfs, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { findEvents, formatKeptIndex, readKeptIndex, readLogCoverage, verifyLog } from '@colonnade/audit-log';
import { mountSmallDisk, skipWithoutMount } from '@colonnade/test-support/small-disk';
import { tempDir } from '@colonnade/test-support/temp';
import { createHousekeeping } from '../src/file/housekeeping.ts';
import { listMissingFiles } from '../src/file/missing-files.ts';
import { change, findIds, lookup, openPrunedLog, type PrunedLog, publish, seqToTime } from './pruned-log.ts';

const replaceIn = async (file: string, text: string, replacement: string) =>
  writeFile(file, (await readFile(file, 'utf8')).replace(text, replacement));

/** Copies the folder before each step that the work takes on disk, which gives every state that a kill could leave. */
async function copyBeforeEachStep(
  t: TestContext,
  dir: string,
  work: () => Promise<unknown>,
): Promise<string[]> {
  const copies: string[] = [];
  for (const method of ['open', 'rename', 'rm', 'mkdir'] as const) {
    const original = fs[method] as (...args: unknown[]) => Promise<unknown>;
    t.mock.method(fs, method, (...args: unknown[]) => {
      if (String(args[0]).startsWith(dir) && (method !== 'open' || args[1] === 'wx')) {
        copies.push(`${dir}-${copies.length}`);
        cpSync(dir, copies.at(-1) ?? '', { recursive: true });
      }
      return original(...args);
    });
  }
  syncBuiltinESMExports();
  try {
    await work();
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
  return copies;
}

test('a kill at any step leaves a log that verifies and has each change once, and the next start finishes the work', async (t) => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(path.join(dir.path, 'log'));
  await log.addFile(change('c1'), lookup('old', 'a', 'x'), publish('p'));
  await log.addFile(change('c2'), lookup('new', 'a', 'x'));
  await log.addFile(change('c3'));
  const copies = await copyBeforeEachStep(t, log.names.dir, () => log.prune());
  assert.ok(copies.length >= 16, `${copies.length} steps`);
  for (const copy of copies) {
    const file = path.join(copy, 'audit.log');
    assert.equal((await verifyLog(file, [])).fault, undefined, copy);
    assert.deepEqual(
      (await findIds(file)).filter((id) => id.startsWith('c')),
      ['c1', 'c2', 'c3'],
      copy,
    );
    await using restarted = await openPrunedLog(copy);
    await restarted.prune();
    const { fault, kept } = await verifyLog(file, []);
    assert.deepEqual([fault, kept], [undefined, { lines: 3, unprovenLines: 0, tamperedMs: undefined }], copy);
    assert.deepEqual(await findIds(file), ['c1', 'c2', 'new', 'c3'], copy);
    assert.equal((await readdir(restarted.names.keptDir)).length, 3, copy);
  }
});

type Tampering = (
  log: PrunedLog,
  kept: { log: string; journal: string },
  earlierFolder: string,
) => Promise<void>;

const TAMPERINGS: [name: string, expected: string, tamper: Tampering][] = [
  ['a changed line', 'kept_changed', (_, { log }) => replaceIn(log, 'alice', 'carol')],
  ['an added line', 'kept_changed', (_, { log }) => appendFile(log, '{}\n')],
  ['a changed journal', 'kept_changed', (_, { journal }) => replaceIn(journal, '\ne 1 ', '\ne 7 ')],
  ['a deleted file', 'kept_missing', (_, { log }) => rm(log)],
  ['a deleted index', 'kept_missing', ({ names }) => rm(names.keptIndex)],
  ['a deleted folder', 'kept_missing', ({ names }) => rm(names.keptDir, { recursive: true })],
  ['a damaged index', 'kept_changed', ({ names }) => writeFile(names.keptIndex, '{')],
  [
    'an earlier folder',
    'kept_changed',
    ({ names }, _, earlier) => cp(earlier, names.keptDir, { recursive: true }),
  ],
  [
    'an index without the file',
    'kept_changed',
    async ({ names }) => {
      const index = (await readKeptIndex(names.keptIndex))?.index;
      assert.ok(index);
      await cp(names.keptIndex, path.join(names.keptDir, 'real.json'));
      await writeFile(names.keptIndex, formatKeptIndex({ ...index, files: [] }).text);
    },
  ],
];

for (const [name, expected, tamper] of TAMPERINGS)
  test(`verification detects ${name}, even after a restart and further rotations`, async () => {
    await using dir = await tempDir('kept');
    const logDir = path.join(dir.path, 'log');
    const earlierFolder = path.join(dir.path, 'earlier');
    {
      await using log = await openPrunedLog(logDir);
      await log.rotateThrough([change('c1')], [change('c2')]);
      await cp(log.names.keptDir, earlierFolder, { recursive: true });
      await log.rotateThrough([]);
      const [kept] = await log.listKept();
      assert.ok(kept);
      await tamper(log, kept, earlierFolder);
      assert.equal((await verifyLog(log.file, [])).fault?.what, expected);
      if (name === 'a deleted file') assert.deepEqual(await listMissingFiles(log.file), [kept.log]);
    }
    await using log = await openPrunedLog(logDir);
    await log.rotateThrough([change('c3')], [], [], []);
    const { fault, kept } = await verifyLog(log.file, []);
    assert.ok(fault?.what === expected || kept?.tamperedMs !== undefined, JSON.stringify({ fault, kept }));
    assert.ok((await findIds(log.file)).includes('c3'), 'new changes are still kept');
    if (name.includes('index'))
      assert.ok((await readdir(log.names.keptDir)).some((file) => file.endsWith('.jsonl.unlisted')));
  });

test('records that are copied from a changed file are not vouched for', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1'), change('c2')]);
  await replaceIn((await log.names.listRotated())[0]?.log ?? '', 'alice', 'carol');
  await log.rotateThrough([change('c3')], []);
  assert.deepEqual(await findIds(log.file), ['c2', 'c3']);
  assert.deepEqual((await verifyLog(log.file, [])).kept, {
    lines: 2,
    unprovenLines: 1,
    tamperedMs: undefined,
  });
});

test('a file whose journal is damaged is not claimed to be kept in full', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1'), change('c2'), change('c3')]);
  await replaceIn((await log.names.listRotated())[0]?.journal ?? '', '\ne 2 ', '\n? 2 ');
  await log.rotateThrough([change('c4')], []);
  assert.equal((await verifyLog(log.file, [])).kept?.unprovenLines, 1);
  assert.equal((await readLogCoverage(log.file)).coverage.kept_since, seqToTime(3));
});

test('a rotation just after a restart is not mistaken for tampering', async (t) => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1')], [change('c2')], [change('c3')]);
  log.keeper.forget();
  const original = fs.readdir;
  const listThenRotate = async (folder: string) => {
    const entries = await original(folder);
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await log.addFile(change('c4'));
    return entries;
  };
  t.mock.method(fs, 'readdir', listThenRotate);
  syncBuiltinESMExports();
  await log.keeper.readRecordedDigest();
  await log.prune();
  const { fault, kept } = await verifyLog(log.file, []);
  assert.deepEqual([fault, kept], [undefined, { lines: 3, unprovenLines: 0, tamperedMs: undefined }]);
});

test('the record that vouches for a new index is synced before the index is, even with AUDIT_LOG_FSYNC=never', async (t) => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.addFile(change('c1'));
  await log.addFile(change('c2'));
  const indexAtSync: unknown[] = [];
  t.mock.method(log.writer, 'sync', async () => indexAtSync.push(await readKeptIndex(log.names.keptIndex)));
  const housekeeping = createHousekeeping({
    names: log.names,
    keeper: log.keeper,
    retention: { maxBackups: 1, maxAgeDays: 0, compress: false },
    format: 'json',
    telemetry: { filesRemoved() {} },
    runExclusive: (work: () => unknown) => work(),
    isLocked: () => true,
    wakePruning() {},
  } as unknown as Parameters<typeof createHousekeeping>[0]);
  housekeeping.onOpened(log.writer);
  await housekeeping.prune(new AbortController().signal);
  assert.deepEqual(indexAtSync, [undefined]);
});

test('a search reports a kept file that has lost its journal', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1')], []);
  const [{ name = '', journal = '' } = {}] = await log.listKept();
  await rm(journal);
  const skipped: string[] = [];
  await Array.fromAsync(findEvents(log.file, {}, { onSkipped: ({ file }) => skipped.push(file) }));
  assert.deepEqual(skipped, [name]);
});

test('an edited index cannot hide a newer file from a search', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path, { maxBackups: 2 });
  await log.rotateThrough([change('c1')], [change('c2')], [change('c3')]);
  const stamp = (await log.names.listRotated()).at(-1)?.stamp ?? '';
  const copiedStamp = (await readKeptIndex(log.names.keptIndex))?.index?.source?.stamp ?? '';
  await replaceIn(log.names.keptIndex, `"${copiedStamp}"`, `"${stamp}"`);
  assert.deepEqual(await findIds(log.file), ['c1', 'c2', 'c3']);
});

test('on a full disk, a file stays until its changes are kept', { skip: skipWithoutMount() }, async () => {
  await using disk = await mountSmallDisk(2);
  await using log = await openPrunedLog(path.join(disk.path, 'log'));
  await log.addFile({ ...change('c1'), userAgent: 'x'.repeat(100_000) });
  await log.addFile(change('c2'));
  const filler = path.join(disk.path, 'filler');
  const { bavail, bsize } = await statfs(disk.path);
  await writeFile(filler, Buffer.alloc(bavail * bsize - 50_000));
  await assert.rejects(log.prune(), { code: 'ENOSPC' });
  assert.equal(log.keeper.getFailure(), 'ENOSPC');
  assert.deepEqual(await readdir(log.names.keptDir), []);
  assert.deepEqual(await findIds(log.file), ['c1', 'c2']);
  await rm(filler);
  assert.equal((await log.prune()).length, 1);
  assert.equal(log.keeper.getFailure(), undefined);
  assert.deepEqual(await findIds(log.file), ['c1', 'c2']);
  assert.equal((await verifyLog(log.file, [])).fault, undefined);
});

test('on a nearly full disk, the oldest rotated file makes room for the kept records', async () => {
  await using dir = await tempDir('kept');
  // No disk has room for files of this size.
  await using log = await openPrunedLog(dir.path, { maxBackups: 3, fileBytes: 2 ** 60 });
  await log.rotateThrough([change('c1')], [change('c2')], [change('c3')]);
  assert.equal((await log.names.listRotated()).length, 3);
  await log.rotateThrough([change('c4')], [change('c5')], [change('c6')]);
  assert.equal((await log.names.listRotated()).length, 2);
  assert.deepEqual(await findIds(log.file), ['c1', 'c2', 'c3', 'c4', 'c5', 'c6']);
});
