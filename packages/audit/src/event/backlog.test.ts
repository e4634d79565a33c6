import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createRecordingTelemetry } from '@colonnade/test-support/audit/app';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createAuditBacklog } from './backlog.ts';
import type { AuditBatch } from './batcher.ts';

const buildEvent = (n: number) => Buffer.from(`{"n":${n}}`);

function countDropped(calls: ReturnType<typeof createRecordingTelemetry>['calls']): number {
  return calls
    .filter(({ method }) => method === 'dropped')
    .reduce((sum, { fields }) => sum + (fields as { count: number }).count, 0);
}

test('retries records with the same message ID until they are stored', async () => {
  const attempts: { msgId: string; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId }: AuditBatch, options = { isRetry: false }) => {
    attempts.push({ msgId, ...options });
    if (attempts.length < 3) throw new Error('not stored');
  };
  const { telemetry, calls } = createRecordingTelemetry();
  const backlog = createAuditBacklog({ auditor: { publishBatch }, telemetry });
  backlog.add(buildEvent(1));
  await waitFor('the third try', () => attempts.length === 3);
  assert.deepEqual(
    attempts.map(({ isRetry }) => isRetry),
    [false, true, true],
  );
  assert.equal(new Set(attempts.map(({ msgId }) => msgId)).size, 1);
  await backlog[Symbol.asyncDispose]();
  assert.equal(countDropped(calls), 0);
});

test('resends a previously sent message unchanged, once for all its records', async () => {
  const sent: { msgId: string; count: number; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId, count }: AuditBatch, options = { isRetry: false }) => {
    sent.push({ msgId, count, ...options });
  };
  const { telemetry } = createRecordingTelemetry();
  const backlog = createAuditBacklog({ auditor: { publishBatch }, telemetry });
  const shared: AuditBatch = { msgId: 'a', payload: Buffer.from('both'), count: 2 };
  backlog.add(buildEvent(1), shared);
  backlog.add(buildEvent(2), { msgId: 'b', payload: buildEvent(2), count: 1 });
  backlog.add(buildEvent(3), shared);
  await backlog[Symbol.asyncDispose]();
  assert.deepEqual(sent, [
    { msgId: 'a', count: 2, isRetry: true },
    { msgId: 'b', count: 1, isRetry: true },
  ]);
});

test('drops and counts records that do not fit or are still waiting at shutdown', async () => {
  const publishBatch = async () => {
    throw new Error('not stored');
  };
  const { telemetry, calls } = createRecordingTelemetry();
  const backlog = createAuditBacklog({ auditor: { publishBatch }, telemetry, maxRecords: 5, flushMs: 50 });
  for (let n = 0; n < 8; n += 1) backlog.add(buildEvent(n));
  assert.equal(countDropped(calls), 3);
  await backlog[Symbol.asyncDispose]();
  backlog.add(buildEvent(9));
  await waitFor('all to be counted', () => countDropped(calls) === 9);
});

test('shutdown finishes as soon as the last record is stored, and no sooner', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const acknowledge: (() => void)[] = [];
  const publishBatch = () => new Promise<void>((resolve) => acknowledge.push(resolve));
  const backlog = createAuditBacklog({
    auditor: { publishBatch },
    telemetry: createRecordingTelemetry().telemetry,
  });
  for (const n of [1, 2]) backlog.add(buildEvent(n), { msgId: `${n}`, payload: buildEvent(n), count: 1 });
  const onStopped = t.mock.fn();
  void backlog[Symbol.asyncDispose]().then(onStopped);
  acknowledge[0]?.();
  await nextTurn();
  assert.equal(onStopped.mock.callCount(), 0);
  acknowledge[1]?.();
  await nextTurn();
  assert.equal(onStopped.mock.callCount(), 1);
});
