import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { getSpanAttributes, startSpanCollector } from '@colonnade/test-support/span-collector';
import { startTestStack } from '@colonnade/test-support/stack';
import { jetstream } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { createTraceState, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { NodeSDK } from '@opentelemetry/sdk-node';
import { getProgramPath } from '../../packages/service-kit/src/programs.ts';
import { VERSION } from '../../packages/service-kit/src/version.ts';

type Carrier = Record<string, string>;

const TRACE_STATE = 'vendor=7';
const collector = await startSpanCollector();
let webhookStatus = 204;
const webhook = createServer((request, response) => {
  receive('webhook', request.headers);
  response.writeHead(webhookStatus).end();
}).listen(0, '127.0.0.1');
await once(webhook, 'listening');
const origin = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}`;
const world = await startTestStack({
  exchangePort: 0,
  env: { ...collector.env, WEBHOOK_ORIGINS: origin, DELIVERY_ATTEMPTS_S: '2,60' },
});
Object.assign(process.env, collector.env, { OTEL_PROPAGATORS: 'tracecontext' });
const sdk = new NodeSDK({ serviceName: 'app', metricReaders: [], logRecordProcessors: [] });
sdk.start();
const tracer = trace.getTracer('app');

const { admin, register } = createExchangeTestClient(world.stack);
const events = ['shop:*', 'pillar.created'];
const shop = await register('shop', { types: [{ type: 'order' }] });
const poller = await register('poller', { subscription: { events } });
const reader = await register('reader', { subscription: { events } });
await register('pushed', { subscription: { events, webhook: origin } });
const shopNats = await shop.login();
const readerNats = await reader.login();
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
async function sendTraced(send: (carrier: Carrier) => Promise<unknown>): Promise<string> {
  const span = tracer.startSpan('send');
  const carrier: Carrier = {};
  const withState = { ...span.spanContext(), traceState: createTraceState(TRACE_STATE) };
  propagation.inject(trace.setSpanContext(ROOT_CONTEXT, withState), carrier);
  await send(carrier);
  span.end();
  return withState.traceId;
}

async function publishOverHttp(body: object, carrier: Carrier = {}): Promise<void> {
  const { status, text } = await shop.call('POST /events', body, carrier);
  assert.equal(status, 201, text);
}

function publishOverNats(body: object, carrier: Carrier = {}): Promise<unknown> {
  const natsHeaders = headers();
  for (const [name, value] of Object.entries(carrier)) natsHeaders.set(name, value);
  return jetstream(shopNats).publish('colonnade.publish.v1.shop', JSON.stringify(body), {
    headers: natsHeaders,
  });
}

async function publishWithCli({ traceparent, tracestate }: Carrier): Promise<unknown> {
  const keyFile = path.join(world.stack.hooksDir, '..', 'shop.key');
  await writeFile(keyFile, shop.key, { mode: 0o600 });
  const args = [getProgramPath('colonnade'), 'events', 'publish', 'order', '--key-file', keyFile];
  const env = { COLONNADE_URL: world.stack.api.url, TRACEPARENT: traceparent, TRACESTATE: tracestate };
  return await promisify(execFile)(process.execPath, args, { env });
}

const buildShortEvent = () => ({ id: crypto.randomUUID(), type: 'order' });
const buildCloudEvent = () => ({ ...buildShortEvent(), specversion: '1.0', source: '/' });
const buildBinaryHeaders = () =>
  Object.fromEntries(Object.entries(buildCloudEvent()).map(([name, value]) => [`ce-${name}`, value]));

const ENTRY_POINTS: Record<string, (carrier: Carrier) => Promise<unknown>> = {
  'a batch': (carrier) => publishOverHttp([buildCloudEvent()], carrier),
  'a pillar write': (carrier) => admin('POST /pillars', { tgt_type: 'root', name: 'a', value: 1 }, carrier),
  'the CLI': publishWithCli,
};
for (const [name, send] of Object.entries({ HTTP: publishOverHttp, NATS: publishOverNats })) {
  ENTRY_POINTS[`${name} headers in binary mode`] = (carrier) =>
    send({}, { ...buildBinaryHeaders(), ...carrier });
  for (const [form, build] of Object.entries({
    'the short form': buildShortEvent,
    'a CloudEvent': buildCloudEvent,
  })) {
    ENTRY_POINTS[`${name} headers on ${form}`] = (carrier) => send(build(), carrier);
    ENTRY_POINTS[`the attributes of ${form} over ${name}`] = (carrier) => send({ ...build(), ...carrier });
  }
}

for (const [name, send] of Object.entries(ENTRY_POINTS)) {
  test(`a trace runs from ${name} to every subscriber and hook`, async () => {
    const traceId = await sendTraced(send);
    await eventually('the polled event', async () => {
      const polled = await poller.receive(1);
      for (const event of polled) receive('polled', event);
      return polled.some(({ traceparent }) => String(traceparent).includes(traceId));
    });
    const leafSpans = ['nats header', 'nats event', 'polled', 'deliver \\S+ > app: webhook', 'hook 10-tell'];
    for (const leafSpan of [...leafSpans, 'publish \\S+', 'enqueue \\S+']) {
      const span = await collector.waitForSpan(traceId, new RegExp(`^app: send > .*${leafSpan}$`, 'u'));
      assert.equal(span.traceState, TRACE_STATE, leafSpan);
    }
  });
}

test('each delivery attempt has a span, and a failure is logged with the trace', async () => {
  webhookStatus = 500;
  const traceId = await sendTraced((carrier) => publishOverHttp({ id: 'refused', type: 'order' }, carrier));
  await poller.receive(1);
  const waitForAttempt = (subscriber: string, number: number) =>
    eventually(`attempt ${number} for ${subscriber}`, async () =>
      collector.spans
        .filter((span) => span.traceId === traceId)
        .map(getSpanAttributes)
        .find(
          (attributes) =>
            attributes['colonnade.subscriber'] === subscriber && attributes['colonnade.attempt'] === number,
        ),
    );
  await waitForAttempt('poller', 1);
  for (const number of [1, 2]) {
    assert.partialDeepStrictEqual(await waitForAttempt('pushed', number), {
      'cloudevents.event_id': 'refused',
      'cloudevents.event_type': 'order',
      'http.response.status_code': 500,
      'error.type': '500',
    });
  }
  const logPattern = new RegExp(`"trace_id":"${traceId}".*a webhook did not accept`, 'u');
  await eventually('a log line', async () =>
    logPattern.test(await readFile(world.stack.api.logFile, 'utf8')),
  );
});

test('an event with a malformed trace is delivered as it was sent', async () => {
  const event = { ...buildCloudEvent(), traceparent: 'two\r\nlines' };
  await publishOverHttp(event);
  const find = async () => (await poller.receive(1)).find(({ id }) => id === event.id);
  assert.equal((await eventually('the event', find)).traceparent, event.traceparent);
});

test("a retried hook stays in its event's trace", async () => {
  const folder = path.join(world.stack.hooksDir, 'external-event');
  const failsOnce = '#!/bin/sh\n[ $COLONNADE_EVENT_ID != retried ] || ! mkdir ../../failed-once\n';
  await writeFile(path.join(folder, '20-fail'), failsOnce, { mode: 0o755 });
  await writeFile(path.join(folder, '30-after'), '#!/bin/sh\n', { mode: 0o755 });
  const traceId = await sendTraced((carrier) => publishOverHttp({ id: 'retried', type: 'order' }, carrier));
  const span = await collector.waitForSpan(traceId, /^app: send > .*hook 30-after$/u);
  assert.equal(span.traceState, TRACE_STATE);
});

test("spans name the service's version", () => {
  assert.ok(collector.bodies.join().includes(`"service.version","value":{"stringValue":"${VERSION}"}`));
});
