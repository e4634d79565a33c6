import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { waitFor } from '../../../../test/support/wait-for.ts';
import { recordingWatch } from '../../test/support.ts';
import { createBacklog } from './backlog.ts';
import type { Batch } from './batcher.ts';

const buildEvent = (n: number) => Buffer.from(`{"n":${n}}`);

function countDropped(calls: ReturnType<typeof recordingWatch>['told']): number {
  return calls
    .filter(({ what }) => what === 'dropped')
    .reduce((sum, { fields }) => sum + (fields as { count: number }).count, 0);
}

test('retries records with the same message ID until they are stored', async () => {
  const attempts: { msgId: string; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId }: Batch, options = { isRetry: false }) => {
    attempts.push({ msgId, ...options });
    if (attempts.length < 3) throw new Error('not stored');
  };
  const { watch, told } = recordingWatch();
  const backlog = createBacklog({ auditor: { publishBatch }, watch });
  backlog.add(buildEvent(1));
  await waitFor('the third try', () => attempts.length === 3);
  assert.deepEqual(
    attempts.map(({ isRetry }) => isRetry),
    [false, true, true],
  );
  assert.equal(new Set(attempts.map(({ msgId }) => msgId)).size, 1);
  await backlog[Symbol.asyncDispose]();
  assert.equal(countDropped(told), 0);
});

test('resends a previously sent message unchanged, once for all its records', async () => {
  const sent: { msgId: string; count: number; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId, count }: Batch, options = { isRetry: false }) => {
    sent.push({ msgId, count, ...options });
  };
  const { watch } = recordingWatch();
  const backlog = createBacklog({ auditor: { publishBatch }, watch });
  const shared: Batch = { msgId: 'a', payload: Buffer.from('both'), count: 2 };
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
  const { watch, told } = recordingWatch();
  const backlog = createBacklog({ auditor: { publishBatch }, watch, maxRecords: 5, flushMs: 50 });
  for (let n = 0; n < 8; n += 1) backlog.add(buildEvent(n));
  assert.equal(countDropped(told), 3);
  await backlog[Symbol.asyncDispose]();
  backlog.add(buildEvent(9));
  await waitFor('all to be counted', () => countDropped(told) === 9);
});

test('shutdown finishes as soon as the last record is stored, and no sooner', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const acknowledge: (() => void)[] = [];
  const publishBatch = () => new Promise<void>((resolve) => acknowledge.push(resolve));
  const backlog = createBacklog({ auditor: { publishBatch }, watch: recordingWatch().watch });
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
