import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { waitFor } from '../../../../test/support/wait-for.ts';
import { recordingWatch } from '../../test/support.ts';
import { createBacklog } from './backlog.ts';
import type { Batch } from './batcher.ts';

const event = (n: number) => Buffer.from(`{"n":${n}}`);

function countOf(told: ReturnType<typeof recordingWatch>['told']): number {
  return told
    .filter(({ what }) => what === 'dropped')
    .reduce((sum, { fields }) => sum + (fields as { count: number }).count, 0);
}

test('retries records with the same message ID until they are stored', async () => {
  const tries: { msgId: string; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId }: Batch, options = { isRetry: false }) => {
    tries.push({ msgId, ...options });
    if (tries.length < 3) throw new Error('not stored');
  };
  const { watch, told } = recordingWatch();
  const backlog = createBacklog({ auditor: { publishBatch }, watch });
  backlog.add(event(1));
  await waitFor('the third try', () => tries.length === 3);
  assert.deepEqual(
    tries.map(({ isRetry }) => isRetry),
    [false, true, true],
  );
  assert.equal(new Set(tries.map(({ msgId }) => msgId)).size, 1);
  await backlog[Symbol.asyncDispose]();
  assert.equal(countOf(told), 0);
});

test('resends a previously sent message unchanged, once for all its records', async () => {
  const sent: { msgId: string; count: number; isRetry: boolean }[] = [];
  const publishBatch = async ({ msgId, count }: Batch, options = { isRetry: false }) => {
    sent.push({ msgId, count, ...options });
  };
  const { watch } = recordingWatch();
  const backlog = createBacklog({ auditor: { publishBatch }, watch });
  const shared: Batch = { msgId: 'a', payload: Buffer.from('both'), count: 2 };
  backlog.add(event(1), shared);
  backlog.add(event(2), { msgId: 'b', payload: event(2), count: 1 });
  backlog.add(event(3), shared);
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
  for (let n = 0; n < 8; n += 1) backlog.add(event(n));
  assert.equal(countOf(told), 3);
  await backlog[Symbol.asyncDispose]();
  backlog.add(event(9));
  await waitFor('all to be counted', () => countOf(told) === 9);
});

test('shutdown finishes as soon as the last record is stored, and no sooner', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const acknowledge: (() => void)[] = [];
  const publishBatch = () => new Promise<void>((resolve) => acknowledge.push(resolve));
  const backlog = createBacklog({ auditor: { publishBatch }, watch: recordingWatch().watch });
  for (const n of [1, 2]) backlog.add(event(n), { msgId: `${n}`, payload: event(n), count: 1 });
  const onStopped = t.mock.fn();
  void backlog[Symbol.asyncDispose]().then(onStopped);
  acknowledge[0]?.();
  await nextTurn();
  assert.equal(onStopped.mock.callCount(), 0);
  acknowledge[1]?.();
  await nextTurn();
  assert.equal(onStopped.mock.callCount(), 1);
});
