import assert from 'node:assert/strict';
import { beforeEach, mock, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { createByteBudget } from '../byte-budget.ts';
import type { Claim } from './claims.ts';
import { handleMessage, type MessageDeps, type Request } from './handle-message.ts';
import { createPlaces } from './places.ts';

mock.method(performance, 'now', () => 10_000);
mock.timers.enable({ apis: ['setTimeout'] });

let done: string[];
beforeEach(() => {
  done = [];
});

const requestOf = (minionId: string): Request => ({
  replyTo: minionId,
  correlationId: undefined,
  master: 'm1',
  asked: { minionId, pillarenv: 'base' },
  token: 'token',
  startedMs: performance.now(),
});

function depsOf(more: Partial<MessageDeps> = {}, claims: Claim[] = []): MessageDeps {
  return {
    budget: createByteBudget(1),
    async answer({ minionId }) {
      done.push(`merge ${minionId}`);
      return { clock: 1, pillar: {} };
    },
    recordRefusal: async ({ code }) => void done.push(`record ${code}`),
    claims: {
      claim: async () => claims.shift() ?? 'mine',
      async publish(replyTo, text) {
        done.push(`publish ${replyTo} ${JSON.parse(JSON.parse(text).data).error?.split(':')[0] ?? 'ok'}`);
        return 'heard';
      },
    },
    places: createPlaces(1),
    claimed: new Set(),
    lookEveryMs: 200,
    onTakenOver: () => void done.push('taken over'),
    ...more,
  };
}

async function afterMs<T>(ms: number, running: Promise<T>): Promise<T> {
  await nextTurn();
  mock.timers.tick(ms);
  return await running;
}

test('requests get a slot in the order in which they arrived', async () => {
  const deps = depsOf();
  await Promise.all(['a', 'b', 'c'].map((id) => handleMessage(requestOf(id), deps)));
  assert.deepEqual(done, ['merge a', 'publish a ok', 'merge b', 'publish b ok', 'merge c', 'publish c ok']);
  assert.equal(deps.claimed.size, 0);
});

test('a request that gets no slot is audited and then refused in time', async () => {
  const outcome = await afterMs(2000, handleMessage(requestOf('a'), depsOf({ places: createPlaces(0) })));
  assert.equal(outcome.code, 'overloaded');
  assert.deepEqual(done, ['record overloaded', 'publish a overloaded']);
});

test('a merger neither merges nor audits a request that another merger answers', async () => {
  const outcome = await afterMs(200, handleMessage(requestOf('a'), depsOf({}, ['held', 'answered'])));
  assert.deepEqual([outcome, done], [{ code: 'other_merger' }, []]);
});

test('an expired claim is taken over', async () => {
  await afterMs(200, handleMessage(requestOf('a'), depsOf({}, ['held', 'mine'])));
  assert.deepEqual(done, ['taken over', 'merge a', 'publish a ok']);
});

test('a Redis failure loses the request but frees its slot', async () => {
  const deps = depsOf();
  const claim = () => Promise.reject(new ColonnadeError('redis_unavailable', 'Redis: gone'));
  const lost = await handleMessage(requestOf('a'), { ...deps, claims: { ...deps.claims, claim } });
  assert.deepEqual([lost.code, (await handleMessage(requestOf('b'), deps)).code], ['lost', 'ok']);
});
