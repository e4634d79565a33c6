import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createEventLoopPacer } from './pace.ts';

test('a burst stays in order, and lets other work and other services in', async () => {
  const pace = createEventLoopPacer();
  const done: number[] = [];
  const burst = Array.from({ length: 1000 }, (_, i) => pace('shop').then(() => done.push(i)));
  await Promise.all([nextTurn(), pace('mill')]);
  assert.ok(done.length < 200, `${done.length}`);
  await Promise.all(burst);
  assert.deepEqual(done, [...burst.keys()]);
});
