import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { connectExchange } from '@colonnade/bus';
import { serviceEventSubject } from '@colonnade/contracts';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient, type EnrolledHost } from '@colonnade/test-support/exchange-client';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { waitForVetoHook } from '@colonnade/test-support/veto-hook';
import { jetstream } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import { CloudEvent, HTTP } from 'cloudevents';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { Webhook } from 'standardwebhooks';
import { getProgramPath } from '../../packages/service-kit/src/programs.ts';

const TRACE = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
const IF_EXISTS = { 'if-match': '*' };
const platformKeys = await generateKeyPair('RS256');
const jwks = JSON.stringify({ keys: [await exportJWK(platformKeys.publicKey)] });

/** Serves as both a webhook and a platform's token issuer. */
const hook = {
  status: 204,
  /** Responds to a request to `/scripted`, based on the event's ID. */
  script: (_id: string, _response: ServerResponse): unknown => undefined,
  requests: [] as { url?: string; headers: Record<string, string>; body: string }[],
};
const server = createServer(async (request, response) => {
  const { url = '', method } = request;
  if (method === 'GET')
    return void response.end(
      url === '/jwks' ? jwks : JSON.stringify({ issuer: origin, jwks_uri: `${origin}/jwks` }),
    );
  if (url === '/scripted') return void hook.script(JSON.parse(await text(request)).id, response);
  hook.requests.push({ url, headers: request.headers as Record<string, string>, body: await text(request) });
  response.writeHead(hook.status, { location: '/elsewhere' }).end();
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const origin: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const world = await startTestStack({
  exchangePort: 0,
  env: {
    DELIVERY_ATTEMPTS_S: '1,2',
    INBOX_EVENTS: '20',
    EVENTS_PER_MINUTE: '100000',
    HOOKS_RETRY_MS: '0',
    WEBHOOK_ORIGINS: origin,
    // This is how long a publisher waits for space, and a busy machine can stall for seconds.
    REQUEST_BUDGET_MS: '15000',
    REQUESTS_PER_MINUTE: '1',
    REQUESTS_BURST: '100000',
  },
});
after(async () => {
  await world[Symbol.asyncDispose]();
  server.close();
});
const { withToken, admin, login, register, withStreams } = createExchangeTestClient(world.stack);

/** Registers a service that subscribes to its own events. */
const registerEchoService = (id: string, overrides: object = {}) =>
  register(id, {
    types: [{ type: 'Note' }, { type: 'order', schema: { type: 'object', required: ['total'] } }],
    subscription: { events: [`${id}:*`], ...overrides },
  });
const buildNote = (id: string) => ({ id, type: 'Note' });
const listIds = (events: readonly { id: string }[]) => events.map(({ id }) => id);
const fetchSubscription = (id: string) => admin(`GET /services/${id}/subscription`);

describe('the exchange', { concurrency: 3 }, () => {
  test('a webhook gets signed events, and a refused event is retried, becomes a dead letter, and is replayed', async () => {
    const host = await registerEchoService('pushed', { webhook: `${origin}/events` });
    hook.status = 307;
    await host.call('POST /events', [buildNote('kept'), buildNote('dropped')]);
    await eventually('two dead letters', async () => (await fetchSubscription('pushed')).dead_letters === 2);
    assert.deepEqual(
      hook.requests.map(({ url }) => url),
      Array(4).fill('/events'),
    );
    assert.match((await admin('GET /health')).text, /The subscriber pushed has dead letters/u);
    const { items } = await admin('GET /services/pushed/dead-letters');
    const { number, attempts, reason } = items.find(
      ({ event }: { event: { id: string } }) => event.id === 'dropped',
    );
    assert.deepEqual([attempts, reason], [2, 'HTTP 307']);
    assert.equal((await admin('POST /services/pushed/dead-letters/discard', { number })).count, 1);
    assert.equal((await admin('POST /services/pushed/dead-letters/replay', { number })).status, 404);
    hook.status = 204;
    assert.equal((await admin('POST /services/pushed/dead-letters/replay')).count, 1);
    const request = await eventually('the replay', () => hook.requests[4]);
    new Webhook((await admin('POST /services/pushed/webhook-secret')).secret).verify(
      request.body,
      request.headers,
    );
    const event = HTTP.toEvent(request) as CloudEvent;
    assert.deepEqual([event.id, event.validate()], ['kept', true]);
    await eventually('an empty inbox', async () =>
      (await fetchSubscription('pushed')).text.includes('"waiting":0,"unacknowledged":0,"dead_letters":0'),
    );
  });

  test('a hanging request does not block others; Retry-After and 410 pause a webhook until it is set again', async () => {
    const subscription = { events: ['paused:*'], webhook: `${origin}/scripted` };
    const host = await registerEchoService('paused', subscription);
    const responsesById = new Map<string, ServerResponse>();
    const refusals = new Map<string, readonly [number, Record<string, string>]>();
    // Attempts are only a second apart here, so a slow machine may repeat a request. Let any repeat succeed.
    hook.script = (id, response) => {
      if (responsesById.has(id)) return response.end();
      responsesById.set(id, response);
      return id === 'hangs' || response.writeHead(...(refusals.get(id) ?? [204, {}])).end();
    };
    const send = async (id: string) => {
      await host.call('POST /events', buildNote(id));
      return await eventually(`the request for ${id}`, () => responsesById.get(id));
    };
    const waitUntilEmpty = () =>
      eventually('an empty inbox', async () =>
        (await fetchSubscription('paused')).text.includes('"waiting":0,"unacknowledged":0'),
      );
    const hanging = await send('hangs');
    await send('passes');
    assert.equal(hanging.destroyed, false);
    hanging.end();
    await waitUntilEmpty();
    for (const [status, responseHeaders] of [
      [429, { 'retry-after': '3000' }],
      [410, {}],
    ] as const) {
      const id = `gets-${status}`;
      refusals.set(id, [status, responseHeaders]);
      await send(id);
      const state = await eventually('the pause', async () => {
        const current = await fetchSubscription('paused');
        return current.paused_until && current;
      });
      assert.equal(state.last_error, `HTTP ${status}`);
      assert.ok(state.last_success_at);
      assert.match(
        (await admin('GET /health')).text,
        /The webhook of paused is paused until.*?repeat the whole command/u,
      );
      assert.equal(
        Math.round((Date.parse(state.paused_until) - Date.parse(state.last_error_at)) / 60_000),
        status === 410 ? 60 : 50,
      );
      await host.call('POST /events', buildNote(`after-${status}`));
      await eventually('an event that waits', async () => (await fetchSubscription('paused')).waiting === 1);
      assert.ok(!responsesById.has(`after-${status}`));
      assert.equal(
        (await admin('PUT /services/paused/subscription', subscription, IF_EXISTS)).paused_until,
        undefined,
      );
      await eventually('the event that waited', () => responsesById.has(`after-${status}`));
      await waitUntilEmpty();
    }
  });

  test('numbers arrive as they were sent, in every mode and with every delivery method', async () => {
    const host = await registerEchoService('digits');
    const data = '{"sum":12345678901234567.89,"2":[0.1234567890123456789012,1.10,1E5]}';
    const event = (id: string) =>
      `{"specversion":"1.0","source":"/","id":"${id}","type":"Note",\n"data": ${data}}`;
    const binary = (id: string) => ({
      'ce-specversion': '1.0',
      'ce-source': '/',
      'ce-type': 'Note',
      'ce-id': id,
    });
    await host.call('POST /events', event('structured'));
    await host.call('POST /events', `[${event('batched')}]`);
    await host.call('POST /events', data, { ...binary('"quoted"'), traceparent: TRACE, tracestate: 'a=b' });
    const nats = await host.login();
    const publish = (body: string, extraHeaders: Record<string, string> = {}) => {
      const natsHeaders = headers();
      for (const [name, value] of Object.entries(extraHeaders)) natsHeaders.set(name, value);
      return jetstream(nats).publish('colonnade.publish.v1.digits', body, { headers: natsHeaders });
    };
    await publish(event('nats'));
    await publish(data, {
      ...binary('nats-binary'),
      'ce-datacontenttype': 'application/json',
      'CE-Region': 'süd',
    });
    await assert.rejects(publish(`[${event('never')}]`), /can hold only one event/u);
    await eventually('five events', async () => (await fetchSubscription('digits')).waiting === 5);
    const first = await (await jetstream(nats).consumers.get('INBOX_digits', 'digits')).next();
    await first?.ackAck();
    await nats.close();
    assert.equal(first?.headers?.get('Content-Type'), 'application/cloudevents+json');
    const pulled = await host.call('POST /events/next');
    const listed = await admin('GET /events?match=digits:*');
    for (const output of [first?.string() + pulled.text, listed.text])
      assert.equal(output.split(`"data":${data}`).length, 6, output);
    const [, , quoted, , last] = listed.items.map((entry: { event: object }) => entry.event);
    assert.deepEqual(
      [quoted.id, quoted.tracestate, last.id, last.region],
      ['quoted', 'a=b', 'nats-binary', 'süd'],
    );
  });

  test("a publisher's trace reaches the subscriber while tracing is off", async () => {
    const host = await registerEchoService('traced');
    await host.call('POST /events', buildNote('short'), { traceparent: TRACE, tracestate: 'a=b' });
    assert.partialDeepStrictEqual(await host.receive(1), [{ traceparent: TRACE, tracestate: 'a=b' }]);
  });

  test('a dataschema is delivered as sent, with a warning unless it is a URI', async () => {
    const host = await registerEchoService('described');
    const schemas = ['https://shop.example/order.json#v1', 'urn:shop:order', 5, 'order.json', 'urn:a b'];
    const { items } = await host.call(
      'POST /events',
      schemas.map((dataschema, index) => ({
        ...buildNote(`d${index}`),
        specversion: '1.0',
        source: '/',
        dataschema,
      })),
    );
    assert.deepEqual(
      items.map(({ warnings }: { warnings?: string[] }) => /^dataschema: .*URI/u.test(String(warnings))),
      [false, false, true, true, true],
    );
    assert.deepEqual(
      (await host.receive(5)).map((event) => event.dataschema),
      schemas,
    );
  });

  test('a CloudEvent is not given data or a content type that it lacked, and questionable input gets a warning', async () => {
    const host = await registerEchoService('bare');
    const variants = [{}, { data_base64: 'AP8=' }, { data: null, wide: 2 ** 31 }];
    const { items } = await host.call(
      'POST /events',
      variants.map((overrides, index) => ({
        ...buildNote(`b${index}`),
        specversion: '1.0',
        source: '/',
        ...overrides,
      })),
    );
    assert.match(items[2].warnings[0], /^wide: .*32 bits/u);
    assert.deepEqual(
      (await host.receive(3)).map((event) =>
        Object.keys(event)
          .filter((name) => /^data|^colonnade/u.test(name))
          .sort(),
      ),
      [[], ['data_base64'], ['data', 'datacontenttype']],
    );
    const events = ['bare:*', 'baer:*', 'bare:ordr.*'];
    const { warnings } = await admin('PUT /services/bare/subscription', { events }, IF_EXISTS);
    assert.match(
      warnings.join('\n'),
      /^[^\n]*baer:\*; the services are: .*bare.*\n.*ordr\.\*; the types are: bare:Note, bare:order$/u,
    );
  });

  test('CloudEvents arrive with their extensions and data, in every mode', async () => {
    const host = await registerEchoService('modes');
    const event = (id: string, overrides: object = {}) =>
      new CloudEvent<unknown>({
        ...buildNote(id),
        source: '/eu',
        traceparent: TRACE,
        data: { n: 1 },
        ...overrides,
      });
    const bytes = { datacontenttype: 'image/png', data: Buffer.from([0, 255]) };
    for (const { body, headers: requestHeaders } of [
      HTTP.structured(event('structured')),
      HTTP.binary(event('binary')),
      HTTP.binary(event('text', { datacontenttype: 'text/plain', data: '007' })),
      HTTP.binary(event('bytes', bytes)),
      HTTP.binary(event('empty', { data: undefined })),
      {
        body: [event('twin'), new CloudEvent({ ...buildNote('twin'), source: '/us', data: { n: 1 } })],
        headers: { 'content-type': 'application/cloudevents-batch+json', traceparent: TRACE },
      },
    ]) {
      const response = await host.call('POST /events', body, requestHeaders);
      assert.equal(response.status, 201, response.text);
    }
    const receivedEvents = await host.receive(7);
    assert.deepEqual(
      receivedEvents.map(({ data, data_base64 }) => data_base64 ?? data),
      [{ n: 1 }, { n: 1 }, '007', 'AP8=', undefined, { n: 1 }, { n: 1 }],
    );
    for (const receivedEvent of receivedEvents)
      assert.equal(new CloudEvent(receivedEvent).traceparent, TRACE);
    assert.equal(receivedEvents[0]?.source, 'urn:colonnade:service:modes#/eu');
    const refused = await host.call('POST /events', [
      buildNote('good'),
      event('bad', { colonnadeunset: 'data' }),
    ]);
    assert.deepEqual([refused.status, refused.field], [422, '1.colonnadeunset']);
    for (const size of [70_000, 530_000])
      assert.match(
        (await host.call('POST /events', { ...buildNote('large'), data: 'x'.repeat(size) })).detail,
        /65536 bytes/u,
      );
    const first = await admin('GET /events?match=modes:*&limit=4');
    assert.equal(first.items?.length, 4, first.text);
    assert.equal((await admin(`GET /events?match=modes:*&cursor=${first.next_cursor}`)).items.length, 3);
    assert.deepEqual((await admin('GET /events?since=9999-01-01T00:00:00Z')).items, []);
  });

  test('over NATS a service publishes its own types and reads its inbox, until it is revoked', async () => {
    const host = await registerEchoService('native');
    const nats = await host.login();
    const publish = (body: string) => jetstream(nats).publish('colonnade.publish.v1.native', body);
    const order = '{"id":"1","type":"order","data":{"total":9007199254740993,"a":1.0}}';
    assert.deepEqual([(await publish(order)).duplicate, (await publish(order)).duplicate], [false, true]);
    await assert.rejects(publish('{"id":"2","type":"other"}'), /may not publish/u);
    await assert.rejects(publish('{"id":"2","type":"order","data":{}}'), /total/u);
    await assert.rejects(publish('{'), /not valid JSON/u);
    const inbox = await jetstream(nats).consumers.get('INBOX_native', 'native');
    assert.match(String((await inbox.next())?.string()), /"data":\{"total":9007199254740993,"a":1\.0\}/u);
    assert.equal((await inbox.next())?.info.deliveryCount, 2);
    await admin(`DELETE /services/native/enrolments/${host.enrolment}`);
    await nats.closed();
    await assert.rejects(host.login(), /Authorization/u);
    assert.equal((await withToken(host.key)('POST /identity/token')).status, 401);
  });

  test('a service can use only its own name', async (t) => {
    const host = await registerEchoService('one');
    const otherHost = await registerEchoService('other');
    for (const [user, key] of [
      ['other', host.key],
      ['one', `${host.key}0`],
      ['one', host.token],
      ['', ''],
    ] as const)
      await assert.rejects(login(user, key), /Authorization/u);
    const nats = await host.login();
    t.after(() => nats.close());
    const claimed = headers();
    claimed.set(
      'Nats-Request-Info',
      JSON.stringify({ acc: 'OUTSIDE', user: `other/${otherHost.enrolment}` }),
    );
    await jetstream(nats).publish('colonnade.publish.v1.one', JSON.stringify(buildNote('mine')), {
      headers: claimed,
    });
    await eventually('the event', async () => (await fetchSubscription('one')).waiting === 1);
    nats.publish('$JS.API.CONSUMER.MSG.NEXT.INBOX_one.one', '1', { reply: 'colonnade.publish.v1.other' });
    await nats.flush();
    await otherHost.call('POST /events', buildNote('own'));
    assert.deepEqual(listIds(await otherHost.receive(1)), ['own']);
    assert.equal((await admin('GET /events?match=other:*')).items.length, 1);
    assert.doesNotMatch((await admin('GET /services')).text, /colk_/u);
  });

  test("a scope limits Colonnade's events, and no event contains a value", async () => {
    const estate = createEstateWriter(world.api);
    await estate.collection('web');
    await estate.collection('shop', 'web');
    const scoped = await register('scoped', {
      subscription: {
        events: ['pillar.*', 'master.*'],
        scope: { collections: ['web'], name_prefixes: ['app_'] },
      },
    });
    const unscoped = await register('whole', { subscription: { events: ['pillar.created'] } });
    const shop = { tgt_type: 'collection', collection_id: 'shop' };
    await world.addMaster('east');
    await estate.pillar({ tgt_type: 'root' }, 'app_root', 'canary');
    await estate.pillar(shop, 'hidden', 'canary', true);
    const { pid } = await estate.pillar(shop, 'app_port', 'canary');
    assert.equal((await admin(`POST /pillars/${pid}/rename`, { name: 'hidden_too' }, IF_EXISTS)).status, 200);
    const receivedEvents = await scoped.receive(2);
    assert.deepEqual(
      receivedEvents.map(({ type }) => type),
      ['colonnade.pillar.created.v1', 'colonnade.pillar.renamed.v1'],
    );
    assert.doesNotMatch(JSON.stringify(receivedEvents), /hidden|app_root/u);
    assert.doesNotMatch(JSON.stringify(await unscoped.receive(3)), /canary/u);
  });

  test('a full inbox delays no other service and loses nothing; a new subscription starts empty', async () => {
    const quick = await registerEchoService('quick');
    const subscription = { events: ['quick:Note'] };
    const slow = await register('slow', { subscription });
    const notes = Array.from({ length: 50 }, (_, i) => buildNote(`n${i}`));
    await quick.call('POST /events', notes);
    assert.deepEqual(listIds(await quick.receive(50)), listIds(notes));
    await eventually('a full inbox', async () => (await fetchSubscription('slow')).is_full);
    assert.equal((await fetchSubscription('slow')).waiting, 20);
    await eventually(
      'the others counted',
      async () => (await fetchSubscription('slow')).waiting_in_streams === 30,
    );
    assert.ok(Date.parse((await fetchSubscription('slow')).first_expires_at) > Date.now() + 6 * 86_400_000);
    assert.match((await admin('GET /health')).text, /The inbox of slow is full/u);
    assert.equal((await admin('PUT /services/slow', { types: [] }, IF_EXISTS)).status, 200);
    assert.deepEqual(listIds(await slow.receive(50)), listIds(notes));
    await quick.call('POST /events', buildNote('old'));
    await admin('DELETE /services/slow/subscription', undefined, IF_EXISTS);
    assert.equal((await slow.call('POST /events/next')).status, 404);
    await admin('PUT /services/slow/subscription', subscription, IF_EXISTS);
    await quick.call('POST /events', buildNote('new'));
    assert.deepEqual(listIds(await slow.receive(1)), ['new']);
  });

  test("the exchange's key gives no access to Colonnade's own NATS", async () => {
    const key = readFileSync(`${world.stack.dir}/secrets/exchange-key`, 'utf8').trim();
    const logger = { info() {}, warn() {}, error() {} };
    const unused = {
      logger,
      replicas: 1,
      attemptsS: [1],
      authenticate: async () => undefined,
      onPublication() {},
    };
    await assert.rejects(
      connectExchange({ servers: world.stack.nats.url, key, fitness: undefined, ...unused }),
      /does not accept/u,
    );
  });

  test('a subscription is exported and imported with its service', async () => {
    await registerEchoService('exported');
    const exportText = await (await world.api.stream('GET', '/export?secrets=omit&format=json', {})).text();
    const line =
      exportText.split('\n').find((candidate) => candidate.includes('"exported"')) ?? assert.fail(exportText);
    const response = await admin('POST /import', line.replace('"exported"', '"imported"'), {
      'content-type': 'application/x-ndjson',
    });
    assert.deepEqual((await fetchSubscription('imported')).events, ['exported:*'], response.text);
  });

  test('a subscription that cannot work is refused with the reason', async () => {
    for (const [subscription, expectedDetail] of [
      [{ events: ['order.placed'] }, /write SERVICE:TYPE/u],
      [{ events: ['*.created'] }, /can only end a type/u],
      [{ events: ['*'], webhook: origin.replace('http', 'https') }, /WEBHOOK_ORIGINS/u],
      [{ events: ['*'], webhook: origin.replace('//', '//a:b@') }, /user name or password/u],
    ] as const)
      assert.match(
        (await admin('POST /services', { id: 'never', types: [], subscription })).detail,
        expectedDetail,
      );
  });

  test('only the same host can repeat an enrolment, and its key works only for getting tokens', async () => {
    await register('patient', {});
    const enroll = withToken((await admin('POST /services/patient/enrolments')).token);
    const secret = 'a'.repeat(32);
    await enroll('POST /identity/enrol', { secret });
    const { key } = await enroll('POST /identity/enrol', { secret });
    for (const body of [{ secret: 'b'.repeat(32) }, undefined])
      assert.equal((await enroll('POST /identity/enrol', body)).status, 401);
    assert.equal((await withToken(key)('GET /identity')).status, 401);
    const { token } = await withToken(key)('POST /identity/token');
    assert.equal((await withToken(token)('GET /identity')).sub, 'service:patient');
  });

  test("wrong keys and other hosts do not count against a valid key's rate limit", async () => {
    const host = await register('rated', {});
    const otherHost = await register('rated-too', {});
    const fetchRemainingQuota = async (key: string) =>
      (await withToken(key)('POST /identity/token')).headers.get('ratelimit-remaining');
    await fetchRemainingQuota(host.key);
    for (const key of [otherHost.key, otherHost.key, `${host.key}0`]) await fetchRemainingQuota(key);
    assert.equal(await fetchRemainingQuota(host.key), '99999');
    assert.ok(Number(await fetchRemainingQuota(`${host.key}1`)) < 99_999);
  });

  test("a trusted platform's token works as a key, with configured or discovered public keys", async () => {
    await register('pods', {});
    const sign = (claims: object, key = platformKeys.privateKey) =>
      new SignJWT({ iss: origin, sub: 'web', aud: 'colonnade', exp: Date.now() / 1000 + 600, ...claims })
        .setProtectedHeader({ alg: 'RS256' })
        .sign(key);
    const invalidTokens = await Promise.all([
      ...[{ sub: 'db' }, { aud: 'other' }, { iss: 'other' }, { exp: 1 }, { exp: undefined }].map((claims) =>
        sign(claims),
      ),
      sign({}, (await generateKeyPair('RS256')).privateKey),
    ]);
    for (const keys of [{ jwks }, {}]) {
      const { id, key_prefix: prefix } = await admin('POST /services/pods/trusts', {
        issuer: origin,
        subject: 'web',
        audience: 'colonnade',
        ...keys,
      });
      const key = prefix + (await sign({}));
      assert.equal((await withToken(key)('POST /identity/token')).status, 201);
      await (await login('pods', key)).close();
      for (const token of invalidTokens)
        assert.equal((await withToken(prefix + token)('POST /identity/token')).status, 401);
      await admin(`DELETE /services/pods/enrolments/${id}`);
      assert.equal((await withToken(key)('POST /identity/token')).status, 401);
    }
  });
});

/** Adds a hook that exits with the status of `script`. `$FLAG` is a file that the test may create. */
async function addHook(event: string, script: string) {
  const file = path.join(world.stack.hooksDir, event, '20-test');
  const flag = path.join(world.stack.dir, event);
  await writeFile(file, `#!/bin/sh\nFLAG='${flag}'\n${script}\n`, { mode: 0o755 });
  return { flag, [Symbol.asyncDispose]: () => rm(file) };
}

test('a generation shows its progress and its cause, and subscribers are told when it finishes', async () => {
  await using gate = await addHook(
    'policy-generation-node-ready',
    'until [ -e "$FLAG" ]; do sleep 0.1; done',
  );
  await waitForVetoHook(world.api);
  const host = await register('watcher', { subscription: { events: ['generation.finished'] } });
  await world.addMaster('west');
  await createEstateWriter(world.api).minion('west', 'web-1', []);
  const running = await eventually('the hook', async () => {
    const current = (await admin('GET /generations/current')).running;
    return current?.step === 'Run node ready hooks' && current;
  });
  assert.deepEqual([running.minions, running.done], [1, 0]);
  await writeFile(gate.flag, '');
  const finishedEvent = await eventually('its event', async () =>
    (await host.receive(1)).find(({ id }) => id === running.id),
  );
  assert.equal(finishedEvent.data.updated_count, 1);
  assert.match((await admin(`GET /generations/${running.id}`)).causes[0], /^\w+\.\w+ \S+ at clock \d+$/u);
});

test("an admin can rerun the hooks for a service's event, even after it has left the stream", async () => {
  const host = await registerEchoService('hooked');
  await using failing = await addHook(
    'external-event',
    '[ "$COLONNADE_EVENT_SERVICE" != hooked ] || { echo "$COLONNADE_EVENT_JSON" > "$FLAG.json"; mv "$FLAG" "$FLAG.done"; }',
  );
  await host.call('POST /events', { ...buildNote('h'), specversion: '1.0', source: '/eu', region: 'west' });
  await eventually('the dead letter', async () =>
    (await readFile(world.stack.hooks.logFile, 'utf8')).includes('dead letter'),
  );
  await eventually('its problem', async () =>
    /has given up on the hooks of 1 event/u.test((await admin('GET /health')).text),
  );
  await writeFile(failing.flag, '');
  const [{ number }] = (await admin('GET /events?match=hooked:*')).items;
  await host.receive(1);
  await withStreams('pillar-api', (streams) =>
    streams.purge('EVENTS_EXTERNAL', { filter: serviceEventSubject('hooked', '>') }),
  );
  assert.equal((await admin(`POST /events/${number}/retry-hooks`)).status, 202);
  await eventually('the hook', () => existsSync(`${failing.flag}.done`));
  assert.equal(JSON.parse(await readFile(`${failing.flag}.json`, 'utf8')).region, 'west');
  const { items } = await admin('GET /hooks/runs?event=external-event');
  assert.equal(
    items.find((run: { event_id: string }) => run.event_id === 'h').subject,
    'urn:colonnade:service:hooked#/eu/',
  );
  const gone = await eventually('the end of the copy', async () => {
    const response = await admin(`POST /events/${number}/retry-hooks`);
    return response.status === 404 && response;
  });
  assert.match(gone.detail, /expired or was removed to make room/u);
  const { nats, secrets, dir } = world.stack;
  const env = {
    HOME: dir,
    COLONNADE_NATS_URL: nats.url,
    COLONNADE_NATS_NKEY_FILE: secrets.busNkeyFiles.operator,
  };
  const deadLetterArgs = [getProgramPath('colonnade'), 'events', 'dead', '--service', 'hooked', '--json'];
  const { stdout } = await promisify(execFile)(process.execPath, deadLetterArgs, { env });
  const letters = stdout.trim().split('\n');
  assert.ok(
    letters.every((line) => JSON.parse(line).retried_at),
    stdout,
  );
});

test('a scope includes a deleted collection, but not one with the same id elsewhere', async () => {
  const estate = createEstateWriter(world.api);
  const remove = async (route: string) =>
    assert.equal((await admin(`DELETE ${route}`, undefined, IF_EXISTS)).status, 204);
  for (const id of ['inside', 'outside']) await estate.collection(id);
  const host = await registerEchoService('behind', {
    events: ['behind:*', 'pillar.*', 'collection.deleted'],
    scope: { collections: ['inside'] },
  });
  // Fill the inbox, so that the events are selected only after the deletions.
  await host.call(
    'POST /events',
    Array.from({ length: 20 }, (_, i) => buildNote(`n${i}`)),
  );
  await eventually('a full inbox', async () => (await fetchSubscription('behind')).is_full);
  for (const top of ['outside', 'inside']) {
    await estate.collection('twig', top);
    await estate.collection('leaf', 'twig');
    const { pid } = await estate.pillar({ tgt_type: 'collection', collection_id: 'leaf' }, top, 'x');
    for (const route of [`/pillars/${pid}`, '/collections/leaf', '/collections/twig']) await remove(route);
  }
  await estate.collection('leaf', 'outside');
  await remove('/collections/inside');
  const receivedEvents = (await host.receive(21)).slice(20);
  while (receivedEvents.at(-1)?.data.id !== 'inside') receivedEvents.push(...(await host.receive(1)));
  assert.deepEqual(
    receivedEvents.map(({ type, data }) => `${type} ${data.id ?? data.name}`),
    [
      ...['created', 'deleted'].map((action) => `colonnade.pillar.${action}.v1 inside`),
      ...['leaf', 'twig', 'inside'].map((id) => `colonnade.collection.deleted.v1 ${id}`),
    ],
  );
});

test('a subscriber to pillars is told about imports, and about collections that enter or leave its scope', async () => {
  const estate = createEstateWriter(world.api);
  const move = async (id: string, parent_id: string) =>
    assert.equal((await admin(`PATCH /collections/${id}`, { parent_id }, IF_EXISTS)).status, 200);
  const importRecords = async (...records: object[]) => {
    const lines = records.map((record) => JSON.stringify(record)).join('\n');
    const response = await admin('POST /import', lines, { 'content-type': 'application/x-ndjson' });
    assert.equal(response.status, 200, response.text);
  };
  const toCollectionTarget = (collection_id: string) => ({ tgt_type: 'collection', collection_id });
  const pillar = (target: object) => ({ kind: 'pillar', ...target, name: 'loaded', value: 1 });
  for (const id of ['ours', 'theirs']) await estate.collection(id);
  for (const id of ['shelf', 'box']) await estate.collection(id, 'ours');
  await estate.collection('bag', 'box');
  const host = await registerEchoService('keeper', {
    events: ['keeper:*', 'pillar.*'],
    scope: { collections: ['ours'] },
  });
  const everything = await register('unscoped', { subscription: { events: ['pillar.*'] } });
  // Fill the inbox, so that the events are selected only after the last move.
  await host.call(
    'POST /events',
    Array.from({ length: 20 }, (_, i) => buildNote(`n${i}`)),
  );
  await eventually('a full inbox', async () => (await fetchSubscription('keeper')).is_full);
  await importRecords(pillar({ tgt_type: 'root' }));
  await importRecords(pillar(toCollectionTarget('bag')), pillar(toCollectionTarget('theirs')));
  await move('box', 'shelf');
  await move('box', 'theirs');
  await estate.pillar(toCollectionTarget('bag'), 'while_away', 1n);
  await importRecords({ kind: 'collection', id: 'box', name: 'box', parent_id: 'ours' });
  await estate.pillar(toCollectionTarget('bag'), 'back', 1n);
  await importRecords({ kind: 'collection', id: 'box', name: 'box', parent_id: 'theirs' });
  const receivedEvents = (await host.receive(25)).slice(20);
  assert.deepEqual(
    receivedEvents.map(({ type }) => type.split('.').slice(1, 3).join('.')),
    ['estate.imported', 'collection.updated', 'collection.updated', 'pillar.created', 'collection.updated'],
  );
  const [imported, left, entered, created, leftAgain] = receivedEvents.map(({ data }) => data);
  assert.deepEqual(Object.keys(imported ?? {}), ['import_id', 'scopes']);
  assert.match(String(imported?.scopes), /^collection:bag;[^,]+$/u);
  assert.deepEqual(left, { id: 'box', from: { parent_id: 'shelf' } });
  assert.deepEqual([entered?.parent_id, created?.name], ['ours', 'back']);
  assert.deepEqual(leftAgain, { id: 'box', from: { parent_id: 'ours' } });
  assert.doesNotMatch(JSON.stringify(receivedEvents), /theirs|while_away/u);
  assert.deepEqual(
    (await everything.receive(4)).map(({ type }) => type.split('.')[1]),
    ['estate', 'estate', 'pillar', 'pillar'],
  );
});

describe('a small stream', () => {
  const CAPACITY = 512 * 1024;
  const data = 'x'.repeat(CAPACITY / 32);
  const buildLargeEvent = (id: string) => ({ ...buildNote(id), data });
  /** Publishes enough events to fill the stream `times` over, while the service receives them. */
  const passThrough = async (host: EnrolledHost, times: number) => {
    const ids = Array.from({ length: 32 * times }, (_, i) => `${times}-${i}`);
    // A publisher waits only a few seconds for space, so the subscriber's job must already be running.
    await host.call('POST /events', buildNote('first'));
    await eventually('the first event', async () => (await fetchSubscription(host.id)).waiting === 1);
    const publish = async () => {
      for (let offset = 0; offset < ids.length; offset += 4) {
        const response = await host.call('POST /events', ids.slice(offset, offset + 4).map(buildLargeEvent));
        assert.equal(response.status, 201, response.text);
      }
    };
    const [receivedEvents] = await Promise.all([host.receive(ids.length + 1), publish()]);
    assert.deepEqual(listIds(receivedEvents).sort(), [...ids, 'first'].sort());
  };
  /** Fills the inbox of a new subscriber, which receives nothing until the test says so. */
  const fillInbox = async (id: string) => {
    const host = await registerEchoService(id);
    await host.call(
      'POST /events',
      Array.from({ length: 20 }, (_, i) => buildNote(`n${i}`)),
    );
    await eventually('a full inbox', async () => (await fetchSubscription(id)).is_full);
    return host;
  };
  before(() =>
    withStreams('provisioner', (streams) => streams.update('EVENTS_EXTERNAL', { max_bytes: CAPACITY })),
  );

  test('carries ten times its capacity without refusing a publisher or losing an event', async () => {
    await passThrough(await registerEchoService('flow'), 10);
  });

  test('refuses only the service whose subscriber is offline, and that subscriber gets every accepted event', async () => {
    const stalledHost = await fillInbox('away');
    const steadyHost = await registerEchoService('steady');
    const accepted: string[] = [];
    for (;;) {
      const id = `a${accepted.length}`;
      const { status, detail } = await stalledHost.call('POST /events', buildLargeEvent(id));
      if (status !== 201) {
        assert.match(detail, /EVENTS_EXTERNAL is full for away: the subscriber away .*EVENTS_MAX_MIB/u);
        break;
      }
      assert.ok(accepted.push(id) < 32);
    }
    const metrics = await fetch(`${world.stack.api.url}/metrics`, {
      headers: { authorization: `Bearer ${world.stack.secrets.adminToken}` },
    });
    assert.match(await metrics.text(), /service_events_total\{outcome="stream_full"/u);
    await passThrough(steadyHost, 1);
    assert.equal((await fetchSubscription('away')).waiting_in_streams, accepted.length);
    const receivedEvents = await stalledHost.receive(20 + accepted.length);
    assert.equal((await stalledHost.call('POST /events', buildLargeEvent('last'))).status, 201);
    assert.deepEqual(listIds([...receivedEvents, ...(await stalledHost.receive(1))]).slice(20), [
      ...accepted,
      'last',
    ]);
  });

  test('a manual purge shows up as a gap in an inbox that was behind', async () => {
    const host = await fillInbox('purged');
    await host.call('POST /events', [buildNote('gone'), buildNote('gone-too')]);
    await eventually(
      'both counted',
      async () => (await fetchSubscription('purged')).waiting_in_streams === 2,
    );
    await withStreams('pillar-api', (streams) => streams.purge('EVENTS_EXTERNAL'));
    const gap = (await host.receive(21)).at(-1);
    assert.deepEqual([gap?.type, gap?.data.missed_at_most], ['colonnade.subscription.gap.v1', 2]);
  });
});
