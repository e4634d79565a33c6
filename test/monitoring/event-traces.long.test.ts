import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { jetstream } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { createTraceState, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { NodeSDK } from '@opentelemetry/sdk-node';
import { programOf } from '../../packages/service-kit/src/programs.ts';
import { VERSION } from '../../packages/service-kit/src/version.ts';
import { eventually } from '../events/patience.ts';
import { outsideOf } from '../events/world.ts';
import { attributesOf, startSpanCollector } from '../support/span-collector.ts';
import { stackForTests } from '../support/stack.ts';

type Carrier = Record<string, string>;

const STATE = 'vendor=7';
const collector = await startSpanCollector();
let webhookStatus = 204;
const webhook = createServer((request, response) => {
  receive('webhook', request.headers);
  response.writeHead(webhookStatus).end();
}).listen(0, '127.0.0.1');
await once(webhook, 'listening');
const origin = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
const world = await stackForTests({
  exchangePort: 0,
  env: { ...collector.env, WEBHOOK_ORIGINS: origin, DELIVERY_ATTEMPTS_S: '2,60' },
});
Object.assign(process.env, collector.env, { OTEL_PROPAGATORS: 'tracecontext' });
const sdk = new NodeSDK({ serviceName: 'app', metricReaders: [], logRecordProcessors: [] });
sdk.start();
const tracer = trace.getTracer('app');

const { admin, register } = outsideOf(world.stack);
const events = ['shop:*', 'pillar.created'];
const shop = await register('shop', { types: [{ type: 'order' }] });
const poller = await register('poller', { subscription: { events } });
const reader = await register('reader', { subscription: { events } });
await register('pushed', { subscription: { events, webhook: origin } });
const [shopNats, readerNats] = [await shop.login(), await reader.login()];
const inbox = await eventually('an inbox', () =>
  jetstream(readerNats).consumers.get('INBOX_reader', 'reader'),
);
await inbox.consume({
  callback(message) {
    receive('nats header', Object.fromEntries(message.headers ?? []));
    receive('nats event', message.json());
    message.ack();
  },
});
for (const folder of ['external-event', 'pillar-changed'])
  await writeFile(path.join(world.stack.hooksDir, folder, '10-tell'), '#!/bin/sh\n', { mode: 0o755 });
after(async () => {
  await Promise.all([shopNats.close(), readerNats.close(), sdk.shutdown()]);
  await world[Symbol.asyncDispose]();
  webhook.close();
  collector[Symbol.dispose]();
});

/** Continues a trace the way a subscriber's instrumentation does. */
function receive(name: string, carrier: IncomingHttpHeaders | object): void {
  tracer.startSpan(name, {}, propagation.extract(ROOT_CONTEXT, carrier)).end();
}

/** Sends something within a new trace, and returns the trace's ID. */
async function traced(send: (carrier: Carrier) => Promise<unknown>): Promise<string> {
  const span = tracer.startSpan('send');
  const carrier: Carrier = {};
  const withState = { ...span.spanContext(), traceState: createTraceState(STATE) };
  propagation.inject(trace.setSpanContext(ROOT_CONTEXT, withState), carrier);
  await send(carrier);
  span.end();
  return withState.traceId;
}

async function overHttp(body: object, carrier: Carrier = {}): Promise<void> {
  const { status, text } = await shop.call('POST /events', body, carrier);
  assert.equal(status, 201, text);
}

function overNats(body: object, carrier: Carrier = {}): Promise<unknown> {
  const head = headers();
  for (const [name, value] of Object.entries(carrier)) head.set(name, value);
  return jetstream(shopNats).publish('colonnade.publish.v1.shop', JSON.stringify(body), { headers: head });
}

async function withCli({ traceparent, tracestate }: Carrier): Promise<unknown> {
  const keyFile = path.join(world.stack.hooksDir, '..', 'shop.key');
  await writeFile(keyFile, shop.key, { mode: 0o600 });
  const words = [programOf('colonnade'), 'events', 'publish', 'order', '--key-file', keyFile];
  const env = { COLONNADE_URL: world.stack.api.url, TRACEPARENT: traceparent, TRACESTATE: tracestate };
  return await promisify(execFile)(process.execPath, words, { env });
}

const short = () => ({ id: crypto.randomUUID(), type: 'order' });
const cloudEvent = () => ({ ...short(), specversion: '1.0', source: '/' });
const binary = () =>
  Object.fromEntries(Object.entries(cloudEvent()).map(([name, one]) => [`ce-${name}`, one]));

const WAYS_IN: Record<string, (carrier: Carrier) => Promise<unknown>> = {
  'a batch': (carrier) => overHttp([cloudEvent()], carrier),
  'a pillar write': (carrier) => admin('POST /pillars', { tgt_type: 'root', name: 'a', value: 1 }, carrier),
  'the CLI': withCli,
};
for (const [name, send] of Object.entries({ HTTP: overHttp, NATS: overNats })) {
  WAYS_IN[`${name} headers in binary mode`] = (carrier) => send({}, { ...binary(), ...carrier });
  for (const [form, build] of Object.entries({ 'the short form': short, 'a CloudEvent': cloudEvent })) {
    WAYS_IN[`${name} headers on ${form}`] = (carrier) => send(build(), carrier);
    WAYS_IN[`the attributes of ${form} over ${name}`] = (carrier) => send({ ...build(), ...carrier });
  }
}

for (const [name, send] of Object.entries(WAYS_IN)) {
  test(`a trace runs from ${name} to every subscriber and hook`, async () => {
    const traceId = await traced(send);
    await eventually('the polled event', async () => {
      const polled = await poller.receive(1);
      for (const event of polled) receive('polled', event);
      return polled.some(({ traceparent }) => String(traceparent).includes(traceId));
    });
    const ends = ['nats header', 'nats event', 'polled', 'deliver \\S+ > app: webhook', 'hook 10-tell'];
    for (const end of [...ends, 'publish \\S+', 'enqueue \\S+']) {
      const span = await collector.untilPath(traceId, new RegExp(`^app: send > .*${end}$`, 'u'));
      assert.equal(span.traceState, STATE, end);
    }
  });
}

test('each delivery attempt has a span, and a failure is logged with the trace', async () => {
  webhookStatus = 500;
  const traceId = await traced((carrier) => overHttp({ id: 'refused', type: 'order' }, carrier));
  await poller.receive(1);
  const attempt = (subscriber: string, number: number) =>
    eventually(`attempt ${number} for ${subscriber}`, async () =>
      collector.spans
        .filter((span) => span.traceId === traceId)
        .map(attributesOf)
        .find((one) => one['colonnade.subscriber'] === subscriber && one['colonnade.attempt'] === number),
    );
  await attempt('poller', 1);
  for (const number of [1, 2]) {
    assert.partialDeepStrictEqual(await attempt('pushed', number), {
      'cloudevents.event_id': 'refused',
      'cloudevents.event_type': 'order',
      'http.response.status_code': 500,
      'error.type': '500',
    });
  }
  const logged = new RegExp(`"trace_id":"${traceId}".*a webhook did not accept`, 'u');
  await eventually('a log line', async () => logged.test(await readFile(world.stack.api.logFile, 'utf8')));
});

test('an event with a malformed trace is delivered as it was sent', async () => {
  const event = { ...cloudEvent(), traceparent: 'two\r\nlines' };
  await overHttp(event);
  const find = async () => (await poller.receive(1)).find(({ id }) => id === event.id);
  assert.equal((await eventually('the event', find)).traceparent, event.traceparent);
});

test("a retried hook stays in its event's trace", async () => {
  const folder = path.join(world.stack.hooksDir, 'external-event');
  const failsOnce = '#!/bin/sh\n[ $COLONNADE_EVENT_ID != retried ] || ! mkdir ../../failed-once\n';
  await writeFile(path.join(folder, '20-fail'), failsOnce, { mode: 0o755 });
  await writeFile(path.join(folder, '30-after'), '#!/bin/sh\n', { mode: 0o755 });
  const traceId = await traced((carrier) => overHttp({ id: 'retried', type: 'order' }, carrier));
  const span = await collector.untilPath(traceId, /^app: send > .*hook 30-after$/u);
  assert.equal(span.traceState, STATE);
});

test("spans name the service's version", () => {
  assert.ok(collector.bodies.join().includes(`"service.version","value":{"stringValue":"${VERSION}"}`));
});
