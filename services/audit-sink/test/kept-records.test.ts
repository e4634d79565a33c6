import assert from 'node:assert/strict';
import { chmod, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { findEvents, readLogCoverage, verifyLog } from '@colonnade/audit-log';
import { formatAuditCursor } from '@colonnade/contracts';
import { DAY_MS } from '@colonnade/contracts/time';
import { tempDir } from '@colonnade/test-support/temp';
import { readKeptVitals } from '../src/file/kept/vitals.ts';
import { withMissingFiles } from '../src/file/missing-files.ts';
import { searchLog } from '../src/search.ts';
import {
  buildRequest,
  change,
  findIds,
  listIds,
  lookup,
  openPrunedLog,
  publish,
  reveal,
  seqToTime,
} from './pruned-log.ts';

async function assertHolds(file: string, ids: string[]): Promise<void> {
  assert.deepEqual(await findIds(file), ids);
  assert.deepEqual(await listIds(file), ids);
  const { fault, kept } = await verifyLog(file, []);
  assert.deepEqual([fault, kept?.unprovenLines ?? 0, kept?.tamperedMs], [undefined, 0, undefined]);
}

const readCoverage = async (file: string, sinceMs?: number) =>
  (await readLogCoverage(file, sinceMs)).coverage;
const series = <T>(count: number, build: (i: number) => T) =>
  Array.from({ length: count }, (_, i) => build(i));

for (const compress of [false, true])
  test(`changes, reveals and the latest lookups outlive a ${compress ? 'compressed' : 'plain'} file`, async () => {
    await using dir = await tempDir('kept');
    await using log = await openPrunedLog(dir.path, { compress });
    await log.rotateThrough([
      publish('p1'),
      [change('c1'), publish('p2'), change('c2')],
      lookup('old', 'a', 'x'),
    ]);
    assert.deepEqual(await readCoverage(log.file), {});
    await log.rotateThrough(
      [lookup('b-x', 'b', 'x'), lookup('older', 'a', 'y'), reveal('r1'), lookup('a-y', 'a', 'y')],
      [buildRequest('refused', 'update', 'pillars', 403), lookup('a-x', 'a', 'x')],
      [publish('p3')],
    );
    await assertHolds(log.file, ['c1', 'c2', 'b-x', 'r1', 'a-y', 'a-x', 'p3']);
    assert.equal((await readdir(log.names.keptDir)).length, 3, 'one file, its journal and the index');
    assert.deepEqual(await readCoverage(log.file), {
      complete_since: seqToTime(9),
      kept_since: seqToTime(0),
    });
    assert.deepEqual(await readCoverage(log.file, Date.parse(seqToTime(10))), {});
  });

test('a change that never finished is kept, but not one that was refused just after a rotation', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  const begin = (id: string) => ({
    ...change(id),
    stage: 'RequestReceived' as const,
    responseStatus: undefined,
  });
  await log.rotateThrough(
    [begin('done'), change('done'), begin('killed'), begin('refused')],
    [buildRequest('refused', 'update', 'pillars', 403)],
    [],
  );
  assert.deepEqual(await findIds(log.file), ['done', 'killed']);
});

test('a search continues where it was after its kept file has been rewritten', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1'), [change('c2'), change('c3')], change('c4')], [change('c5')]);
  const request = { limit: 3, kind: 'change' } as const;
  const { position } = await searchLog(log.file, request, 60_000);
  await log.rotateThrough([]);
  const after = formatAuditCursor({ log: 'first', isLastLog: false, position });
  const { items } = await searchLog(log.file, { ...request, after }, 60_000);
  assert.deepEqual(
    items.map(({ audit_id }) => audit_id),
    ['c2', 'c1'],
  );
});

test('a search that stopped within a message misses nothing after part of that message was kept', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([[publish('p1'), change('c1'), publish('p2')]]);
  const request = { limit: 1 } as const;
  const { position } = await searchLog(log.file, request, 60_000);
  await log.rotateThrough([]);
  const after = formatAuditCursor({ log: 'first', isLastLog: false, position });
  const { items } = await searchLog(log.file, { ...request, limit: 5, after }, 60_000);
  assert.deepEqual(
    items.map(({ audit_id }) => audit_id),
    ['c1'],
  );
});

test('kept records are deleted at the configured age, but not while the date is in doubt', async (t) => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path, { maxAgeDays: 30 });
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  await log.rotateThrough([change('c1')]);
  t.mock.timers.tick(20 * DAY_MS);
  await log.rotateThrough([change('c2')], [publish('p')]);
  t.mock.timers.tick(9 * DAY_MS);
  await log.prune();
  t.mock.timers.tick(2 * DAY_MS);
  await log.prune({ nowMs: undefined });
  await assertHolds(log.file, ['c1', 'c2', 'p']);
  await log.prune();
  await assertHolds(log.file, ['c2', 'p']);
  assert.equal((await readCoverage(log.file)).kept_since, seqToTime(1));
  t.mock.timers.tick(20 * DAY_MS);
  await log.prune();
  await assertHolds(log.file, []);
  assert.deepEqual(await readdir(log.names.keptDir), ['index.json']);
});

test('lookups cannot displace changes, and each kind loses its oldest records at its limit', async () => {
  await using dir = await tempDir('kept');
  const maxBytes = 20_000;
  await using log = await openPrunedLog(dir.path, { maxBytes });
  const readVitals = async () => (await readKeptVitals(log.file, log.keeper)).audit_kept;
  await log.rotateThrough([change('first')], []);
  assert.equal((await readVitals())?.has_overflowed, false);
  await log.rotateThrough(
    series(100, (i) => lookup(`l${i}`, `minion${i}`, 'x')),
    [],
  );
  await assertHolds(log.file, ['first', ...series(8, (i) => `l${92 + i}`)]);
  assert.equal((await readVitals())?.has_overflowed, true);
  await log.rotateThrough(...series(4, (n) => series(10, (i) => change(`c${n}${i}`))), []);
  await assertHolds(
    log.file,
    series(30, (i) => `c${10 + i}`),
  );
  assert.equal((await readCoverage(log.file)).kept_since, seqToTime(111));
  const sizes = (await log.listKept()).flatMap(({ log, journal }) => [stat(log), stat(journal)]);
  assert.ok((await Promise.all(sizes)).reduce((sum, { size }) => sum + size, 0) <= maxBytes);
  const raised = { ...log.keeper, options: { ...log.keeper.options, maxBytes: 2 * maxBytes } };
  assert.equal((await readKeptVitals(log.file, raised)).audit_kept?.has_overflowed, false);
});

test("an operator's limit deletes whole files, and a limit of 0 also deletes what was kept before", async () => {
  await using dir = await tempDir('kept');
  const rotateWith = async (options: object, ...ids: string[]) => {
    await using log = await openPrunedLog(dir.path, options);
    await log.rotateThrough(...ids.map((id) => [change(id)]));
    return log;
  };
  const { file } = await rotateWith({ isEnabled: false }, 'c1', 'c2');
  await assertHolds(file, ['c2']);
  assert.ok(!(await readdir(dir.path)).includes('audit.log.kept'));
  await rotateWith({}, 'c3');
  await rotateWith({ isEnabled: false }, 'c4', 'c5', 'c6');
  await assertHolds(file, ['c2', 'c6']);
  assert.deepEqual(await readCoverage(file), { complete_since: seqToTime(5) });
  await rotateWith({}, 'c7');
  assert.deepEqual(await readCoverage(file), { complete_since: seqToTime(6), kept_since: seqToTime(5) });
  await rotateWith({ isEnabled: false, maxBytes: 0 }, 'c8');
  await assertHolds(file, ['c8']);
});

test('a rotated file that another program took is not claimed to be kept', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('c1')], [change('c2')]);
  await rm((await log.names.listRotated())[0]?.log ?? '');
  await log.rotateThrough([change('c3')], [change('c4')]);
  await assertHolds(log.file, ['c1', 'c3', 'c4']);
  assert.equal((await readCoverage(log.file)).kept_since, seqToTime(2));
});

test('whoever may read the log may read the kept records', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await chmod(dir.path, 0o750);
  for (const file of [log.file, log.names.journal]) await chmod(file, 0o640);
  await log.rotateThrough([change('c1')], []);
  const [{ log: kept = '', journal = '' } = {}] = await log.listKept();
  const files = [log.names.keptDir, log.names.keptIndex, kept, journal];
  const modes = await Promise.all(files.map(async (file) => (await stat(file)).mode & 0o777));
  assert.deepEqual(modes, [0o750, 0o640, 0o640, 0o640]);
});

test('a search that loses a file to retention says to run it again', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('kept')], [change('rotated')]);
  const search = findEvents(log.file, {});
  assert.equal((await search.next()).value?.event.auditID, 'kept');
  await log.rotateThrough([]);
  await assert.rejects(Array.fromAsync(search), { code: 'not_found', message: /run the command again/u });
  assert.deepEqual(await findIds(log.file), ['kept', 'rotated']);
});

test('the vitals report an edited index after the next rotation, and an unreadable one at once', async () => {
  await using dir = await tempDir('kept');
  await using log = await openPrunedLog(dir.path);
  await log.rotateThrough([change('kept')], []);
  await writeFile(log.names.keptIndex, '{}');
  await log.rotateThrough([]);
  assert.ok((await readKeptVitals(log.file, log.keeper)).audit_kept?.tampered_ms);
  await rm(log.names.keptIndex);
  await mkdir(log.names.keptIndex);
  assert.deepEqual((await withMissingFiles(log.file, {})).unreadable, [{ path: log.file, cause: 'EISDIR' }]);
});

for (const readBefore of [1, 2]) {
  test(`a search finds each record once if the log rotates after result ${readBefore}`, async () => {
    await using dir = await tempDir('kept');
    await using log = await openPrunedLog(dir.path);
    await log.addFile(change('rotated'));
    await log.append(change('first'), change('second'));
    const ids: string[] = [];
    for await (const { event } of findEvents(log.file, {})) {
      if (ids.push(event.auditID) === readBefore) await log.addFile();
    }
    assert.deepEqual(ids, ['rotated', 'first', 'second']);
  });
}
