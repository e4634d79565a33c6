import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { soakTest } from '@colonnade/test-support/soak-test';
import { startTestStack } from '@colonnade/test-support/stack';

const world = await startTestStack({ exchangePort: 0, env: { EVENTS_PER_MINUTE: '600' } });
after(() => world[Symbol.asyncDispose]());
const { stack } = world;
const { admin, register } = createExchangeTestClient(stack);

const registerEchoService = (id: string) =>
  register(id, {
    types: [{ type: 'order', schema: { type: 'object', required: ['total'] } }],
    subscription: { events: [`${id}:*`] },
  });
const buildOrders = (count: number) =>
  Array.from({ length: count }, (_, i) => JSON.stringify({ id: `${i}`, type: 'order', data: { total: i } }));

async function publishPlainly(host: EnrolledHost, messages: readonly string[]): Promise<void> {
  await using nats = await host.login();
  for (const message of messages) nats.publish(`colonnade.publish.v1.${host.id}`, message);
  await nats.flush();
}

/** Reads the number of a service's events that `health` reports as dropped. */
async function countDropped(service: string): Promise<number> {
  const { text } = await admin('GET /health');
  return Number(new RegExp(`publishes from ${service}: (\\d+) events? dropped`, 'u').exec(text)?.[1] ?? 0);
}

test('a burst within the rate arrives whole and in order', async () => {
  const host = await registerEchoService('burst');
  await publishPlainly(host, buildOrders(590));
  assert.deepEqual(
    (await host.receive(590)).map(({ data }) => data.total),
    [...Array(590).keys()],
  );
  assert.equal(await countDropped('burst'), 0);
});

test('beyond the rate, the events received and those reported as dropped add up to those sent', async () => {
  const host = await registerEchoService('flood');
  await publishPlainly(host, buildOrders(1000));
  const received = await host.receive(600);
  const dropped = await eventually('every event to be accounted for', async () => {
    const { waiting } = await admin('GET /services/flood/subscription');
    const reported = await countDropped('flood');
    return received.length + waiting + reported === 1000 && reported;
  });
  await eventually('the cause', async () =>
    /publishes from flood.*raise EVENTS_PER_MINUTE/u.test((await admin('GET /health')).text),
  );
  const headers = { authorization: `Bearer ${stack.secrets.adminToken}` };
  const metrics = await (await fetch(`${stack.api.url}/metrics`, { headers })).text();
  assert.match(
    metrics,
    new RegExp(`flow_dropped_total\\{flow="publish",about="flood".*\\} ${dropped}\n`, 'u'),
  );
});

test('a refused event counts as dropped only if its sender was not told', async () => {
  const host = await registerEchoService('sloppy');
  const bad = ['{not JSON', '[]', '{"id":"a","type":"other"}', '{"id":"b","type":"order","data":{}}'];
  await using nats = await host.login();
  for (const message of bad) {
    const reply = await nats.request('colonnade.publish.v1.sloppy', message, { timeout: 60_000 });
    assert.match(reply.string(), /"error":\{"code":4\d\d/u);
  }
  await publishPlainly(host, [...bad, ...buildOrders(1)]);
  await host.receive(1);
  await eventually('four drops', async () => (await countDropped('sloppy')) === 4);
});

soakTest('a burst that arrives just before pillar-api stops is still stored', async () => {
  const host = await registerEchoService('last');
  await publishPlainly(host, buildOrders(200));
  await stack.api.kill('SIGTERM');
  await stack.api.restart();
  assert.equal((await host.receive(200)).length, 200);
});

test('a larger burst arrives whole under the default rate', async () => {
  await using fast = await startTestStack({ exchangePort: 0 });
  const exchangeClient = createExchangeTestClient(fast.stack);
  const host = await exchangeClient.register('bulk', {
    types: [{ type: 'order' }],
    subscription: { events: ['bulk:*'] },
  });
  await publishPlainly(host, buildOrders(2000));
  const countWaiting = async () => (await exchangeClient.admin('GET /services/bulk/subscription')).waiting;
  await eventually('every event', async () => (await countWaiting()) === 2000);
});
