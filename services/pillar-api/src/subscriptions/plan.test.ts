import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Subscription } from '@colonnade/contracts';
import { planSubscription, type SubscriptionPlanOptions } from './plan.ts';
import { type Subscriber, toSubscriber } from './subscriber.ts';
import { listSigningSecrets, rotateWebhookSecret } from './webhook-secret.ts';

const KEY = 'k'.repeat(32);
const WANTS = { events: ['pillar.*'], webhook: 'https://cmdb.example/v1' };
const SINCE = '2020-01-01T00:00:00Z';

async function plan(wants: Subscription, options: SubscriptionPlanOptions = {}): Promise<Subscriber> {
  const bounds = { firstSeq: 1, lastSeq: 9, messages: 9, createdMs: 1, maxAgeMs: 0, bytes: 0, maxBytes: 0 };
  const bus = { readStreamBounds: async () => bounds, readStream: async () => [] };
  const { subscription } = await planSubscription(bus, wants, options);
  return toSubscriber({ id: 'cmdb', subscription }) ?? assert.fail('no subscriber');
}

test('a change during a replay does not lift its restrictions', async () => {
  const previous = await plan(WANTS, { since: SINCE });
  assert.notEqual(previous.replayUntilMs, undefined);
  for (const wants of [{ ...WANTS, events: ['minion.*'] }, { events: WANTS.events }])
    assert.equal((await plan(wants, { previous })).replayUntilMs, previous.replayUntilMs);
});

test('a return to an earlier URL signs with the rotated secret alone', async () => {
  const rotated = rotateWebhookSecret(await plan(WANTS), 0);
  const [current] = listSigningSecrets(KEY, rotated, 0);
  const moved = await plan({ ...WANTS, webhook: 'https://cmdb.example/v2' }, { previous: rotated });
  assert.deepEqual(listSigningSecrets(KEY, await plan(WANTS, { previous: moved }), 0), [current]);
});

test('an existing subscriber is told how to keep its events when it asks for an earlier start', async () => {
  await assert.rejects(plan(WANTS, { previous: await plan(WANTS), since: SINCE }), /leave the time out/u);
});

test("a team's subscription keeps its selection and its team", async () => {
  const wants = { ...WANTS, events: ['pillar.*', 'web-shop:*'] };
  const subscriber = await plan(wants, { team: 'web' });
  assert.deepEqual([subscriber.wants, subscriber.team], [wants, 'web']);
});
