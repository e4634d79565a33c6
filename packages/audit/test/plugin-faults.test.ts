import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { after, before, beforeEach, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, decodeAuditMessage } from '@colonnade/contracts';
import {
  compileTestPolicy,
  type RealBus,
  readMessages,
  readRecords,
  removeStream,
  restoreStream,
  startApp,
  startRealBus,
  type TestApp,
} from '@colonnade/test-support/audit/app';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { FastifyInstance } from 'fastify';

let bus: RealBus;
let api: Bus;
let handled = 0;
let exported: Readable | undefined;

before(async () => {
  bus = await startRealBus();
  api = await bus.connectAs('pillar-api');
});
after(() => bus[Symbol.asyncDispose]());
beforeEach(() => {
  handled = 0;
});

function addRoutes(app: FastifyInstance): void {
  const handler = async (request: { headers: Record<string, unknown> }) => {
    handled += 1;
    if (request.headers['x-cut'] !== undefined) await removeStream(bus);
    return 'the answer';
  };
  app.post('/pillars', handler);
  app.put('/pillars/:pid', { config: { audit: { startsEarly: true } } }, async (request) => {
    handled += 1;
    if (request.headers['x-fail'] !== undefined) throw new ColonnadeError('not_found', 'no such pillar');
    return 'the answer';
  });
  app.get('/pillars/:pid', handler);
  app.post('/pillars/:pid/reveal', { config: { audit: { floor: true } } }, handler);
  app.get('/export', { config: { audit: { floor: true } } }, async (_, reply) => {
    await removeStream(bus);
    exported = Readable.from(['the estate']);
    return reply.send(exported);
  });
}

const startTestApp = async (options: Partial<Parameters<typeof startApp>[0]> = {}): Promise<TestApp> =>
  startApp({ bus: api, addRoutes, ...options });

const send = (app: TestApp, method: string, path: string, headers: Record<string, string> = {}) =>
  fetch(new URL(path, app.url), { method, headers });

/** Calls `run` while the stream does not exist, then creates a new, empty stream. */
async function withoutStream(run: () => Promise<void>): Promise<void> {
  await removeStream(bus);
  try {
    await run();
  } finally {
    await restoreStream(bus);
  }
}

const readStages = async () =>
  (await readRecords(bus)).map(({ stage, responseStatus }) => [stage, responseStatus?.code]);

describe('while the stream cannot store records', () => {
  test('a write is refused before its handler runs, and the refusal is recorded later', async () => {
    await using app = await startTestApp();
    await withoutStream(async () => {
      const response = await send(app, 'POST', '/pillars', { 'audit-id': 'refused' });
      assert.equal(response.status, 500);
      assert.equal(response.headers.get('audit-id'), 'refused');
      assert.equal(((await response.json()) as { code: string }).code, 'audit_unavailable');
      assert.equal(handled, 0);
    });
    const lateRecord = await waitFor('the record', async () => (await readRecords(bus))[0]);
    assert.deepEqual(
      [lateRecord.stage, lateRecord.responseStatus?.code, lateRecord.auditID],
      ['ResponseComplete', 500, 'refused'],
    );
    assert.equal(app.calls.filter(({ method }) => method === 'rejected').length, 1);
  });

  test('a handler that starts early runs, but the refusal replaces its result or its error', async () => {
    await using app = await startTestApp();
    await withoutStream(async () => {
      for (const headers of [undefined, { 'x-fail': 'yes' }]) {
        const response = await send(app, 'PUT', '/pillars/p1', headers);
        assert.equal(((await response.json()) as { code: string }).code, 'audit_unavailable');
      }
      assert.equal(handled, 2);
    });
  });

  test('blocking mode continues, and stores the missing records later', async () => {
    await using app = await startTestApp({ mode: 'blocking' });
    await withoutStream(async () => {
      assert.equal((await send(app, 'POST', '/pillars')).status, 200);
      assert.equal(handled, 1);
    });
    await waitFor('both records', async () => (await readRecords(bus)).length === 2);
    assert.deepEqual(
      (await readStages()).sort(),
      [
        ['RequestReceived', undefined],
        ['ResponseComplete', 200],
      ].sort(),
    );
  });

  test('reads continue by default, and their records are batched', async () => {
    await using app = await startTestApp();
    await withoutStream(async () => {
      for (let i = 0; i < 20; i += 1) assert.equal((await send(app, 'GET', '/pillars/1')).status, 200);
    });
    await waitFor('all records', async () => (await readRecords(bus)).length === 40);
    const messages = await readMessages(bus);
    assert.ok(messages.length < 10, `${messages.length} messages`);
    assert.ok(messages.some((message) => decodeAuditMessage(message).length > 1));
  });

  test('no setting and no policy lets a reveal go unrecorded', async () => {
    await using app = await startTestApp({ mode: 'batch', policy: compileTestPolicy('- level: None') });
    await withoutStream(async () => {
      assert.equal((await send(app, 'POST', '/pillars/1/reveal')).status, 500);
      assert.equal(handled, 0);
    });
  });
});

test('a reveal is withheld if its final record cannot be stored, and the record is stored later', async () => {
  await removeStream(bus);
  await restoreStream(bus);
  await using app = await startTestApp();
  const response = await send(app, 'POST', '/pillars/1/reveal', { 'x-cut': '1' });
  assert.equal(response.status, 500);
  assert.equal(handled, 1);
  assert.doesNotMatch(await response.text(), /the answer"/u);
  await restoreStream(bus);
  const lateRecord = await waitFor('the record', async () => (await readRecords(bus))[0]);
  assert.deepEqual([lateRecord.stage, lateRecord.responseStatus?.code], ['ResponseComplete', 200]);
});

test('a streamed response is withheld and destroyed if its record cannot be stored', async () => {
  await removeStream(bus);
  await restoreStream(bus);
  await using app = await startTestApp();
  const response = await send(app, 'GET', '/export');
  assert.equal(response.status, 500);
  assert.doesNotMatch(await response.text(), /estate"?$/u);
  assert.equal(exported?.destroyed, true);
  await restoreStream(bus);
});

test('a write gets its response even if its final record cannot be stored, and the record is stored later', async () => {
  await removeStream(bus);
  await restoreStream(bus);
  await using app = await startTestApp();
  const response = await send(app, 'POST', '/pillars', { 'x-cut': '1' });
  assert.deepEqual([response.status, await response.text()], [200, 'the answer']);
  await restoreStream(bus);
  await waitFor('the record', async () => (await readRecords(bus)).length === 1);
});

test('a policy of None still records both stages of a reveal at Metadata', async () => {
  await removeStream(bus);
  await restoreStream(bus);
  const policy = compileTestPolicy('- level: None', '  omitStages: [RequestReceived, ResponseComplete]');
  await using app = await startTestApp({ policy });
  await send(app, 'POST', '/pillars/1/reveal');
  await send(app, 'POST', '/pillars');
  const records = await readRecords(bus);
  assert.deepEqual(
    records.map(({ stage, level, objectRef }) => [stage, level, objectRef?.subresource]),
    [
      ['RequestReceived', 'Metadata', 'reveal'],
      ['ResponseComplete', 'Metadata', 'reveal'],
    ],
  );
});

test('a write is refused immediately while NATS is down, and accepted once it is back', async () => {
  await using isolatedBus = await startRealBus();
  const client = await isolatedBus.connectAs('pillar-api');
  let published = 0;
  const countingBus: Pick<Bus, 'publishDurable' | 'isConnected'> = {
    isConnected: () => client.isConnected(),
    publishDurable(message, call) {
      if (!client.isConnected()) published += 1;
      return client.publishDurable(message, call);
    },
  };
  await using app = await startTestApp({ bus: countingBus });
  assert.equal((await send(app, 'POST', '/pillars')).status, 200);
  await isolatedBus.nats.kill('SIGKILL');
  await waitFor('the connection to be lost', () => !client.isConnected());
  for (let i = 0; i < 5; i += 1) assert.equal((await send(app, 'POST', '/pillars')).status, 500);
  assert.equal(published, 0, 'nobody waits for a bus that is away');
  await isolatedBus.nats.restart();
  await waitFor('a write to be taken', async () => (await send(app, 'POST', '/pillars')).status === 200);
  const hasRecordedRefusals = async () =>
    (await readRecords(isolatedBus)).filter((record) => record.responseStatus?.code === 500).length >= 5;
  await waitFor('the refusals on record', hasRecordedRefusals);
});

test('a record whose acknowledgement is lost is resent, and stored only once', async () => {
  let lostAcks = 0;
  const ackLosingBus: Pick<Bus, 'publishDurable' | 'isConnected'> = {
    isConnected: () => true,
    async publishDurable(message, call) {
      const ack = await api.publishDurable(message, call);
      lostAcks += 1;
      if (lostAcks > 1) return ack;
      throw new ColonnadeError('bus_unavailable', 'the acknowledgement is lost');
    },
  };
  const before = (await readRecords(bus)).length;
  {
    await using app = await startTestApp({ bus: ackLosingBus, mode: 'blocking' });
    assert.equal((await send(app, 'POST', '/pillars')).status, 200);
    await waitFor('both records', async () => lostAcks >= 3);
  }
  const stages = (await readRecords(bus)).slice(before).map(({ stage }) => stage);
  assert.deepEqual(stages.sort(), ['RequestReceived', 'ResponseComplete']);
});

test('records in shared messages are stored only once when acknowledgements are lost', async () => {
  const counts: number[] = [];
  const ackLosingBus: Pick<Bus, 'publishDurable' | 'isConnected'> = {
    isConnected: () => true,
    async publishDurable(message, call) {
      const ack = await api.publishDurable(message, call);
      if (ack.duplicate) return ack;
      counts.push(decodeAuditMessage(message.payload).length);
      throw new ColonnadeError('bus_unavailable', 'the acknowledgement is lost');
    },
  };
  const before = (await readRecords(bus)).length;
  const ids = Array.from({ length: 20 }, (_, i) => `shared-${i}`);
  const allArrived = Promise.withResolvers<void>();
  let arrived = 0;
  const endTogether = async () => {
    if (++arrived === ids.length) allArrived.resolve();
    await allArrived.promise;
    return 'the answer';
  };
  {
    const routes = (app: FastifyInstance) => void app.post('/pillars', endTogether);
    await using app = await startTestApp({ bus: ackLosingBus, mode: 'blocking', addRoutes: routes });
    await Promise.all(ids.map((id) => send(app, 'POST', '/pillars', { 'audit-id': id })));
  }
  assert.ok(Math.max(...counts) > 1, 'no message was shared');
  const records = (await readRecords(bus)).slice(before);
  for (const id of ids) {
    const stages = records.filter(({ auditID }) => auditID === id).map(({ stage }) => stage);
    assert.deepEqual(stages, ['RequestReceived', 'ResponseComplete']);
  }
});

test("a response waits for its objects' records, and is withheld if its own is not stored", async () => {
  const storedResources: unknown[] = [];
  const ownRecordFailed = Promise.withResolvers<void>();
  let isRefusing = true;
  const unevenBus: Pick<Bus, 'publishDurable' | 'isConnected'> = {
    isConnected: () => true,
    async publishDurable(message, call) {
      const { stage, objectRef } = decodeAuditMessage(message.payload)[0] ?? assert.fail();
      if (stage === 'RequestReceived') return await api.publishDurable(message, call);
      if (objectRef?.resource === 'pillars') await ownRecordFailed.promise.then(() => delay(50));
      else if (isRefusing) {
        ownRecordFailed.resolve();
        throw new ColonnadeError('bus_unavailable', 'the record is refused');
      }
      const ack = await api.publishDurable(message, call);
      storedResources.push(objectRef?.resource);
      return ack;
    },
  };
  const routes = (app: FastifyInstance) =>
    void app.post('/imports', { config: { audit: { floor: true } } }, async ({ audit }) => {
      audit?.changed.push({ verb: 'create', objectRef: { resource: 'pillars', name: 'db' } });
      return 'the answer';
    });
  await using app = await startTestApp({ bus: unevenBus, addRoutes: routes });
  const response = await send(app, 'POST', '/imports');
  const storedFirst = [...storedResources];
  isRefusing = false;
  assert.deepEqual([response.status, storedFirst], [500, ['pillars']]);
  assert.doesNotMatch(await response.text(), /the answer/u);
  await waitFor("the request's own record", async () => storedResources.length === 2);
});
