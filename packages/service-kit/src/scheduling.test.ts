import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shareRun, within } from './scheduling.ts';

test('concurrent callers share one run and its error, and a later caller starts a new run', async () => {
  let runs = 0;
  const run = shareRun(async () => {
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
  assert.equal(await within(Promise.resolve(1), 10_000, createTimeoutError), 1);
  await assert.rejects(within(new Promise(() => {}), 1, createTimeoutError), /late/u);
});
