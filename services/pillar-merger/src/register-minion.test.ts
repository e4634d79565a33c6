import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { registerMinion } from './handle-merge.ts';

const minion = { token: 't', master: 'm1', minionId: 'web-1' };
const register = (error: Error) => registerMinion(minion, () => Promise.reject(error), startCall(60_000));

test('a master is told why pillar-api did not register its minion', async () => {
  await assert.rejects(register(new ColonnadeError('rate_limited', 'too many new minions')), {
    code: 'unavailable',
    message: 'the minion could not be registered: too many new minions',
  });
});

test('a master is not told the text of an unexpected error', async () => {
  await assert.rejects(register(new Error('hunter2')), ({ message }: Error) => !message.includes('hunter2'));
});
