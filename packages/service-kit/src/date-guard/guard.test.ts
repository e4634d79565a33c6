import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '@colonnade/test-support/temp';
import { createFolderDateStore, startDateGuard } from './index.ts';

const HOUR_MS = 3_600_000;

async function openHost(t: TestContext) {
  const dir = await tempDir('date-guard');
  t.after(() => dir[Symbol.asyncDispose]());
  const startMs = Date.now();
  const hours = { elapsed: 0, skew: 0 };
  t.mock.method(Date, 'now', () => startMs + (hours.elapsed + hours.skew) * HOUR_MS);
  t.mock.method(performance, 'now', () => hours.elapsed * HOUR_MS);
  const fallbackFile = path.join(dir.path, 'log');
  const start = () => startDateGuard(createFolderDateStore(dir.path, fallbackFile), { warn() {} });
  return { startMs, hours, witness: fallbackFile, start };
}

test('trusts time that passes and small steps, but a jump only after a day', async (t) => {
  const { hours, start } = await openHost(t);
  await using guard = await start();
  Object.assign(hours, { elapsed: 9000, skew: 0.5 });
  assert.equal(guard.trustedNowMs(), Date.now());
  hours.skew = 2;
  assert.equal(guard.trustedNowMs(), undefined);
  hours.elapsed += 23;
  assert.equal(guard.trustedNowMs(), undefined);
  hours.elapsed += 1;
  assert.equal(guard.trustedNowMs(), Date.now());
});

test('tells a correction from a jump back, across restarts', async (t) => {
  const { startMs, hours, start } = await openHost(t);
  const startAt = async (skewHours: number) => {
    hours.skew = skewHours;
    await using guard = await start();
    return [guard.trustedNowMs(), guard.isSetBack(), (guard.earliestNowMs() - startMs) / HOUR_MS];
  };
  assert.deepEqual(await startAt(0), [startMs, false, 0]);
  assert.deepEqual(await startAt(9000), [undefined, false, 0]);
  assert.deepEqual(await startAt(0), [undefined, false, 0]);
  assert.deepEqual(await startAt(-50), [undefined, true, -50]);
});

test('a night switched off neither begins a wait nor shortens one', async (t) => {
  const { hours, start } = await openHost(t);
  const waits = [];
  for (const downtimeHours of [0, 16, 720, 16, 16]) {
    hours.elapsed += downtimeHours;
    await using guard = await start();
    waits.push((guard.vitals().date_jump?.wait_ms ?? 0) / HOUR_MS);
  }
  assert.deepEqual(waits, [0, 0, 24, 24, 24]);
});

test("dates an earlier release's folder by one of its files", async (t) => {
  const { hours, witness, start } = await openHost(t);
  await writeFile(witness, '');
  hours.skew = 9000;
  await using guard = await start();
  assert.equal(guard.trustedNowMs(), undefined);
});

test('creates a new folder, but not one that was moved away and may be moved back', async () => {
  await using root = await tempDir('date-guard');
  const dir = path.join(root.path, 'state');
  const store = createFolderDateStore(dir);
  await store.write('1');
  await rename(dir, `${dir}.moved`);
  await assert.rejects(store.write('2'), { code: 'ENOENT' });
});
