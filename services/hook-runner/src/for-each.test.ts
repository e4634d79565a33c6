import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createLimitedForEach, forEachConcurrently } from './for-each.ts';

test('limits concurrency across all calls, and runs every item', async () => {
  const forEach = createLimitedForEach(3);
  let running = 0;
  let maxRunning = 0;
  const done: number[] = [];
  const work = async (item: number) => {
    running += 1;
    maxRunning = Math.max(maxRunning, running);
    await nextTurn();
    running -= 1;
    done.push(item);
  };
  await Promise.all([forEach([1, 2, 3, 4], work), forEach([5, 6, 7, 8, 9], work)]);
  assert.equal(maxRunning, 3);
  assert.deepEqual(done, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

test('after a failure, a call starts no more items and waits for running ones, while other calls continue', async () => {
  const forEach = createLimitedForEach(2);
  const done: string[] = [];
  const failing = forEach(['a', 'b', 'c'], async (name) => {
    if (name === 'a') throw new Error('a fails');
    await nextTurn();
    done.push(name);
  });
  const other = forEach(['x', 'y'], async (name) => void done.push(name));
  await assert.rejects(failing, /a fails/u);
  assert.ok(done.includes('b') && !done.includes('c'));
  await other;
  assert.ok(done.includes('x') && done.includes('y'));
  await forEachConcurrently([], 2, async () => assert.fail());
});
