import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { runConcurrently } from './schedule.ts';

const FILES = Array.from({ length: 10 * availableParallelism() }, (_, i) => `${i}.test.ts`);

test('every file runs once, and the run ends only after the last of them', async () => {
  const ended: string[] = [];
  const run = async (file: string) => {
    await setImmediate();
    ended.push(file);
  };
  await runConcurrently(FILES, run, new AbortController().signal);
  assert.deepEqual(ended, FILES);
});

test('no further file starts after a stop', async () => {
  const stop = new AbortController();
  const started: string[] = [];
  const run = async (file: string) => {
    started.push(file);
    stop.abort();
  };
  await runConcurrently(FILES, run, stop.signal);
  assert.deepEqual(started, FILES.slice(0, 1));
});
