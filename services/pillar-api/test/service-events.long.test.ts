import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connectInspector, DONE_VERDICT } from '@colonnade/bus';
import {
  decode,
  EVENTS_DEAD_STREAM,
  encode,
  eventsDeadSubject,
  getRolePermissions,
  HEADER_HOOKS_SUCCEEDED,
  LIMITS,
  OPERATIONS,
  SERVICE_EVENTS_STREAM,
  serviceEventHooksConsumer,
  serviceEventSubject,
  startCall,
  WORKLOAD_LIFETIME_S,
  zCloudEvent,
  zDeadLetter,
} from '@colonnade/contracts';
import { createApiClient } from '@colonnade/embedded';
import {
  type ApiWorld,
  assertProblem,
  readAuditRecords,
  requireEtag,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { resizeStream } from '@colonnade/test-support/streams';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { decodeJwt } from 'jose';
import { listRefusedEvents } from '../src/service-events/refused-events.ts';
import { createStreamCapacityManager } from '../src/service-events/stream-capacity.ts';

const MIB = 1024 * 1024;
const CANARY = 'canary-4711';
const ORDER = { type: 'object', required: ['total'], properties: { total: { type: 'integer' } } };
/** An audit policy that records all bodies. */
const POLICY = `
apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- level: RequestResponse
`;

describe('outside services', () => {
  let world: ApiWorld;
  const dir = tempDir('service-events');

  before(async () => {
    const file = path.join((await dir).path, 'policy.yaml');
    await writeFile(file, POLICY);
    world = await startApiWorld({
      env: { DENIALS_PER_MINUTE: '1000', AUDIT_POLICY_FILE: file },
      kmsEnv: { KMS_IDENTITY_AUDIENCES: 'kubernetes' },
    });
    await register('shop', [{ type: 'order.placed', schema: ORDER }, { type: 'order.paid' }]);
    await register('mill', [{ type: 'flour' }]);
  });
  after(async () => {
    await world[Symbol.asyncDispose]();
    await (await dir)[Symbol.asyncDispose]();
  });

  const createClient = (token: string, url = world.api.url) => createApiClient(url, token);
  const register = async (id: string, types: object[]) => {
    const created = await sendPlain(world.admin, 'POST', '/services', { id, types });
    assert.equal(created.status, 201, JSON.stringify(toPlainBody(created)));
  };
  const createEnrollment = async (service: string) =>
    toPlainBody(await world.admin.call('POST', `/services/${service}/enrolments`)) as {
      id: string;
      token: string;
    };
  const enroll = (enrollmentToken: string) => createClient(enrollmentToken).send('POST', '/identity/enrol');
  const createIdentity = async (service = 'shop') => {
    const { id, token: enrollmentToken } = await createEnrollment(service);
    return { id, token: String(toPlainBody(await enroll(enrollmentToken)).token) };
  };
  const publish = (token: string, event: object, url = world.api.url) =>
    sendPlain(createClient(token, url), 'POST', '/events', event);
  const readPublished = async (subjectFilter = '>') => {
    const range = { from: { afterSeq: 0 }, limit: LIMITS.pageRows, subject: subjectFilter };
    const stored = await (await world.bus.connectAs('pillar-api')).readStream(SERVICE_EVENTS_STREAM, range);
    return stored.map(({ subject, payload }) => ({ subject, event: decode(zCloudEvent, payload) }));
  };
  const countCopies = async ({ id, type }: { id: string; type: string }) =>
    (await readPublished(serviceEventSubject('shop', type))).filter(({ event }) => event.id === id).length;
  const readDeadLetters = async (service: string) => {
    await using inspector = await connectInspector({
      servers: world.bus.nats.url,
      nkeySeed: world.bus.getNkeySeed('operator'),
      name: 'test',
      logger: { info: () => {}, warn: () => {}, error: () => {} },
    });
    const deadLetters = await Array.fromAsync(inspector.readDeadLetters(EVENTS_DEAD_STREAM));
    return deadLetters.filter(({ source }) => source === service).map(({ letter }) => letter);
  };
  const decodePayload = ({ payload_b64 }: { payload_b64: string }) =>
    Buffer.from(payload_b64, 'base64').toString('utf8');

  test('a host enrolls once, gets a service identity for at most 15 minutes, and renews it', async () => {
    const { id, token: enrollmentToken } = await createEnrollment('shop');
    const responses = await Promise.all([enroll(enrollmentToken), enroll(enrollmentToken)]);
    assert.deepEqual(responses.map(({ status }) => status).sort(), [201, 401]);
    assertProblem(await enroll(enrollmentToken), 401, 'unauthorized');
    const winner = toPlainBody(responses.find(({ status }) => status === 201) ?? assert.fail());
    assert.deepEqual(winner.workload, { kind: 'service', service: 'shop' });
    const claims = decodeJwt(String(winner.token));
    assert.deepEqual([claims.sub, claims.sid], ['service:shop', id]);
    assert.ok(Number(claims.exp) - Number(claims.iat) <= WORKLOAD_LIFETIME_S);
    const renewed = await createClient(String(winner.token)).send('POST', '/identity/renew');
    assert.equal(
      toPlainBody(await createClient(String(toPlainBody(renewed).token)).send('GET', '/identity')).sub,
      'service:shop',
    );
    const serviceView = toPlainBody(await world.admin.send('GET', '/services/shop'));
    assert.ok((serviceView.enrolment_ids as string[]).includes(id));
  });

  test('a published event is stored once as a CloudEvent, no matter how often it is sent', async () => {
    const { id: enrollmentId, token } = await createIdentity();
    const event = { id: 'o-1', type: 'order.placed', subject: '/orders/1', data: { total: 42 } };
    const first = await publish(token, event);
    assert.deepEqual([first.status, toPlainBody(first)], [201, { id: 'o-1', duplicate: false }]);
    const otherToken = (await createIdentity()).token;
    const retries = await Promise.all([publish(token, event), publish(otherToken, event)]);
    for (const response of retries)
      assert.deepEqual([response.status, toPlainBody(response)], [200, { id: 'o-1', duplicate: true }]);
    // The same ID from another service is a different event.
    assert.equal(
      (await publish((await createIdentity('mill')).token, { id: 'o-1', type: 'flour' })).status,
      201,
    );
    const matches = (await readPublished()).filter(({ event: { id } }) => id === 'o-1');
    assert.deepEqual(
      matches.map(({ subject, event: { source } }) => [subject, source]),
      [
        ['colonnade.events-external.v1.shop.order.placed', 'urn:colonnade:service:shop'],
        ['colonnade.events-external.v1.mill.flour', 'urn:colonnade:service:mill'],
      ],
    );
    const { time, ...stored } = matches[0]?.event ?? assert.fail();
    assert.ok(Math.abs(Date.parse(time) - Date.now()) < 60_000);
    assert.deepEqual(
      { ...stored, data: { ...(stored.data as object) } },
      {
        specversion: '1.0',
        id: 'o-1',
        source: 'urn:colonnade:service:shop',
        type: 'order.placed',
        subject: '/orders/1',
        datacontenttype: 'application/json',
        clock: '0',
        incarnation: enrollmentId,
        data: { total: 42n },
      },
    );
  });

  test('a consumer sees each event once', async () => {
    const { token } = await createIdentity();
    for (let i = 0; i < 3; i += 1) await publish(token, { id: 'once', type: 'order.paid' });
    await publish(token, { id: 'last', type: 'order.paid' });
    const seen: string[] = [];
    const stop = new AbortController();
    const reader = await world.bus.connectAs('hook-runner');
    const reading = reader.consume(
      serviceEventHooksConsumer,
      {
        pull: () => ({ maxMessages: 10, maxBytes: MIB, waitMs: 200, fillMs: 0 }),
        confirm: true,
        onFailure: () => {},
        handle: async (batch) => {
          seen.push(...batch.map(({ payload }) => decode(zCloudEvent, payload).id));
          return batch.map(() => DONE_VERDICT);
        },
      },
      stop.signal,
    );
    await waitFor('the last event', async () => seen.includes('last'));
    stop.abort();
    await reading;
    assert.equal(seen.filter((id) => id === 'once').length, 1);
  });

  test('an event with an unregistered type or a schema violation is rejected and becomes a dead letter', async () => {
    const { token } = await createIdentity();
    const before = (await readPublished()).length;
    const cases = [
      [{ id: 'x', type: 'flour', data: 1 }, 403, 'forbidden', 'type', 'type_refused'],
      [{ id: 'x', type: 'order', data: 1 }, 403, 'forbidden', 'type', 'type_refused'],
      [{ id: 'x', type: 'order.placed' }, 422, 'unprocessable', 'data', 'schema_refused'],
      [
        { id: 'x', type: 'order.placed', data: { total: CANARY } },
        422,
        'unprocessable',
        'data.total',
        'schema_refused',
      ],
      [{ id: '', type: 'order.paid' }, 422, 'unprocessable', 'id', 'not_an_event'],
      [{ type: 'order.paid' }, 422, 'unprocessable', 'id', 'not_an_event'],
      [{ id: 'x', type: 'order.>' }, 422, 'unprocessable', 'type', 'not_an_event'],
      [{ id: 'x', type: 'order.paid', time: 'today' }, 422, 'unprocessable', 'time', 'not_an_event'],
      [{ id: 'x', type: 'order.paid', subject: 'a\0b' }, 422, 'unprocessable', 'subject', 'not_an_event'],
      [{ id: 'x', type: 'order.paid', extra: 1 }, 422, 'unprocessable', 'extra', 'not_an_event'],
      [
        { id: 'x', type: 'order.paid', data: 'x'.repeat(LIMITS.serviceEventBytes) },
        413,
        'too_large',
        'data',
        'too_large',
      ],
    ] as unknown as readonly (readonly [object, number, string, string, string])[];
    const ids: (string | null)[] = [];
    for (const [event, status, code, field] of cases) {
      const response = await publish(token, event);
      assertProblem(response, status, code, field);
      assert.ok(!JSON.stringify(toPlainBody(response)).includes(CANARY));
      ids.push(response.headers.get('audit-id'));
    }
    assert.equal((await readPublished()).length, before);
    const deadLetters = await readDeadLetters('shop');
    assert.deepEqual(
      deadLetters.map(({ reason }) => reason),
      cases.map(([, , , , reason]) => reason),
    );
    assert.deepEqual(
      deadLetters.map(({ audit_id }) => audit_id),
      ids,
    );
    const [first, , , fourth] = deadLetters;
    assert.equal(first?.subject, 'colonnade.events-external.v1.shop.flour');
    assert.equal(fourth?.detail, 'data.total: must be integer');
    assert.deepEqual(JSON.parse(decodePayload(fourth ?? assert.fail())), cases[3]?.[0]);
    const { beginning, ...envelope } = JSON.parse(decodePayload(deadLetters.at(-1) ?? assert.fail()));
    assert.deepEqual(envelope, { id: 'x', type: 'order.paid' }, 'a long event keeps its id');
    assert.match(beginning, /^\{"data":"x{3000,}…$/u);
    for (const letter of deadLetters) assert.ok(decodePayload(letter).length <= LIMITS.serviceEventDeadBytes);
    // An immediate retry creates no second dead letter.
    assertProblem(await publish(token, cases[0]?.[0] ?? {}), 403, 'forbidden');
    assert.equal((await readDeadLetters('shop')).length, cases.length);
  });

  test("if a schema marks a secret, none of the service's dead letters contain data", async () => {
    const schema = { properties: { pin: { type: 'integer', writeOnly: true } } };
    await register('bank', [{ type: 'paid', schema }, { type: 'seen' }]);
    const { token } = await createIdentity('bank');
    for (const event of [
      { id: 'b1', type: 'paid', data: { pin: CANARY } },
      { id: 'b2', type: 'padi', data: { pin: CANARY } },
      { id: 'b3', type: 'seen', dta: CANARY },
      { id: { pin: CANARY }, type: 'seen' },
    ])
      assert.ok([403, 422].includes((await publish(token, event)).status));
    const deadLetters = await readDeadLetters('bank');
    assert.deepEqual(
      deadLetters.map((letter) => JSON.parse(decodePayload(letter))),
      [{ id: 'b1', type: 'paid' }, { id: 'b2', type: 'padi' }, { id: 'b3', type: 'seen' }, { type: 'seen' }],
    );
    assert.ok(!JSON.stringify(deadLetters).includes(CANARY));
  });

  test('a service can use only its own routes', async () => {
    const { token } = await createIdentity();
    const serviceRoutes = new Set([
      'GET /identity',
      'GET /identity/pillars',
      'POST /identity/renew',
      'POST /events',
      'POST /events/next',
      'POST /events/ack',
      'POST /events/reject',
      'POST /events/delay',
    ]);
    for (const { method, path: url, permission } of OPERATIONS) {
      if (permission === 'anonymous') continue;
      const response = await createClient(token).send(method, url.replace(/:[a-z_]+/gu, 'nothing'));
      const name = `${method} ${url}`;
      if (serviceRoutes.has(name))
        assert.ok([200, 201, 400, 404].includes(response.status), `${name}: ${response.status}`);
      else assert.equal(response.status, 403, name);
    }
    const renew = (body: object) => sendPlain(createClient(token), 'POST', '/identity/renew', body);
    assertProblem(await renew({ minion: 'web-1' }), 403, 'forbidden');
    const foreign = String(toPlainBody(await renew({ audience: 'kubernetes' })).token);
    assertProblem(await publish(foreign, { id: 'f', type: 'order.paid' }), 401, 'unauthorized');
  });

  test('revoking an enrolment, removing a type or deleting a service takes effect on the next request', async () => {
    await register('kiosk', [{ type: 'sold' }]);
    const lostIdentity = await createIdentity('kiosk');
    const keptIdentity = await createIdentity('kiosk');
    const pendingEnrollment = await createEnrollment('kiosk');
    const buildSoldEvent = (id: string) => ({ id, type: 'sold' });
    for (const { id } of [lostIdentity, pendingEnrollment])
      assert.equal((await world.admin.send('DELETE', `/services/kiosk/enrolments/${id}`)).status, 204);
    assertProblem(
      await world.admin.send('DELETE', `/services/kiosk/enrolments/${lostIdentity.id}`),
      404,
      'not_found',
    );
    for (const [method, url] of [
      ['POST', '/events'],
      ['GET', '/identity'],
      ['POST', '/identity/renew'],
    ] as const)
      assertProblem(await createClient(lostIdentity.token).send(method, url), 401, 'unauthorized');
    assertProblem(await enroll(pendingEnrollment.token), 401, 'unauthorized');
    assert.equal((await publish(keptIdentity.token, buildSoldEvent('1'))).status, 201);
    const fetchEtag = async () => requireEtag(await world.admin.send('GET', '/services/kiosk'));
    const changed = await sendPlain(
      world.admin,
      'PUT',
      '/services/kiosk',
      { types: [] },
      { 'if-match': await fetchEtag() },
    );
    assert.equal(changed.status, 200, JSON.stringify(toPlainBody(changed)));
    assertProblem(await publish(keptIdentity.token, buildSoldEvent('2')), 403, 'forbidden');
    const deleted = await world.admin.send('DELETE', '/services/kiosk', undefined, {
      'if-match': await fetchEtag(),
    });
    assert.equal(deleted.status, 204);
    assertProblem(await publish(keptIdentity.token, buildSoldEvent('3')), 401, 'unauthorized');
    assertProblem(
      await createClient(keptIdentity.token).send('POST', '/identity/renew'),
      401,
      'unauthorized',
    );
    // A new service with the same name is a different service.
    await register('kiosk', [{ type: 'sold' }]);
    assertProblem(await publish(keptIdentity.token, buildSoldEvent('4')), 401, 'unauthorized');
  });

  test('an invalid service is rejected and nothing is created', async () => {
    const listServices = async () => toPlainBody(await world.admin.send('GET', '/services'));
    const before = await listServices();
    const type = { type: 'a' };
    for (const [body, status, field] of [
      [{ id: 'Shop', types: [] }, 422, 'id'],
      [{ id: 'a.b', types: [] }, 422, 'id'],
      [{ id: 'a' }, 422, 'types'],
      [{ id: 'a', types: [type, type] }, 422, 'types'],
      [{ id: 'a', types: [{ type: 'a.*' }] }, 422, 'types.0.type'],
      [{ id: 'a', types: [{ type: 'colonnade.pillar.created.v1' }] }, 422, 'types.0.type'],
      [{ id: 'a', types: [type, { type: 'b', schema: { type: 'nothing' } }] }, 422, 'types.1.schema'],
      [{ id: 'a', types: Array.from({ length: 65 }, (_, i) => ({ type: `t${i}` })) }, 422, 'types'],
      [{ id: 'shop', types: [] }, 409, undefined],
    ] as const) {
      const response = await sendPlain(world.admin, 'POST', '/services', body);
      assert.equal(response.status, status, JSON.stringify(toPlainBody(response)));
      if (field !== undefined) assert.equal(toPlainBody(response).field, field);
    }
    assertProblem(
      await sendPlain(world.admin, 'PUT', '/services/shop', { types: [] }),
      428,
      'precondition_required',
    );
    assertProblem(await world.admin.send('DELETE', '/services/shop'), 428, 'precondition_required');
    assertProblem(await world.admin.send('POST', '/services/none/enrolments'), 404, 'not_found');
    assert.deepEqual(await listServices(), before);
  });

  test("a service's enrolment limit holds under concurrent requests", async () => {
    await register('crowd', []);
    const created = await Promise.all(
      Array.from({ length: LIMITS.enrolmentsPerService + 2 }, () =>
        world.admin.send('POST', '/services/crowd/enrolments'),
      ),
    );
    const enrollmentIds = toPlainBody(await world.admin.send('GET', '/services/crowd'))
      .enrolment_ids as string[];
    assert.equal(enrollmentIds.length, created.filter(({ status }) => status === 201).length);
    while ((await world.admin.send('POST', '/services/crowd/enrolments')).status === 201);
    assertProblem(await world.admin.send('POST', '/services/crowd/enrolments'), 409, 'conflict');
  });

  test('a service over its rate limit is told to wait, leaves no dead letter or audit record, and does not affect others', async () => {
    const { url } = await world.startApi({ EVENTS_PER_MINUTE: '3' });
    const shop = (await createIdentity()).token;
    const mill = (await createIdentity('mill')).token;
    const before = (await readDeadLetters('shop')).length;
    const recordCount = (await readAuditRecords(world.bus)).length;
    const statuses: number[] = [];
    for (let i = 0; i < 5; i += 1) {
      const response = await publish(shop, { id: `r${i}`, type: 'flour' }, url);
      statuses.push(response.status);
      if (response.status === 429) assert.ok(Number(response.headers.get('retry-after')) >= 1);
    }
    assert.deepEqual(statuses, [403, 403, 403, 429, 429]);
    assert.equal((await readDeadLetters('shop')).length, before + 3);
    // Each admitted request has two records.
    assert.equal((await readAuditRecords(world.bus)).length, recordCount + 6);
    assert.equal((await publish(mill, { id: 'r', type: 'flour' }, url)).status, 201);
    assert.equal((await createClient(shop, url).send('GET', '/identity')).status, 200);
    const limits = toPlainBody(await createApiClient(url, world.adminToken).send('GET', '/limits'));
    assert.equal((limits.rates as Record<string, number>).events_per_minute, 3);
  });

  test('the audit log records who published what, but never the data', async () => {
    const { token } = await createIdentity();
    const accepted = await publish(token, { id: 'rec', type: 'order.paid', data: CANARY });
    assert.equal(accepted.status, 201);
    const rejected = await publish(token, { id: 'rec', type: 'flour', data: CANARY });
    const records = await readAuditRecords(world.bus);
    const findRecord = (response: typeof accepted) =>
      records.find(
        ({ auditID, stage }) => auditID === response.headers.get('audit-id') && stage === 'ResponseComplete',
      );
    const summaries = [accepted, rejected]
      .map(findRecord)
      .map((record) => [
        record?.user.username,
        record?.user.groups?.join(),
        record?.verb,
        record?.responseStatus?.code,
        record?.objectRef?.resource,
        record?.objectRef?.namespace,
        record?.objectRef?.name,
        record?.objectRef?.uid,
      ]);
    const expectedFields = ['service:shop', 'colonnade:services', 'create'];
    assert.deepEqual(summaries, [
      [...expectedFields, 201, 'events', 'shop', 'order.paid', 'rec'],
      [...expectedFields, 403, 'events', 'shop', 'flour', 'rec'],
    ]);
    assert.deepEqual(
      { ...(findRecord(accepted)?.requestObject as object) },
      { id: 'rec', type: 'order.paid', data: '*******' },
    );
    const auditText = JSON.stringify(records, (_, value) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    for (const secret of [CANARY, token]) assert.ok(!auditText.includes(secret));
  });

  const fetchList = async (url: string) =>
    toPlainBody(await world.admin.call('GET', url)) as {
      items: { event: { id: string }; reason?: string }[];
      next_cursor?: string | null;
    };

  test("a service's events are listed newest first, past those of others and beyond the size of one read", async () => {
    await register('bursts', [{ type: 'tick' }]);
    const ownIdentity = await createIdentity('bursts');
    const otherIdentity = await createIdentity('mill');
    const ids = Array.from({ length: 45 }, (_, i) => `own-${i}`);
    for (const [i, id] of ids.entries()) {
      await publish(ownIdentity.token, { id, type: 'tick', data: 'x'.repeat(i < 20 ? 60_000 : 1) });
      if (i < 42) continue;
      for (let k = 0; k < 25; k++) await publish(otherIdentity.token, { id: `${i}-${k}`, type: 'flour' });
    }
    const find = async (search: string, cursor = ''): Promise<string[]> => {
      const { items, next_cursor: next } = await fetchList(
        `/services/bursts/events?search=${search}${cursor}`,
      );
      return [...items.map(({ event }) => event.id), ...(next ? await find(search, `&cursor=${next}`) : [])];
    };
    assert.deepEqual(await find(''), ids.toReversed());
    assert.deepEqual(await find('OWN-1'), ids.filter((id) => id.startsWith('own-1')).toReversed());
    assert.deepEqual(await find('xxx'), []);
  });

  test('once a schema marks a secret, neither stored nor refused events show their data', async () => {
    await register('late', [{ type: 'paid' }]);
    const { token } = await createIdentity('late');
    for (const type of ['paid', 'padi']) await publish(token, { id: type, type, data: { pin: CANARY } });
    const checkCanaryVisible = () =>
      Promise.all(
        ['events', 'refusals'].map(async (list) =>
          JSON.stringify(await fetchList(`/services/late/${list}`)).includes(CANARY),
        ),
      );
    assert.deepEqual(await checkCanaryVisible(), [true, true]);
    const types = [{ type: 'paid', schema: { properties: { pin: { writeOnly: true } } } }];
    await sendPlain(world.admin, 'PUT', '/services/late', { types }, { 'if-match': '*' });
    assert.deepEqual(await checkCanaryVisible(), [false, false]);
  });

  test('a failed hook is listed with the refusals until it succeeds, even if its event is cut short', async () => {
    await register('hooked', []);
    const runner = await world.bus.connectAs('hook-runner');
    const payload = encode(zDeadLetter, {
      reason: 'hook_failed',
      detail: '',
      seq: 7,
      subject: '',
      payload_b64: btoa('{"id'),
    });
    const publishAndListReasons = async (msgId: string, headers = {}) => {
      await runner.publishDurable(
        { subject: eventsDeadSubject('hooked'), msgId, headers, payload },
        startCall(30_000),
      );
      return (await fetchList('/services/hooked/refusals')).items.map(({ reason }) => reason);
    };
    assert.deepEqual(await publishAndListReasons('failed'), ['hook_failed']);
    assert.deepEqual(await publishAndListReasons('retried', { [HEADER_HOOKS_SUCCEEDED]: 'true' }), []);
  });

  test('without permission to read refusals, the error says how to get it', async () => {
    const service = { id: 'shop', types: [], enrolmentIds: [], tick: 1 };
    const rights = { estateWide: getRolePermissions(['admin']), scoped: [], teams: [] };
    await assert.rejects(listRefusedEvents(await world.bus.connectAs('hook-runner'), service, rights), {
      code: 'conflict',
    });
  });

  test('without permission to trim, trimming is tried once and the rest of the stream is used', async () => {
    const apiBus = await world.bus.connectAs('pillar-api');
    const unprivilegedBus = await world.bus.connectAs('operator');
    const { token } = await createIdentity();
    await publish(token, { id: 'room', type: 'order.paid' });
    let tries = 0;
    const capacity = createStreamCapacityManager({
      requestBudgetMs: 5000,
      bus: {
        ...apiBus,
        readStreamSpace: async (stream) => ({
          ...(await apiBus.readStreamSpace(stream)),
          bytes: 99,
          maxBytes: 100,
        }),
        readConsumerState: async (consumer) => ({
          ...(await apiBus.readConsumerState(consumer)),
          ackedSeq: 1e9,
        }),
        trimStream(...args) {
          tries += 1;
          return unprivilegedBus.trimStream(...args);
        },
      },
      readInboxes: async () => [],
      wake() {},
    });
    await assert.rejects(capacity.reclaim(), { code: 'forbidden', message: /load the configuration/u });
    assert.equal(await capacity.reclaim(), undefined);
    assert.equal(tries, 1);
    const message = {
      subject: serviceEventSubject('shop', 'order.paid'),
      msgId: 'm',
      payload: Buffer.from('{}'),
    };
    assert.equal(await capacity.store(message, startCall(30_000), async () => 'stored'), 'stored');
  });

  test('a full stream returns 503, and a later retry stores the event once', async () => {
    const { token } = await createIdentity();
    const observer = await world.bus.connectObserver();
    const event = { id: 'full', type: 'order.paid' };
    await resizeStream(observer, 'EVENTS_EXTERNAL', 1);
    const refused = await publish(token, event);
    assertProblem(refused, 503, 'bus_unavailable');
    assert.ok(refused.headers.get('retry-after'));
    assert.match(String(toPlainBody(refused).detail), /is full for shop: .*provision\.cjs streams/u);
    assert.equal(await countCopies(event), 0);
    // The estate's own events and everything else keep working.
    const pillar = { tgt_type: 'root', name: 'meanwhile', value: 1 };
    assert.equal((await sendPlain(world.admin, 'POST', '/pillars', pillar)).status, 201);
    await resizeStream(observer, 'EVENTS_EXTERNAL', 4 * MIB);
    assert.equal((await publish(token, event)).status, 201);
    assert.equal((await publish(token, event)).status, 200);
    assert.equal(await countCopies(event), 1);
  });

  test('without NATS nothing is accepted, and a later retry stores the event once', async () => {
    const { token } = await createIdentity();
    const event = { id: 'away', type: 'order.paid' };
    await world.bus.nats.kill('SIGKILL');
    // A request that cannot be audited is not carried out.
    assertProblem(await publish(token, event), 503, 'audit_unavailable');
    assertProblem(await publish(token, { id: 'away', type: 'flour' }), 503, 'audit_unavailable');
    await world.bus.nats.restart();
    await waitFor('the bus to be back', async () =>
      [200, 201].includes((await publish(token, event)).status),
    );
    assert.equal((await publish(token, event)).status, 200);
    assert.equal(await waitFor('the witness to be back', () => countCopies(event)), 1);
  });
});
