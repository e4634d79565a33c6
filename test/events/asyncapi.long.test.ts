import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { createSchemaChecker } from '@colonnade/test-support/api-documents';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { startTestStack } from '@colonnade/test-support/stack';
import { headers } from '@nats-io/transport-node';
import { buildAsyncApi } from '../../packages/contracts/src/events/asyncapi.ts';

const webhook = createServer().listen(0, '127.0.0.1');
await once(webhook, 'listening');
const origin = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
const world = await startTestStack({ exchangePort: 0, env: { WEBHOOK_ORIGINS: origin } });
after(async () => {
  await world[Symbol.asyncDispose]();
  webhook.close();
});
const { admin, register } = createExchangeTestClient(world.stack);

const document = buildAsyncApi() as { channels: Record<string, { address: string }> };
const check = createSchemaChecker(document);
const assertMatchesSchema = (channel: string, message: string, value: unknown, part = 'payload') =>
  check(['channels', channel, 'messages', message, part], value);
const getChannelAddress = (channel: string) =>
  document.channels[channel]?.address.replaceAll('{service}', 'shop') ?? assert.fail(`no channel ${channel}`);

test('a plain NATS client publishes, pulls and acknowledges as the AsyncAPI document says', async () => {
  const type = 'order.placed';
  const shop = await register('shop', { types: [{ type }], subscription: { events: ['shop:*'] } });
  await using nats = await shop.login();
  const send = (
    channel: string,
    message: string,
    payload: object,
    extraHeaders: Record<string, string> = {},
  ) => {
    assertMatchesSchema(channel, message, payload);
    const natsHeaders = headers();
    for (const [name, value] of Object.entries(extraHeaders)) natsHeaders.set(name, value);
    return nats.request(getChannelAddress(channel), JSON.stringify(payload), {
      headers: natsHeaders,
      timeout: 60_000,
    });
  };
  const binary = { 'ce-specversion': '1.0', 'ce-id': 'c', 'ce-source': '/eu', 'ce-type': type };
  assertMatchesSchema('publish', 'binary', binary, 'headers');
  for (const reply of [
    await send('publish', 'short', { id: 'a', type }),
    await send('publish', 'structured', { specversion: '1.0', id: 'b', source: '/eu', type }),
    await send('publish', 'binary', { total: 42 }, binary),
  ])
    assertMatchesSchema('publish-reply', 'stored', reply.json());
  assertMatchesSchema(
    'publish-reply',
    'refused',
    (await send('publish', 'short', { id: 'd', type: 'other' })).json(),
  );

  const fetchSubscription = () => admin('GET /services/shop/subscription');
  await eventually('three events in the inbox', async () => (await fetchSubscription()).waiting === 3);
  const pull = { batch: 3 };
  const reply = '_INBOX.shop.pull';
  assertMatchesSchema('inbox-pull', 'pull', pull);
  const inbox = nats.subscribe(reply, { max: pull.batch, timeout: 60_000 });
  nats.publish(getChannelAddress('inbox-pull'), JSON.stringify(pull), { reply });
  for await (const message of inbox) {
    assert.equal(message.subject, getChannelAddress('inbox'));
    assertMatchesSchema('inbox', 'event', message.json());
    message.respond('+ACK');
  }
  await eventually('the acknowledgments', async () => (await fetchSubscription()).unacknowledged === 0);
});

test('a webhook gets the request that the AsyncAPI document describes', { timeout: 120_000 }, async () => {
  const webhookRequest = once(webhook, 'request');
  await register('watcher', { subscription: { events: ['pillar.*'], webhook: origin } });
  await admin('POST /pillars', { tgt_type: 'root', name: 'motd', value: 'hello' });
  const [request, response] = await webhookRequest;
  const event = await json(request);
  response.end();
  assertMatchesSchema('webhook', 'event', request.headers, 'headers');
  assertMatchesSchema('webhook', 'event', event);
  assertMatchesSchema('event-pillar.created', 'event', event);
});
