import assert from 'node:assert/strict';
import { beforeEach, mock, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ColonnadeError } from '@colonnade/contracts';
import { createByteBudget } from '../byte-budget.ts';
import type { RequestClaimState } from './claims.ts';
import { handleMessage, type MessageDeps, type SaltBoxRequest } from './handle-message.ts';
import { createSemaphore } from './semaphore.ts';

mock.method(performance, 'now', () => 10_000);
mock.timers.enable({ apis: ['setTimeout'] });

let steps: string[];
beforeEach(() => {
  steps = [];
});

const buildRequest = (minionId: string): SaltBoxRequest => ({
  replyTo: minionId,
  correlationId: undefined,
  master: 'm1',
  asked: { minionId, pillarenv: 'base' },
  token: 'token',
  startedMs: performance.now(),
});

function createDeps(overrides: Partial<MessageDeps> = {}, claims: RequestClaimState[] = []): MessageDeps {
  return {
    budget: createByteBudget(1),
    async merge({ minionId }) {
      steps.push(`merge ${minionId}`);
      return { clock: 1, pillar: {} };
    },
    recordRefusal: async ({ code }) => void steps.push(`record ${code}`),
    claims: {
      claim: async () => claims.shift() ?? 'mine',
      async publish(replyTo, text) {
        steps.push(`publish ${replyTo} ${JSON.parse(JSON.parse(text).data).error?.split(':')[0] ?? 'ok'}`);
        return 'heard';
      },
    },
    slots: createSemaphore(1),
    claimed: new Set(),
    pollIntervalMs: 200,
    onTakenOver: () => void steps.push('taken over'),
    ...overrides,
  };
}

async function advanceAndWait<T>(ms: number, promise: Promise<T>): Promise<T> {
  await nextTurn();
  mock.timers.tick(ms);
  return await promise;
}

test('requests get a slot in the order in which they arrived', async () => {
  const deps = createDeps();
  await Promise.all(['a', 'b', 'c'].map((id) => handleMessage(buildRequest(id), deps)));
  assert.deepEqual(steps, ['merge a', 'publish a ok', 'merge b', 'publish b ok', 'merge c', 'publish c ok']);
  assert.equal(deps.claimed.size, 0);
});

test('a request that gets no slot is audited and then refused in time', async () => {
  const outcome = await advanceAndWait(
    2000,
    handleMessage(buildRequest('a'), createDeps({ slots: createSemaphore(0) })),
  );
  assert.equal(outcome.code, 'overloaded');
  assert.deepEqual(steps, ['record overloaded', 'publish a overloaded']);
});

test('a merger neither merges nor audits a request that another merger answers', async () => {
  const outcome = await advanceAndWait(
    200,
    handleMessage(buildRequest('a'), createDeps({}, ['held', 'answered'])),
  );
  assert.deepEqual([outcome, steps], [{ code: 'other_merger' }, []]);
});

test('an expired claim is taken over', async () => {
  await advanceAndWait(200, handleMessage(buildRequest('a'), createDeps({}, ['held', 'mine'])));
  assert.deepEqual(steps, ['taken over', 'merge a', 'publish a ok']);
});

test('a Redis failure loses the request but frees its slot', async () => {
  const deps = createDeps();
  const claim = () => Promise.reject(new ColonnadeError('redis_unavailable', 'Redis: gone'));
  const lost = await handleMessage(buildRequest('a'), { ...deps, claims: { ...deps.claims, claim } });
  assert.deepEqual([lost.code, (await handleMessage(buildRequest('b'), deps)).code], ['lost', 'ok']);
});
