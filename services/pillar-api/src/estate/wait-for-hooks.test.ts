import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { waitForHooks } from './wait-for-hooks.ts';

test('only a request that waited its whole minute says that the hooks still run', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const failAfter = (ms: number) =>
    waitForHooks(startCall(1000), 'ask again', async () => {
      nowMs += ms;
      throw new ColonnadeError('unavailable', 'no answer');
    });
  await assert.rejects(failAfter(10), { message: 'no answer' });
  await assert.rejects(failAfter(59_998), { code: 'unavailable', message: /after 60 s.*: ask again/u });
});
