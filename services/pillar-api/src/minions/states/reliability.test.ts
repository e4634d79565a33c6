import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, hooksGenerationProgress, hooksRequestGeneration } from '@colonnade/contracts';
import { openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { recordMinionEvidence } from './record.ts';
import { createStateReliabilityMonitor } from './reliability.ts';

test('states are trusted only while generations run and report, and a lost report is asked for once', async () => {
  await using dir = await tempDir('evidence');
  await using store = await openSqliteStore({ path: `${dir.path}/estate.sqlite` });
  const runner = { nowMs: 0, asked: 0, isDown: false, isDue: false, status: 'finished' };
  const request = async (endpoint: unknown) => {
    if (runner.isDown) throw new ColonnadeError('unavailable', 'hook-runner does not answer');
    if (endpoint === hooksRequestGeneration) runner.asked += 1;
    if (endpoint === hooksGenerationProgress) return { running: null, is_due: runner.isDue, last: 'g1' };
    return { generations: [{ id: 'g1', status: runner.status, failed_count: 0 }] };
  };
  const bus = { request } as unknown as Bus;
  const evidence = createStateReliabilityMonitor({
    store,
    bus,
    nowMs: () => runner.nowMs,
  });
  const refreshWith = async (change: Partial<typeof runner>) => {
    Object.assign(runner, change);
    await evidence.refresh(new AbortController().signal);
    return evidence.gap()?.kind;
  };

  assert.deepEqual(
    [await refreshWith({}), await refreshWith({ nowMs: 5000 }), runner.asked],
    ['unreported', 'unreported', 1],
  );
  await recordMinionEvidence(store, { generation: { id: 'g1', verdicts: [], end: {} } });
  assert.equal(await refreshWith({ isDue: true }), undefined);
  assert.equal(await refreshWith({ nowMs: 200_000 }), 'overdue');
  assert.equal(await refreshWith({ isDue: false }), undefined);
  assert.equal(await refreshWith({ status: 'failed' }), 'failed');
  assert.equal(await refreshWith({ isDown: true }), 'absent');
});
