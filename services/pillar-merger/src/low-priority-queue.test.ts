import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { startCall } from '@colonnade/contracts';
import { createLowPriorityQueue } from './low-priority-queue.ts';

const blockFor = (ms: number) => {
  for (const deadlineMs = performance.now() + ms; performance.now() < deadlineMs;);
};

test('tasks run one at a time and in order, and a failure does not block the next', async () => {
  const enqueue = createLowPriorityQueue();
  const steps: string[] = [];
  const createTask = (name: string) => async () => {
    steps.push(`${name} begins`);
    await nextTurn();
    if (name === 'b') throw new Error(name);
    steps.push(`${name} ends`);
    return name;
  };
  const results = await Promise.allSettled(
    ['a', 'b', 'c'].map((name) => enqueue(startCall(5000), createTask(name))),
  );
  assert.deepEqual(
    results.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
  );
  assert.deepEqual(steps, ['a begins', 'a ends', 'b begins', 'c begins', 'c ends']);
});

test('other work runs between two long tasks, and a task that waited too long is skipped', async () => {
  const enqueue = createLowPriorityQueue();
  let timerTicks = 0;
  let runCount = 0;
  const longTask = async () => {
    runCount += 1;
    blockFor(60);
    return timerTicks;
  };
  const late = enqueue(startCall(5000), longTask);
  const expired = enqueue(startCall(30), longTask);
  const second = enqueue(startCall(5000), longTask);
  const timer = setInterval(() => {
    timerTicks += 1;
  }, 1);
  assert.equal(await late, 0);
  await assert.rejects(expired, { code: 'unavailable' });
  assert.ok((await second) > 0);
  clearInterval(timer);
  assert.equal(runCount, 2);
});
