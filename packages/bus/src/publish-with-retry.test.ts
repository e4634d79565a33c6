import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PubAck } from '@nats-io/jetstream';
import { errors } from '@nats-io/transport-node';
import { publishWithRetry } from './publish-with-retry.ts';

const STORED = { stream: 'S', seq: 1, duplicate: false } as PubAck;
const inFlight = Object.assign(new Error('wrong last sequence'), { code: 10164 });
/** The error exactly as the NATS client throws it. */
const noLeader = new Error('jetstream is not enabled', {
  cause: new errors.RequestError('no responders', { cause: new errors.NoRespondersError('S') }),
});

function createFakePublisher(...replies: (PubAck | Error)[]) {
  const attempts: number[] = [];
  const publish = async (timeoutMs: number) => {
    attempts.push(timeoutMs);
    const reply = replies.length > 1 ? replies.shift() : replies[0];
    if (reply instanceof Error) throw reply;
    return reply as PubAck;
  };
  return { tries: attempts, publish };
}

test('retries within the budget while the stream is temporarily unavailable', async () => {
  const { tries, publish } = createFakePublisher(noLeader, inFlight, STORED);
  const { ack, wasResent } = await publishWithRetry(publish, 60_000, { hasId: false });
  assert.deepEqual([ack, wasResent], [STORED, false]);
  assert.equal(tries.length, 3);
  assert.ok((tries[2] ?? 0) <= 60_000 - 200, `${tries[2]} ms were left for the third try`);
});

test('gives up on a rejection or when the budget runs out', async () => {
  const refused = createFakePublisher(Object.assign(new Error('full'), { code: 10077 }));
  await assert.rejects(publishWithRetry(refused.publish, 5000, { hasId: true }), /full/u);
  assert.equal(refused.tries.length, 1);
  await assert.rejects(
    publishWithRetry(createFakePublisher(noLeader).publish, 150, { hasId: true }),
    noLeader,
  );
});

test('retries after a lost acknowledgement only if the message has an ID', async () => {
  const timeoutError = new errors.TimeoutError();
  const { tries, publish } = createFakePublisher(timeoutError, STORED);
  assert.equal((await publishWithRetry(publish, 5000, { hasId: true })).wasResent, true);
  assert.ok((tries[0] ?? 0) <= 2000);
  await assert.rejects(
    publishWithRetry(createFakePublisher(timeoutError).publish, 5000, { hasId: false }),
    timeoutError,
  );
});

test('leaves time for a second attempt within a short budget, even if the first is still being replicated', async () => {
  const sameId = Object.assign(new Error('duplicate message id is in process'), { code: 10158 });
  const { tries, publish } = createFakePublisher(new errors.TimeoutError(), sameId, STORED);
  assert.equal((await publishWithRetry(publish, 1900, { hasId: true })).ack, STORED);
  assert.equal(tries[0], 950);
});
