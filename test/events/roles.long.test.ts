import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { startTestStack } from '@colonnade/test-support/stack';
import { startDeliverer, sumSeries } from './deliverers.ts';

const POLICY = path.join(import.meta.dirname, '../../docs/examples/quiet-events.yaml');
const world = await startTestStack({
  exchangePort: 0,
  auditPolicyFile: POLICY,
  env: { API_ROLE: 'api' },
});
after(() => world[Symbol.asyncDispose]());
const { stack } = world;
const { admin, register } = createExchangeTestClient(stack);

const schema = { type: 'object', required: ['total'] };
const types = [{ type: 'order', schema }];
const order = (id: string) => ({ id, type: 'order', data: { total: 1 } });
const shop = await register('shop', { types, subscription: { events: ['shop:*'] } });
const isUndelivered = async () => (await admin('GET /health')).text.includes('No pillar-api delivers events');

test('a burst of events with schemas gets neither them nor a pillar write refused', async () => {
  const hosts = await Promise.all([1, 2, 3, 4, 5].map((i) => register(`burst${i}`, { types })));
  const saved = await admin('PUT /schemas/root:sums', { schema }, { 'if-none-match': '*' });
  assert.equal(saved.status, 201, saved.text);
  const burst = hosts.flatMap((host) =>
    Array.from({ length: 24 }, (_, i) => host.call('POST /events', order(`${i}`))),
  );
  const write = admin('POST /pillars', {
    tgt_type: 'root',
    name: 'sums',
    value: { total: 1 },
    is_secret: false,
  });
  for (const { status, text } of await Promise.all([write, ...burst])) assert.equal(status, 201, text);
});

test('the api role accepts events only over HTTP and delivers none, which health reports', async () => {
  assert.equal((await shop.call('POST /events', order('early'))).status, 201);
  await eventually('the problem', isUndelivered);
  await using nats = await shop.login();
  await assert.rejects(nats.request('colonnade.publish.v1.shop', JSON.stringify(order('unheard'))));
  assert.deepEqual((await shop.call('POST /events/next', {})).items, []);
});

test('the events role accepts, counts and delivers events, and serves nothing else', async () => {
  await using api = await startDeliverer(stack, { API_ROLE: 'events', AUDIT_POLICY_FILE: POLICY });
  const exchangeClient = createExchangeTestClient({ ...stack, api });
  const call = exchangeClient.withToken(shop.token);
  await eventually('all groups', async () => (await sumSeries(api, 'delivery_groups')) === 8);
  for (let batch = 0; batch < 20; batch += 1) {
    const { status, text } = await call(
      'POST /events',
      Array.from({ length: 100 }, (_, i) => order(`${batch}-${i}`)),
    );
    assert.equal(status, 201, text);
  }
  const invalidEvent = { id: 'wrong', type: 'order', data: {} };
  assert.equal((await call('POST /events', [order('beside'), invalidEvent])).status, 422);
  await using nats = await shop.login();
  for (const event of [order('over-nats'), invalidEvent])
    await nats.request('colonnade.publish.v1.shop', JSON.stringify(event), { timeout: 60_000 });
  assert.equal((await shop.receive(2002)).length, 2002);
  assert.equal((await call('POST /events/next', {})).status, 200);

  assert.equal(await sumSeries(api, 'events_published_total{publisher="shop"'), 2001);
  assert.equal(await sumSeries(api, 'events_refused_total{publisher="shop",reason="unprocessable"'), 3);
  const { status, detail } = await exchangeClient.admin('GET /masters');
  assert.equal(status, 404);
  assert.match(detail, /API_ROLE=events/u);
  await eventually('the problem to end', async () => !(await isUndelivered()));
});

test('with the example policy, only the refused publish has an audit record', async () => {
  const records = await eventually('the refusal', async () => {
    const lines = (await readFile(stack.auditLog, 'utf8'))
      .split('\n')
      .filter((line) => line.includes('"requestURI":"/events'));
    return lines.some((line) => line.includes('"code":422'))
      ? lines.map((line) => JSON.parse(line))
      : undefined;
  });
  assert.deepEqual(
    records.map(({ objectRef, responseStatus }) => [objectRef.namespace, responseStatus?.code]),
    [['shop', 422]],
  );
});
