import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { coalesceCalls, withTimeout, yieldIfBusy } from './scheduling.ts';

test('concurrent callers share one run and its error, and a later caller starts a new run', async () => {
  let runs = 0;
  const run = coalesceCalls(async () => {
    runs += 1;
    if (runs === 1) throw new Error('first');
    return runs;
  });
  const results = await Promise.allSettled([run(), run()]);
  assert.deepEqual(
    results.map(({ status }) => status),
    ['rejected', 'rejected'],
  );
  assert.deepEqual(await Promise.all([run(), run()]), [2, 2]);
});

test('within rejects when the time limit passes', async () => {
  const createTimeoutError = () => new Error('late');
  assert.equal(await withTimeout(Promise.resolve(1), 10_000, createTimeoutError), 1);
  await assert.rejects(withTimeout(new Promise(() => {}), 1, createTimeoutError), /late/u);
});

test('a long loop yields after each slice, and a short one that runs in between never does', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const countYields = async (steps: number, stepMs = 1) => {
    let yields = 0;
    await nextTurn();
    for (let step = 0; step < steps; step += 1) {
      const turn = yieldIfBusy();
      if (turn !== undefined) yields += 1;
      await turn;
      nowMs += stepMs;
    }
    return yields;
  };
  assert.deepEqual(await Promise.all([countYields(20), countYields(3)]), [4, 0]);
  assert.equal(await countYields(10, 30), 9, 'two long steps never share a turn');
});
