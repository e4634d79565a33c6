import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { runConcurrently, type WorkloadForecast } from './schedule.ts';

const FILES = Array.from({ length: 10 * availableParallelism() }, (_, i) => `${i}.test.ts`);
const UNIFORM_FORECAST: WorkloadForecast = {
  estimateSeconds: () => 1,
  simulatesHosts: () => false,
  waitsForBuild: () => false,
};

async function recordStartOrder(forecast: Partial<WorkloadForecast>): Promise<string[]> {
  const started: string[] = [];
  const run = async (file: string) => {
    started.push(file);
    await setImmediate();
  };
  await runConcurrently(FILES, run, new AbortController().signal, { ...UNIFORM_FORECAST, ...forecast });
  return started;
}

test('every file runs once, and the run ends only after the last of them', async () => {
  const ended: string[] = [];
  const run = async (file: string) => {
    await setImmediate();
    ended.push(file);
  };
  await runConcurrently(FILES, run, new AbortController().signal, UNIFORM_FORECAST);
  assert.deepEqual(ended, FILES);
});

test('no further file starts after a stop', async () => {
  const stop = new AbortController();
  const started: string[] = [];
  const run = async (file: string) => {
    started.push(file);
    stop.abort();
  };
  await runConcurrently(FILES, run, stop.signal, UNIFORM_FORECAST);
  assert.deepEqual(started, FILES.slice(0, 1));
});

test('the longest files start first', async () => {
  const estimateSeconds = (file: string) => FILES.indexOf(file) / FILES.length;
  assert.deepEqual(await recordStartOrder({ estimateSeconds }), FILES.toReversed());
});

test('a file that would wait for a build starts last', async () => {
  assert.deepEqual(await recordStartOrder({ waitsForBuild: (file) => file === FILES[0] }), [
    ...FILES.slice(1),
    FILES[0],
  ]);
});

test('once each core has a heavy file, a light one starts next', async () => {
  const cores = Math.max(2, availableParallelism());
  const started = await recordStartOrder({ estimateSeconds: (file) => (file === FILES.at(-1) ? 1 : 600) });
  assert.equal(started[cores], FILES.at(-1));
});

test('simulated hosts take the place of two heavy files, and wait for every build', async () => {
  const cores = Math.max(2, availableParallelism());
  const estimateSeconds = (file: string) => (file === FILES.at(-1) ? 1 : 600);
  const simulatesHosts = (file: string) => file === FILES[0];
  assert.equal((await recordStartOrder({ estimateSeconds, simulatesHosts }))[cores - 1], FILES.at(-1));
  const started = await recordStartOrder({ simulatesHosts, waitsForBuild: (file) => file === FILES[1] });
  assert.deepEqual(started.slice(-2), FILES.slice(0, 2));
});
