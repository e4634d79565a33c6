import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts';
import { type Subscriber, serializeSubscriber, toSubscriber } from './subscriber.ts';
import { deriveWebhookSecret, listSigningSecrets, rotateWebhookSecret } from './webhook-secret.ts';

const KEY = 'k'.repeat(32);
const webhook = 'https://cmdb.example/events#top';
const subscriber = { service: 'cmdb', id: 'one', wants: { events: ['pillar.*'], webhook } } as Subscriber;

test('the secret that a receiver holds never changes, whether or not it was rotated', () => {
  for (const [rotation, text] of [
    [undefined, 'webhook one https://cmdb.example/events#top'],
    [{ salt: '5a17', previous: [] }, 'webhook one https://cmdb.example/events#top#5a17'],
  ] satisfies [Subscriber['rotation'], string][]) {
    const subscription = serializeSubscriber({ ...subscriber, rotation });
    assert.deepEqual(JSON.parse(subscription).wants, subscriber.wants);
    const stored = toSubscriber({ id: 'cmdb', subscription }) ?? assert.fail();
    assert.deepEqual(deriveWebhookSecret(KEY, stored), createHmac('sha256', KEY).update(text).digest());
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
