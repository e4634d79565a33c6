import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { type AuditQueueTelemetry, createAuditRecordQueue } from './audit-record-queue.ts';

function createWatcher(): AuditQueueTelemetry & { pending: number; lost: number; unstorable: string[] } {
  const watcher = {
    pending: 0,
    lost: 0,
    unstorable: [] as string[],
    recordsPending: (count: number) => {
      watcher.pending = count;
    },
    recordsLost: (count: number) => {
      watcher.lost += count;
    },
    recordUnstorable: (error: ColonnadeError) => void watcher.unstorable.push(error.code),
  };
  return watcher;
}

/** A fake stream that stores nothing until its gate is opened. */
function createGatedStream() {
  const gate = Promise.withResolvers<void>();
  const stored: number[] = [];
  const publish = (id: number) => async () => {
    await gate.promise;
    stored.push(id);
  };
  return { publish, stored, open: gate.resolve };
}

test('accepts records without waiting for the stream, up to its limit', async () => {
  const watcher = createWatcher();
  const queue = createAuditRecordQueue(5, watcher);
  const stream = createGatedStream();
  // 32 records are being published, and 5 are waiting.
  for (let id = 0; id < 37; id += 1) await queue.add(stream.publish(id), startCall(1000));
  assert.equal(watcher.pending, 37);
  await assert.rejects(queue.add(stream.publish(99), startCall(30)), { code: 'overloaded' });
  const late = queue.add(stream.publish(37), startCall(5000));
  stream.open();
  await late;
  await queue[Symbol.asyncDispose]();
  assert.deepEqual(
    stream.stored.toSorted((a, b) => a - b),
    Array.from({ length: 38 }, (_, id) => id),
  );
  assert.deepEqual([watcher.pending, watcher.lost], [0, 0]);
});

test("a caller that timed out does not take another caller's slot", async () => {
  const queue = createAuditRecordQueue(1, createWatcher());
  const stream = createGatedStream();
  for (let id = 0; id < 33; id += 1) await queue.add(stream.publish(id), startCall(1000));
  const results = Promise.allSettled(
    [20, 20, 20, 5000].map((ms, i) => queue.add(stream.publish(100 + i), startCall(ms))),
  );
  await assert.rejects(queue.add(stream.publish(200), startCall(60)), { code: 'overloaded' });
  stream.open();
  assert.deepEqual(
    (await results).map((result) => result.status),
    ['rejected', 'rejected', 'rejected', 'fulfilled'],
  );
  await queue[Symbol.asyncDispose]();
  assert.equal(stream.stored.length, 34);
});

test('reports how many records it had to drop', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const watcher = createWatcher();
  const queue = createAuditRecordQueue(100, watcher);
  const stream = createGatedStream();
  for (let id = 0; id < 40; id += 1) await queue.add(stream.publish(id), startCall(100));
  const stopped = queue[Symbol.asyncDispose]();
  t.mock.timers.tick(4000);
  await stopped;
  assert.equal(watcher.lost, 40);
  stream.open();
  await nextTurn();
  assert.equal(stream.stored.length, 32, 'no record is begun after the stop');
});

test('shutdown finishes after the last record, including one that was still waiting for room', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const watcher = createWatcher();
  const queue = createAuditRecordQueue(1, watcher);
  const stream = createGatedStream();
  const added = Array.from({ length: 40 }, (_, id) => queue.add(stream.publish(id), startCall(60_000)));
  const stopped = queue[Symbol.asyncDispose]();
  stream.open();
  await Promise.all([stopped, ...added]);
  assert.deepEqual([stream.stored.length, watcher.pending, watcher.lost], [40, 0, 0]);
});

test('reports a record that can never be stored, without blocking the others', async () => {
  const watcher = createWatcher();
  const queue = createAuditRecordQueue(5, watcher);
  const stream = createGatedStream();
  stream.open();
  await queue.add(async () => Promise.reject(new ColonnadeError('value_invalid', 'x')), startCall(100));
  await queue.add(async () => Promise.reject(new TypeError('not ours')), startCall(100));
  await queue.add(stream.publish(1), startCall(100));
  await queue[Symbol.asyncDispose]();
  assert.deepEqual(watcher.unstorable.toSorted(), ['internal', 'value_invalid']);
  assert.deepEqual(stream.stored, [1]);
  assert.deepEqual([watcher.pending, watcher.lost], [0, 0]);
});
