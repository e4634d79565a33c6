import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { startCall } from '@colonnade/contracts';
import { createLowPriorityQueue } from './low-priority-queue.ts';

const busyFor = (ms: number) => {
  for (const until = performance.now() + ms; performance.now() < until; );
};

test('tasks run one at a time and in order, and a failure does not block the next', async () => {
  const pass = createLowPriorityQueue();
  const seen: string[] = [];
  const piece = (name: string) => async () => {
    seen.push(`${name} begins`);
    await nextTurn();
    if (name === 'b') throw new Error(name);
    seen.push(`${name} ends`);
    return name;
  };
  const ends = await Promise.allSettled(['a', 'b', 'c'].map((name) => pass(startCall(5000), piece(name))));
  assert.deepEqual(
    ends.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  );
  assert.deepEqual(seen, ['a begins', 'a ends', 'b begins', 'c begins', 'c ends']);
});

test('other work runs between two long tasks, and a task that waited too long is skipped', async () => {
  const pass = createLowPriorityQueue();
  let others = 0;
  let worked = 0;
  const long = async () => {
    worked += 1;
    busyFor(60);
    return others;
  };
  const late = pass(startCall(5000), long);
  const gone = pass(startCall(30), long);
  const second = pass(startCall(5000), long);
  const timer = setInterval(() => {
    others += 1;
  }, 1);
  assert.equal(await late, 0);
  await assert.rejects(gone, { code: 'unavailable' });
  assert.ok((await second) > 0);
  clearInterval(timer);
  assert.equal(worked, 2);
});
