import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import { kmsJwks, startCall } from '@colonnade/contracts';
import { withHedgedRequests } from './hedged-requests.ts';

mock.method(performance, 'now', () => 10_000);
mock.timers.enable({ apis: ['setTimeout'] });

function startRequest() {
  const sent: PromiseWithResolvers<unknown>[] = [];
  const request = () => {
    sent.push(Promise.withResolvers());
    return sent.at(-1)?.promise;
  };
  return {
    sent,
    answer: withHedgedRequests({ request } as Pick<Bus, 'request'>).request(kmsJwks, {}, startCall(2000)),
  };
}

test('a request that is unanswered after half of its budget is sent once more', async () => {
  const { sent, answer } = startRequest();
  mock.timers.tick(999);
  assert.equal(sent.length, 1);
  mock.timers.tick(1000);
  assert.equal(sent.length, 2);
  sent[1]?.resolve('second');
  assert.equal(await answer, 'second');
});

test('a slow first answer still counts, even if the second request was refused', async () => {
  const { sent, answer } = startRequest();
  mock.timers.tick(1000);
  sent[1]?.reject(new Error('overloaded'));
  await nextTurn();
  sent[0]?.resolve('first');
  assert.equal(await answer, 'first');
});

test('a refused request is not repeated', async () => {
  const { sent, answer } = startRequest();
  sent[0]?.reject(new Error('forbidden'));
  await assert.rejects(answer, /forbidden/u);
  await nextTurn();
  mock.timers.tick(2000);
  assert.equal(sent.length, 1);
});
