import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, decode, estateRegisterMinion, startCall, zCloudEvent } from '@colonnade/contracts';
import {
  type ApiWorld,
  readAuditRecords,
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { resizeStream } from '@colonnade/test-support/streams';
import { waitFor } from '@colonnade/test-support/wait-for';
import { toPlain } from '@colonnade/value';
import { inProcess } from './in-process.ts';

describe('a merger registers a new minion', () => {
  let world: ApiWorld;
  let merger: Bus;
  const tokens = new Map<string, { token: string; jti: string }>();

  before(async () => {
    world = await startApiWorld({ start: inProcess });
    merger = await world.bus.connectAs('pillar-merger');
    for (const [id, on_unknown_minion] of [
      ['open', 'register'],
      ['closed', 'refuse'],
    ]) {
      const created = toPlainBody(
        await sendPlain(world.admin, 'POST', '/masters', { id, on_unknown_minion }),
      );
      tokens.set(String(id), created.token as { token: string; jti: string });
    }
  });
  after(() => world[Symbol.asyncDispose]());

  const register = (master: string, minion_id: string, token = tokens.get(master)?.token ?? 'none') =>
    merger.request(estateRegisterMinion, { token, master, minion_id }, startCall(5000));
  const previewRegistration = (master: string, minion_id: string) => {
    const token = tokens.get(master)?.token ?? 'none';
    return merger.request(
      estateRegisterMinion,
      { token, master, minion_id, register: false },
      startCall(5000),
    );
  };
  const assertRejects = (work: Promise<unknown>, code: string) =>
    assert.rejects(work, (error) => error instanceof ColonnadeError && error.code === code);
  const exists = async (master: string, id: string) =>
    (await world.admin.send('GET', `/masters/${master}/minions/${id}`)).status === 200;

  test('only once, despite repeated and concurrent requests', async () => {
    await Promise.all(Array.from({ length: 10 }, () => register('open', 'new-1')));
    await register('open', 'new-1');
    const fetched = toPlainBody(await world.admin.send('GET', '/masters/open/minions/new-1'));
    assert.deepEqual([fetched.collections, fetched.registered_by], [[], 'pillar-merger']);
    const readMinionEvents = async () =>
      (await readStream(world.bus, 'EVENTS')).filter((message) =>
        message.data.includes('/masters/open/minions/new-1'),
      );
    await waitFor('its event', async () => (await readMinionEvents()).length > 0);
    await register('open', 'new-2');
    await waitFor('a later event', async () =>
      (await readStream(world.bus, 'EVENTS')).some((message) =>
        message.data.includes('/masters/open/minions/new-2'),
      ),
    );
    assert.equal((await readMinionEvents()).length, 1);
  });

  test('with a warning until it gets the memberships that an export could not derive', async () => {
    const put = async (id: string, collections: string[], condition = 'if-match') =>
      toPlainBody(
        await sendPlain(
          world.admin,
          'PUT',
          `/masters/moved/minions/${id}`,
          { collections },
          { [condition]: '*' },
        ),
      );
    const fetchWarnings = async (url: string) =>
      String(toPlainBody(await world.admin.send('GET', url)).warnings);
    const created = toPlainBody(await sendPlain(world.admin, 'POST', '/masters', { id: 'moved' }));
    tokens.set('moved', created.token as { token: string; jti: string });
    await sendPlain(world.admin, 'POST', '/collections', { id: 'app', name: 'app.sls (not proved)' });
    await sendPlain(world.admin, 'POST', '/collections', { id: 'extra', name: 'extra' });
    assert.equal((await put('db-1', [], 'if-none-match')).warnings, undefined);
    await put('app-1', ['app'], 'if-none-match');
    assert.equal(await fetchWarnings('/health'), 'undefined');

    for (const id of ['app-2', 'db-2']) await register('moved', id);
    const step = /colonnade minion add moved app-2 --like/u;
    assert.match(await fetchWarnings('/masters/moved/minions/app-2'), step);
    assert.match(await fetchWarnings('/health'), /^2 new minions .*: moved\/app-2, moved\/db-2\. .*--like/u);
    assert.match(String((await put('app-2', ['extra'])).warnings), step);
    assert.match(String((await put('app-3', [], 'if-none-match')).warnings), /--like/u);

    assert.equal((await put('app-2', ['app'])).warnings, undefined);
    assert.equal((await put('db-2', [])).warnings, undefined);
    for (const url of ['/health', '/masters/moved/minions/db-2', '/masters/open/minions/new-1'])
      assert.equal(await fetchWarnings(url), 'undefined', url);
  });

  test('as a member of the collections whose rule matches its ID, from the start', async () => {
    await sendPlain(world.admin, 'POST', '/collections', { id: 'web', name: 'web' });
    const etag = (await world.admin.send('GET', '/collections/web')).headers.get('etag') ?? '';
    const rule = { field: 'minion_id', op: 'glob', pattern: 'web-*' };
    const setResponse = await sendPlain(world.admin, 'PUT', '/collections/web/rule', rule, {
      'if-match': etag,
    });
    assert.equal(setResponse.status, 200);
    assert.deepEqual({ ...(await previewRegistration('open', 'web-1')) }, { collections: ['web'] });
    assert.deepEqual({ ...(await previewRegistration('open', 'db-1')) }, { collections: [] });
    await assertRejects(previewRegistration('closed', 'web-1'), 'unknown_minion');
    assert.ok(!(await exists('open', 'web-1')), 'looking has registered it');
    await register('open', 'web-1');
    await register('open', 'db-1');
    const listing = toPlainBody(await world.admin.send('GET', '/masters/open/minions?collection=web'));
    assert.deepEqual(
      (listing.items as { id: string; rule_collections: string[] }[]).map((minion) => [
        minion.id,
        minion.rule_collections,
      ]),
      [['web-1', ['web']]],
    );
    // There is no second event, because the minion never existed without the membership.
    const receivedEvents = await waitFor('the events', async () => {
      const events = (await readStream(world.bus, 'EVENTS')).map(({ data }) => decode(zCloudEvent, data));
      const filterByMinion = (id: string) =>
        events.filter(({ subject }) => subject === `/masters/open/minions/${id}`);
      return filterByMinion('db-1').length > 0 ? filterByMinion('web-1') : undefined;
    });
    assert.deepEqual(
      receivedEvents.map(({ type, data }) => [
        type,
        (toPlain(data) as { collections: string[] }).collections,
      ]),
      [['colonnade.minion.registered.v1', ['web']]],
    );
  });

  test('with audit records before the change and before the response, and never without them', async () => {
    await register('open', 'recorded');
    await register('open', 'recorded');
    const records = (await readAuditRecords(world.bus)).filter(
      (record) => record.objectRef?.name === 'recorded',
    );
    const expectedFields = { verb: 'update', user: 'master:open', in: 'open', of: 'minions' };
    assert.deepEqual(
      records.map(({ stage, verb, user, objectRef, responseStatus }) => [
        stage,
        { verb, user: user.username, in: objectRef?.namespace, of: objectRef?.resource },
        responseStatus?.code,
      ]),
      [
        ['RequestReceived', expectedFields, undefined],
        ['ResponseComplete', expectedFields, 200],
      ],
    );
    const observer = await world.bus.connectObserver();
    await resizeStream(observer, 'AUDIT', 1);
    await assertRejects(register('open', 'unrecorded'), 'bus_unavailable');
    await resizeStream(observer, 'AUDIT', 16 * 1024 * 1024);
    assert.ok(!(await exists('open', 'unrecorded')));
  });

  test('but not for a master that refuses unregistered minions or does not exist', async () => {
    await assertRejects(register('closed', 'new'), 'unknown_minion');
    assert.ok(!(await exists('closed', 'new')));
    await assertRejects(register('nowhere', 'new', tokens.get('open')?.token), 'unknown_master');
    const put = await sendPlain(
      world.admin,
      'PUT',
      '/masters/closed/minions/known',
      { collections: [] },
      { 'if-none-match': '*' },
    );
    assert.equal(put.status, 201);
    await register('closed', 'known');
  });

  test("but not with another master's token, or a forged, malformed or revoked one", async () => {
    const validToken = tokens.get('open')?.token ?? '';
    const [head, body, signature] = validToken.split('.');
    await assertRejects(register('open', 'forged', tokens.get('closed')?.token), 'unauthorized');
    await assertRejects(register('open', 'forged', 'not a token'), 'unauthorized');
    const forged = `${signature?.startsWith('A') ? 'B' : 'A'}${signature?.slice(1)}`;
    await assertRejects(register('open', 'forged', `${head}.${body}.${forged}`), 'unauthorized');
    const unsignedHeader = Buffer.from('{"alg":"none"}').toString('base64url');
    await assertRejects(register('open', 'forged', `${unsignedHeader}.${body}.`), 'unauthorized');
    const second = toPlainBody(await world.admin.send('POST', '/masters/open/tokens')) as {
      token: string;
      jti: string;
    };
    await register('open', 'by-second', second.token);
    assert.equal((await world.admin.send('DELETE', `/masters/open/tokens/${second.jti}`)).status, 204);
    await assertRejects(register('open', 'revoked', second.token), 'unauthorized');
    assert.ok(!(await exists('open', 'forged')));
    assert.ok(!(await exists('open', 'revoked')));
  });

  test('within count and rate limits that do not affect other masters', async () => {
    await using isolatedWorld = await startApiWorld({
      start: inProcess,
      env: { MINIONS_PER_MASTER: '3', MINIONS_PER_MINUTE: '5' },
    });
    const [first, second] = await Promise.all(
      ['m1', 'm2'].map(async (id) => {
        const created = toPlainBody(await sendPlain(isolatedWorld.admin, 'POST', '/masters', { id })) as {
          token: { token: string };
        };
        return created.token.token;
      }),
    );
    const bus = await isolatedWorld.bus.connectAs('pillar-merger');
    const requestRegistration = (master: string, minion_id: string, token = '') =>
      bus.request(estateRegisterMinion, { token, master, minion_id }, startCall(5000));
    for (const id of ['a', 'b', 'c']) await requestRegistration('m1', id, first);
    await assertRejects(requestRegistration('m1', 'd', first), 'forbidden');
    await assertRejects(requestRegistration('m1', 'e', first), 'forbidden');
    await assertRejects(requestRegistration('m1', 'f', first), 'rate_limited');
    await requestRegistration('m1', 'a', first);
    await requestRegistration('m2', 'a', second);
    const put = (id: string) =>
      sendPlain(
        isolatedWorld.admin,
        'PUT',
        `/masters/m1/minions/${id}`,
        { collections: [] },
        { 'if-none-match': '*' },
      );
    assert.equal((await put('d')).status, 201, 'an operator may');
    const listing = toPlainBody(await isolatedWorld.admin.send('GET', '/masters/m1/minions'));
    assert.equal((listing.items as unknown[]).length, 4);
  });

  test('and reports bad input in the NATS micro error headers', async () => {
    const connection = await world.bus.connectRaw('pillar-merger');
    const sendRaw = async (text: string | Uint8Array) => {
      const reply = await connection.request(estateRegisterMinion.subject, text, { timeout: 5000 });
      return [reply.headers?.get('Nats-Service-Error-Code'), reply.headers?.get('Nats-Service-Error')];
    };
    const badRequest = ['400', 'bad_request'];
    const buildBody = (extra: string) => `{"token":"x","master":"open"${extra}}`;
    assert.deepEqual(await sendRaw('not json'), badRequest);
    assert.deepEqual(await sendRaw(''), badRequest);
    assert.deepEqual(await sendRaw(new Uint8Array([0xff])), badRequest);
    assert.deepEqual(await sendRaw('{"token":"x"}'), badRequest);
    assert.deepEqual(await sendRaw(buildBody(',"minion_id":"a;b"')), badRequest);
    assert.deepEqual(await sendRaw(buildBody(',"minion_id":"a\\u0000"')), badRequest);
    assert.deepEqual(await sendRaw(buildBody(',"minion_id":"a","minion_id":"b"')), badRequest);
    assert.deepEqual(await sendRaw(buildBody(',"minion_id":"a","more":1')), badRequest);
    assert.deepEqual(
      await sendRaw(buildBody(`,"minion_id":${'['.repeat(100)}${']'.repeat(100)}`)),
      badRequest,
    );
  });
});
