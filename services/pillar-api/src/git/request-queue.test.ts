import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createRequestQueue } from './request-queue.ts';

test("one caller's slow uploads take only one turn, and cannot fill the queue", async () => {
  const enqueue = createRequestQueue();
  const slow = Promise.withResolvers<void>();
  const started: string[] = [];
  const run = (caller: string, work: Promise<void> | undefined = undefined) =>
    enqueue(caller, async () => {
      started.push(caller);
      await work;
    });
  const uploads = Promise.allSettled(Array.from({ length: 60 }, () => run('viewer', slow.promise)));
  await setImmediate();
  assert.deepEqual(started, ['viewer']);
  await run('ci');
  slow.resolve();
  const refused = (await uploads).filter((result) => result.status === 'rejected');
  assert.deepEqual([started.length, refused.length], [52, 9]);
  assert.equal(refused[0]?.reason.code, 'overloaded');
});
