import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLaneScheduler } from './lanes.ts';

test('failed work keeps its place in its lane, while other lanes use its slot', async () => {
  const lanes = createLaneScheduler(
    { getConcurrency: () => 1, onFailure: () => 1 },
    new AbortController().signal,
  );
  const started: string[] = [];
  const run = (name: string) => lanes.run(name.charAt(0), async () => assert.ok(started.push(name) > 1));
  await Promise.all(['a1', 'a2', 'b1'].map(run));
  assert.deepEqual(started, ['a1', 'b1', 'a1', 'a2']);
});

test('stopping lets running work finish, and starts no more', async () => {
  const stop = new AbortController();
  const lanes = createLaneScheduler({ getConcurrency: () => 1, onFailure: () => 1 }, stop.signal);
  const runs = ['a', 'a', 'b'].map((lane) => lanes.run(lane, async () => {}));
  stop.abort();
  assert.deepEqual(await Promise.all(runs), [true, false, false]);
});

test('groups take turns, and each runs its oldest work first', async () => {
  const lanes = createLaneScheduler(
    { getConcurrency: () => 1, onFailure: () => 1 },
    new AbortController().signal,
  );
  const started: string[] = [];
  const run = (name: string) => lanes.run(name, async () => void started.push(name), name.charAt(0));
  await Promise.all(['a1', 'a2', 'a3', 'a4', 'b1', 'b2'].map(run));
  assert.deepEqual(started, ['a1', 'b1', 'a2', 'b2', 'a3', 'a4']);
});
