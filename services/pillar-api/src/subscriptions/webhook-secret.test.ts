import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts';
import { type Subscriber, serializeSubscriber, toSubscriber } from './subscriber.ts';
import { deriveWebhookSecret, listSigningSecrets, rotateWebhookSecret } from './webhook-secret.ts';

const KEY = 'k'.repeat(32);
const webhook = 'https://cmdb.example/events#top';
const subscriber = { service: 'cmdb', id: 'one', wants: { events: ['pillar.*'], webhook } } as Subscriber;

/** How releases up to 0.6.0 derive the secret from a stored subscription. */
function deriveReleasedSecret(stored: string): Buffer {
  const { id, wants } = JSON.parse(stored);
  return createHmac('sha256', KEY).update(`webhook ${id} ${wants.webhook}`).digest();
}

test('earlier releases derive the same secret, whether or not it was rotated', () => {
  for (const current of [subscriber, rotateWebhookSecret(subscriber, 0)]) {
    const subscription = serializeSubscriber(current);
    assert.deepEqual(deriveWebhookSecret(KEY, current), deriveReleasedSecret(subscription));
    assert.deepEqual(toSubscriber({ id: 'cmdb', subscription })?.wants, subscriber.wants);
  }
});

test('each previous secret signs for a day, even if another rotation follows', () => {
  const once = rotateWebhookSecret(subscriber, 0);
  const twice = rotateWebhookSecret(once, 1000);
  const secrets = [twice, once, subscriber].map((version) => deriveWebhookSecret(KEY, version));
  assert.deepEqual(listSigningSecrets(KEY, twice, DAY_MS - 1), secrets);
  assert.deepEqual(listSigningSecrets(KEY, twice, DAY_MS), secrets.slice(0, 2));
  assert.deepEqual(listSigningSecrets(KEY, twice, DAY_MS + 1000), secrets.slice(0, 1));
});

test('rotations never repeat a secret, even after a restore, and the signatures are limited', () => {
  const rotateOriginal = () => deriveWebhookSecret(KEY, rotateWebhookSecret(subscriber, 0));
  assert.notDeepEqual(rotateOriginal(), rotateOriginal());
  let current = subscriber;
  for (let i = 0; i < 10; i++) current = rotateWebhookSecret(current, 0);
  assert.equal(listSigningSecrets(KEY, current, 0).length, 5);
});
