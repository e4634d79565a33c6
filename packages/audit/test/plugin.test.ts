import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { request as httpRequest } from 'node:http';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { after, before, beforeEach, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import type { AuditEvent } from '@colonnade/contracts';
import {
  compileTestPolicy,
  createRecordingTelemetry,
  type RealBus,
  readRecords,
  removeStream,
  restoreStream,
  startApp,
  startRealBus,
  type TestApp,
  zTestBody,
} from '@colonnade/test-support/audit/app';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { FastifyInstance } from 'fastify';
import { openReloadingPolicy } from '../src/index.ts';

let bus: RealBus;
let api: Bus;
let handled = 0;
let recordsAtHandler: AuditEvent[] = [];
const stream = { current: new PassThrough() };

before(async () => {
  bus = await startRealBus();
  api = await bus.connectAs('pillar-api');
});
after(() => bus[Symbol.asyncDispose]());
beforeEach(async () => {
  await removeStream(bus);
  await restoreStream(bus);
  handled = 0;
});

function addRoutes(app: FastifyInstance): void {
  const audit = { request: zTestBody, response: zTestBody };
  app.post('/pillars', { config: { audit } }, async (request, reply) => {
    handled += 1;
    recordsAtHandler = await readRecords(bus);
    reply.type('application/json');
    const { 'x-answer': responseBody = '{"name":"n","value":"plain"}' } = request.headers;
    return responseBody === 'large' ? `{"name":"n","value":"${'y'.repeat(5_000_000)}"}` : responseBody;
  });
  app.post('/pillars/:pid/reveal', { config: { audit: { ...audit, floor: true } } }, async (_, reply) => {
    reply.type('application/json');
    return '{"name":"n","value":"SECRET","is_secret":true}';
  });
  // A streamed body, which is never parsed.
  app.post('/pillars/import', async (request, reply) => {
    request.body = new PassThrough();
    return reply.send('text');
  });
  app.get('/pillars/:pid', async () => 'text');
  app.get('/events', { config: { audit: { longRunning: true } } }, async (_, reply) => {
    stream.current = new PassThrough();
    stream.current.write('begun, ');
    return reply.send(stream.current);
  });
  app.put('/pillars/:pid', async () => {
    throw new Error('past the error handler');
  });
  app.delete('/pillars/:pid', async () => {
    throw new Error('of the handler');
  });
}

const startTestApp = async (options: Partial<Parameters<typeof startApp>[0]> = {}): Promise<TestApp> =>
  startApp({ bus: api, addRoutes, ...options });

const post = (app: TestApp, path: string, body: string, headers: Record<string, string> = {}) =>
  fetch(new URL(path, app.url), {
    method: 'POST',
    body,
    headers: { 'content-type': 'application/json', ...headers },
  });

describe('a request', () => {
  test('is recorded before its handler runs, and again before its response is sent', async () => {
    await using app = await startTestApp();
    const response = await post(app, '/pillars?dry=1', '{"name":"n","value":1}', {
      'audit-id': 'my-id',
      'user-agent': 'probe/1',
    });
    assert.equal(response.status, 200);
    assert.equal(response.headers.get('audit-id'), 'my-id');
    assert.deepEqual(
      recordsAtHandler.map(({ stage }) => stage),
      ['RequestReceived'],
    );
    const [received, complete, ...others] = await readRecords(bus);
    assert.equal(others.length, 0);
    assert.equal(received?.responseStatus, undefined);
    assert.deepEqual({ ...complete?.responseStatus }, { code: 200 });
    for (const record of [received, complete]) {
      assert.equal(record?.auditID, 'my-id');
      assert.equal(record?.verb, 'create');
      assert.equal(record?.requestURI, '/pillars?dry=1');
      assert.deepEqual({ ...record?.user }, { username: 'alice', groups: ['admin'] });
      assert.deepEqual(record?.sourceIPs, ['127.0.0.1']);
      assert.equal(record?.userAgent, 'probe/1');
      assert.deepEqual(
        { ...record?.objectRef },
        { resource: 'pillars', apiGroup: 'colonnade', apiVersion: 'v1' },
      );
      assert.equal(record?.requestObject, undefined);
    }
  });

  test('that is denied gets a final record, and its handler never runs', async () => {
    await using app = await startTestApp();
    assert.equal((await post(app, '/pillars', '{}', { 'x-deny': 'forbidden' })).status, 403);
    const records = await readRecords(bus);
    assert.deepEqual(
      records.map(({ stage, responseStatus }) => [stage, responseStatus?.code]),
      [['ResponseComplete', 403]],
    );
    assert.equal(handled, 0);
  });

  test('is recorded with its user agent, whether sent as UTF-8 or Latin-1', async () => {
    await using app = await startTestApp();
    for (const headerBytes of [Buffer.from('Grüße/1 – ✓'), Buffer.from('Grüße/1', 'latin1')]) {
      await post(app, '/pillars', '{"name":"n","value":1}', { 'user-agent': headerBytes.toString('latin1') });
    }
    const agents = (await readRecords(bus)).map(({ userAgent }) => userAgent);
    assert.deepEqual(agents, ['Grüße/1 – ✓', 'Grüße/1 – ✓', 'Grüße/1', 'Grüße/1']);
  });

  test('whose handler throws is recorded as complete, with the status from the error handler', async () => {
    await using app = await startTestApp();
    const response = await fetch(new URL('/pillars/7', app.url), { method: 'DELETE' });
    assert.equal(response.status, 500);
    const [, finalRecord] = await readRecords(bus);
    assert.deepEqual(
      [finalRecord?.stage, finalRecord?.responseStatus?.code, finalRecord?.verb],
      ['ResponseComplete', 500, 'delete'],
    );
    assert.deepEqual([finalRecord?.objectRef?.name, finalRecord?.objectRef?.uid], ['7', '7']);
  });

  test('whose error handler also throws is recorded as a Panic', async () => {
    await using app = await startTestApp();
    const response = await fetch(new URL('/pillars/7', app.url), { method: 'PUT' });
    assert.equal(response.status, 500);
    const records = await readRecords(bus);
    assert.deepEqual(
      records.map(({ stage, responseStatus }) => [stage, responseStatus?.code]),
      [
        ['RequestReceived', undefined],
        ['Panic', 500],
      ],
    );
  });

  test('for a non-resource URL has no object', async () => {
    await using app = await startTestApp({ mode: 'blocking' });
    assert.equal((await fetch(new URL('/nowhere/at/all?x=1', app.url))).status, 404);
    const records = await readRecords(bus);
    assert.deepEqual(
      records.map(({ verb, objectRef, requestURI }) => [verb, objectRef, requestURI]),
      [
        ['get', undefined, '/nowhere/at/all?x=1'],
        ['get', undefined, '/nowhere/at/all?x=1'],
      ],
    );
  });

  test('that the policy or the service excludes is not recorded', async () => {
    await using app = await startTestApp({ mode: 'blocking', policy: compileTestPolicy('- level: None') });
    assert.equal((await fetch(new URL('/pillars/1', app.url))).status, 200);
    await using limited = await startTestApp();
    assert.equal((await post(limited, '/pillars', '{}', { 'x-deny': 'rate_limited' })).status, 429);
    assert.equal((await readRecords(bus)).length, 0);
  });

  test('gets both its records or neither, however often the policy is reloaded', async () => {
    await using dir = await tempDir('reload');
    const file = path.join(dir.path, 'policy.yaml');
    const write = (rules: string) =>
      writeFile(`${file}.new`, `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n${rules}\n`).then(() =>
        rename(`${file}.new`, file),
      );
    await write('- level: Metadata');
    await using policy = openReloadingPolicy({
      file,
      strict: true,
      telemetry: createRecordingTelemetry().telemetry,
    });
    await using app = await startTestApp({ mode: 'blocking', policy });
    const policies = ['- level: None', '- level: Metadata\n  omitStages: [Panic]'];
    for (let i = 0; i < 40; i += 1) {
      const responses = Array.from({ length: 4 }, () => fetch(new URL('/pillars/1', app.url)));
      await write(policies[i % 2] as string);
      policy.reload();
      for (const response of responses) assert.equal((await response).status, 200);
    }
    const byId = Map.groupBy(await readRecords(bus), ({ auditID }) => auditID);
    assert.ok(byId.size > 0 && byId.size < 160, `${byId.size}`);
    for (const records of byId.values()) assert.equal(records.length, 2);
  });

  test('that is long-running gets ResponseStarted when it begins and ResponseComplete when it ends', async () => {
    await using app = await startTestApp({ mode: 'blocking' });
    const response = await fetch(new URL('/events', app.url));
    assert.deepEqual(
      (await readRecords(bus)).map(({ stage }) => stage),
      ['RequestReceived', 'ResponseStarted'],
    );
    stream.current.end('done');
    assert.equal(await response.text(), 'begun, done');
    const findFinalRecord = async () =>
      (await readRecords(bus)).find(({ stage }) => stage === 'ResponseComplete');
    const finalRecord = await waitFor('the end', findFinalRecord);
    assert.deepEqual({ ...finalRecord.responseStatus }, { code: 200 });
  });

  test('that is long-running is also completed when the client disconnects', async () => {
    await using app = await startTestApp({ mode: 'batch' });
    const abort = new AbortController();
    await fetch(new URL('/events', app.url), { signal: abort.signal });
    abort.abort();
    const findFinalRecord = async () =>
      (await readRecords(bus)).find(({ stage }) => stage === 'ResponseComplete');
    const finalRecord = await waitFor('the end', findFinalRecord);
    assert.equal(finalRecord.responseStatus?.message, 'the connection was closed early');
  });
});

describe('Audit-ID', () => {
  test('can be reused by every request without losing records', async () => {
    await using app = await startTestApp({ mode: 'blocking-strict' });
    await Promise.all(
      Array.from({ length: 40 }, () =>
        fetch(new URL('/pillars/1', app.url), { headers: { 'audit-id': 'same' } }),
      ),
    );
    const records = await readRecords(bus);
    assert.equal(records.length, 80);
    assert.ok(records.every(({ auditID }) => auditID === 'same'));
  });

  test('is replaced if it is malformed', async () => {
    await using app = await startTestApp();
    for (const invalidId of ['a b', 'x'.repeat(65), 'ü', '', `col_0123456789abcdef_${'S'.repeat(43)}`]) {
      const response = await fetch(new URL('/pillars/1', app.url), { headers: { 'audit-id': invalidId } });
      assert.match(response.headers.get('audit-id') ?? '', /^[\w-]{1,64}$/u);
      assert.notEqual(response.headers.get('audit-id'), invalidId);
    }
  });
});

describe('the source address of a request', () => {
  const forwarded = { 'x-forwarded-for': '9.9.9.9, 10.1.1.1, not-an-ip, 203.0.113.7, 10.0.0.2' };
  const fetchSourceIPs = async (app: TestApp) => {
    await fetch(new URL('/pillars/1', app.url), { headers: forwarded });
    return (await readRecords(bus)).at(-1)?.sourceIPs;
  };

  test('is the peer address, whatever an untrusted client puts in X-Forwarded-For', async () => {
    await using app = await startTestApp({ mode: 'blocking' });
    assert.deepEqual(await fetchSourceIPs(app), ['127.0.0.1']);
  });

  test('is the client that a trusted proxy names, followed by the proxies in between', async () => {
    await using app = await startTestApp({ mode: 'blocking', trustProxy: '127.0.0.1,10.0.0.0/8' });
    assert.deepEqual(await fetchSourceIPs(app), ['203.0.113.7', '10.0.0.2', '127.0.0.1']);
  });
});

describe('bodies', () => {
  const secret = '{"name":"n","value":"hunter2","is_secret":true}';

  test('are recorded according to the level', async () => {
    for (const [level, bodies] of [
      ['Metadata', [false, false]],
      ['Request', [true, false]],
      ['RequestResponse', [true, true]],
    ] as const) {
      await using app = await startTestApp({ policy: compileTestPolicy(`- level: ${level}`) });
      await post(app, '/pillars', '{"name":"n","value":1.0}');
      const [received, complete] = (await readRecords(bus)).slice(-2);
      assert.equal(received?.requestObject, undefined);
      assert.deepEqual(
        [complete?.requestObject, complete?.responseObject].map((b) => b !== undefined),
        bodies,
      );
      assert.equal(complete?.level, level);
      if (bodies[0]) assert.deepEqual({ ...(complete?.requestObject as object) }, { name: 'n', value: 1 });
    }
  });

  test('without a schema are omitted, and the record says so', async () => {
    await using app = await startTestApp({ policy: compileTestPolicy('- level: RequestResponse') });
    await post(app, '/pillars/import', '{"value":"unknown"}');
    await fetch(new URL('/pillars/1', app.url));
    // The record of a read is stored after the response is sent.
    const finalRecords = await waitFor('both ends', async () => {
      const records = (await readRecords(bus)).filter(({ stage }) => stage === 'ResponseComplete');
      return records.length >= 2 ? records : undefined;
    });
    assert.deepEqual(
      finalRecords.map(({ annotations }) => ({ ...annotations })),
      [
        {
          'colonnade/request-body': 'omitted: no schema',
          'colonnade/response-body': 'omitted: no schema',
        },
        { 'colonnade/response-body': 'omitted: no schema' },
      ],
    );
  });

  test('never contain a secret, at any level', async () => {
    await using app = await startTestApp({ policy: compileTestPolicy('- level: RequestResponse') });
    await post(app, '/pillars', secret, { 'x-answer': secret });
    await post(app, '/pillars/1/reveal', '{"name":"n","value":1}');
    await post(app, '/pillars', secret.replace('}', ',"oops":1}'));
    await post(app, '/pillars', secret.replace('true', '"true"'));
    const records = await readRecords(bus);
    assert.equal(records.length, 8);
    const text = JSON.stringify(records, (_, value) => (typeof value === 'bigint' ? String(value) : value));
    assert.doesNotMatch(text, /hunter2|SECRET/u);
    assert.deepEqual(
      { ...(records[1]?.requestObject as object) },
      { name: 'n', value: '*******', is_secret: true },
    );
    assert.deepEqual(
      { ...records[5]?.annotations },
      { 'colonnade/request-body': 'omitted: not of its schema' },
    );
  });
});

describe('hostile input', () => {
  test('a 10 MB user agent, and line breaks and U+2028 in every string', async () => {
    await using app = await startTestApp();
    const specialChars = 'a\u2028b\u0085c"\\';
    const url = new URL(app.url);
    const status = await new Promise<number | undefined>((resolve, reject) => {
      const request = httpRequest(
        { port: url.port, host: url.hostname, method: 'POST', path: '/pillars?%0A%E2%80%A8' },
        (response) => {
          response.resume().on('end', () => resolve(response.statusCode));
        },
      ).on('error', reject);
      request.setHeader('content-type', 'application/json');
      request.setHeader('user-agent', `${'u'.repeat(10_000_000)}`);
      request.setHeader('x-user', Buffer.from(specialChars).toString('latin1'));
      request.end(JSON.stringify({ name: specialChars, value: `\n${specialChars}` }));
    });
    assert.equal(status, 200);
    const records = await readRecords(bus);
    assert.equal(records.length, 2);
    assert.match(records[0]?.userAgent ?? '', /^u{1024}\.\.\.TRUNCATED$/u);
  });

  test('bodies too large for a record are left out of it, and the record says so', async () => {
    await using app = await startTestApp({ policy: compileTestPolicy('- level: RequestResponse') });
    const large = `{"name":"n","value":"${'x'.repeat(5_000_000)}"}`;
    for (const [body, responseBody] of [
      [large, '{"name":"n","value":1}'],
      ['{"name":"n","value":1}', 'large'],
    ] as const) {
      const { status } = await post(app, '/pillars', body, { 'x-answer': responseBody });
      assert.equal(status, 200);
      const complete = (await readRecords(bus)).at(-1);
      assert.equal(complete?.annotations?.['audit.k8s.io/truncated'], 'true');
      assert.equal(complete?.responseObject, undefined);
      assert.equal(complete?.requestObject === undefined, body === large);
    }
  });
});
