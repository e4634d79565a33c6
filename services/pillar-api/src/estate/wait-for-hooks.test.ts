import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { waitForHooks } from './wait-for-hooks.ts';

test('reports that hooks may still be running only after waiting the full minute', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const failAfter = (ms: number) =>
    waitForHooks(startCall(1000), 'ask again', async () => {
      nowMs += ms;
      throw new ColonnadeError('unavailable', 'no answer');
    });
  await assert.rejects(failAfter(10), { message: 'no answer' });
  await assert.rejects(failAfter(59_998), { code: 'unavailable', message: /within 60 s.*: ask again/u });
});
