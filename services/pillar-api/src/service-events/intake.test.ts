import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createNatsIntakeQueue } from './intake.ts';

/** An intake whose storage the test controls. */
function createTestIntake(store: (id: string) => unknown) {
  const state = { stored: [] as string[], dropped: [] as string[], refused: [] as number[], clockMs: 0 };
  const intake = createNatsIntakeQueue(
    {
      admit() {},
      refused() {},
      begin:
        () =>
        async ({ headers: { id = '' } }) =>
        async () => {
          await store(id);
          return { seq: state.stored.push(id), duplicate: false };
        },
      dropped: (service, count, { code }) => state.dropped.push(...Array(count).fill(`${service} ${code}`)),
    },
    () => state.clockMs,
  );
  const send = (count: number, { service = 'shop', isPlain = true, payload = new Uint8Array(100) } = {}) => {
    const ids = Array.from({ length: count }, (_, i) => `${service}-${i}`);
    const replyHandlers = { accept() {}, refuse: (status: number) => void state.refused.push(status) };
    for (const id of ids)
      intake.enqueue({
        from: { service, enrolment: 'e' },
        headers: { id },
        payload,
        isPlain,
        ...replyHandlers,
      });
    return ids;
  };
  return { intake, seen: state, send };
}

const OUTAGE = new ColonnadeError('bus_unavailable', 'not connected to NATS');

test('a large burst is stored in order, and stopping waits for it', async () => {
  const { intake, seen, send } = createTestIntake(() => {});
  const ids = send(2000);
  await intake[Symbol.asyncDispose]();
  assert.deepEqual([seen.stored, seen.dropped], [ids, []]);
});

test('a burst that is too large for memory is counted, and leaves room for other services', async () => {
  const disk = Promise.withResolvers<void>();
  const { seen, send } = createTestIntake(() => disk.promise);
  const payload = new Uint8Array(LIMITS.serviceEventBytes);
  send(5000, { payload });
  const queuedCount = 5000 - seen.dropped.length;
  assert.ok(
    queuedCount >= 600 && queuedCount * payload.length <= LIMITS.plainPublishBytes / 2,
    `${queuedCount} were kept`,
  );
  send(100, { service: 'billing', payload });
  disk.resolve();
  await waitFor('every event', () => seen.stored.length + seen.dropped.length === 5100);
  assert.deepEqual(new Set(seen.dropped), new Set(['shop overloaded']));
});

test('senders that wait for answers are still told to slow down', async () => {
  const { seen, send } = createTestIntake(() => {});
  send(LIMITS.unansweredEvents + 2, { isPlain: false });
  await waitFor('the events', () => seen.stored.length === LIMITS.unansweredEvents);
  assert.deepEqual([seen.refused, seen.dropped], [[503, 503], []]);
});

test('plain publishes survive a short outage, in order', async () => {
  let failures = 0;
  let isDown = true;
  const { seen, send } = createTestIntake(() => {
    if (!isDown) return;
    failures += 1;
    throw OUTAGE;
  });
  const ids = send(300);
  await waitFor('a failure', () => failures > 0);
  isDown = false;
  await waitFor('the events', () => seen.stored.length === 300);
  assert.deepEqual([seen.stored, seen.dropped], [ids, []]);
});

test('plain publishes are counted when an outage lasts, or when the process stops during one', async () => {
  const { intake, seen, send } = createTestIntake(() => Promise.reject(OUTAGE));
  send(300);
  seen.clockMs += LIMITS.plainPublishMs;
  await waitFor('the drops', () => seen.dropped.length === 300);
  send(300);
  await intake[Symbol.asyncDispose]();
  assert.deepEqual(seen.dropped, Array(600).fill('shop bus_unavailable'));
});

test('events that arrive after the stop are counted or refused', async () => {
  const { intake, seen, send } = createTestIntake(() => {});
  await intake[Symbol.asyncDispose]();
  send(2);
  send(1, { isPlain: false });
  assert.deepEqual([seen.dropped, seen.refused], [['shop unavailable', 'shop unavailable'], [503]]);
});
