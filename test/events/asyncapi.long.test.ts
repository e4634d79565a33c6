import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { headers } from '@nats-io/transport-node';
import { buildAsyncApi } from '../../packages/contracts/src/events/asyncapi.ts';
import { schemaChecker } from '../support/api-documents.ts';
import { stackForTests } from '../support/stack.ts';
import { eventually } from './patience.ts';
import { outsideOf } from './world.ts';

const webhook = createServer().listen(0, '127.0.0.1');
await once(webhook, 'listening');
const origin = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
const world = await stackForTests({ exchangePort: 0, env: { WEBHOOK_ORIGINS: origin } });
after(async () => {
  await world[Symbol.asyncDispose]();
  webhook.close();
});
const { admin, register } = outsideOf(world.stack);

const document = buildAsyncApi() as { channels: Record<string, { address: string }> };
const check = schemaChecker(document);
const assertFits = (channel: string, message: string, value: unknown, part = 'payload') =>
  check(['channels', channel, 'messages', message, part], value);
const addressOf = (channel: string) =>
  document.channels[channel]?.address.replaceAll('{service}', 'shop') ?? assert.fail(`no channel ${channel}`);

test('a plain NATS client publishes, pulls and acknowledges as the AsyncAPI document says', async () => {
  const type = 'order.placed';
  const shop = await register('shop', { types: [{ type }], subscription: { events: ['shop:*'] } });
  await using nats = await shop.login();
  const send = (channel: string, message: string, payload: object, given: Record<string, string> = {}) => {
    assertFits(channel, message, payload);
    const head = headers();
    for (const [name, value] of Object.entries(given)) head.set(name, value);
    return nats.request(addressOf(channel), JSON.stringify(payload), { headers: head, timeout: 60_000 });
  };
  const binary = { 'ce-specversion': '1.0', 'ce-id': 'c', 'ce-source': '/eu', 'ce-type': type };
  assertFits('publish', 'binary', binary, 'headers');
  for (const reply of [
    await send('publish', 'short', { id: 'a', type }),
    await send('publish', 'structured', { specversion: '1.0', id: 'b', source: '/eu', type }),
    await send('publish', 'binary', { total: 42 }, binary),
  ])
    assertFits('publish-reply', 'stored', reply.json());
  assertFits('publish-reply', 'refused', (await send('publish', 'short', { id: 'd', type: 'other' })).json());

  const state = () => admin('GET /services/shop/subscription');
  await eventually('three events in the inbox', async () => (await state()).waiting === 3);
  const [pull, reply] = [{ batch: 3 }, '_INBOX.shop.pull'];
  assertFits('inbox-pull', 'pull', pull);
  const inbox = nats.subscribe(reply, { max: pull.batch, timeout: 60_000 });
  nats.publish(addressOf('inbox-pull'), JSON.stringify(pull), { reply });
  for await (const message of inbox) {
    assert.equal(message.subject, addressOf('inbox'));
    assertFits('inbox', 'event', message.json());
    message.respond('+ACK');
  }
  await eventually('the acknowledgments', async () => (await state()).unacknowledged === 0);
});

test('a webhook gets the request that the AsyncAPI document describes', { timeout: 120_000 }, async () => {
  const arriving = once(webhook, 'request');
  await register('watcher', { subscription: { events: ['pillar.*'], webhook: origin } });
  await admin('POST /pillars', { tgt_type: 'root', name: 'motd', value: 'hello' });
  const [request, response] = await arriving;
  const event = await json(request);
  response.end();
  assertFits('webhook', 'event', request.headers, 'headers');
  assertFits('webhook', 'event', event);
  assertFits('event-pillar.created', 'event', event);
});
