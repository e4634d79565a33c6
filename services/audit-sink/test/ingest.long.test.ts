import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import https from 'node:https';
import { after, before, describe, test } from 'node:test';
import type { AuditEvent } from '@colonnade/contracts';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  readIds,
  readLines,
} from '@colonnade/test-support/audit/sink';
import { type CertificateFiles, createTestAuthority } from '@colonnade/test-support/certificates';
import { waitFor } from '@colonnade/test-support/wait-for';

const TOKEN = 'a-token-for-the-api-server';

/** Builds a list as kube-apiserver sends it, with no kind or apiVersion on the items. */
function encodeEventList(...events: object[]): string {
  const items = events.map((event) => ({ ...event, kind: undefined, apiVersion: undefined }));
  return JSON.stringify({ kind: 'EventList', apiVersion: 'audit.k8s.io/v1', metadata: {}, items });
}

describe('the ingest endpoint', () => {
  let sink: PreparedSink;
  let url: string;
  let ca: Buffer;
  let tlsFiles: string[];
  let certificates: Record<'named' | 'unnamed' | 'foreign', CertificateFiles>;
  before(async () => {
    sink = await prepareSink();
    const authority = await createTestAuthority(sink.dir, 'ours');
    const foreignAuthority = await createTestAuthority(sink.dir, 'theirs');
    const server = await authority.issue('sink');
    certificates = {
      named: await authority.issue('kube-apiserver'),
      unnamed: await authority.issue('somebody'),
      foreign: await foreignAuthority.issue('kube-apiserver'),
    };
    ca = await readFile(authority.certFile);
    tlsFiles = [server.keyFile, authority.certFile];
    const running = await sink.start({
      INGEST_PORT: '0',
      INGEST_TLS_CERT_FILE: server.certFile,
      INGEST_TLS_KEY_FILE: server.keyFile,
      INGEST_CLIENT_CA_FILE: authority.certFile,
      INGEST_CLIENT_NAMES: 'kube-apiserver',
      INGEST_TOKEN: TOKEN,
      INGEST_MAX_BYTES: '8388608',
    });
    url = running.ingestUrl as string;
  });
  after(() => sink[Symbol.asyncDispose]());

  type SendOptions = {
    token?: string | null;
    certificate?: CertificateFiles;
    method?: string;
    headers?: Record<string, string>;
  };
  const send = async (body: string | Buffer, options: SendOptions = {}) => {
    const { token = TOKEN, certificate, method = 'POST', headers = {} } = options;
    const tls =
      certificate === undefined
        ? {}
        : { cert: await readFile(certificate.certFile), key: await readFile(certificate.keyFile) };
    const requestHeaders: Record<string, string> = { 'content-type': 'application/json', ...headers };
    if (token !== null) requestHeaders.authorization = `Bearer ${token}`;
    const { promise, resolve, reject } = Promise.withResolvers<{
      status: number;
      code: string | undefined;
      body: string;
    }>();
    const request = https.request(
      url,
      { method, ca, agent: false, headers: requestHeaders, ...tls },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () => {
          const text = Buffer.concat(chunks).toString();
          const { code } = JSON.parse(text) as { code?: string };
          resolve({ status: response.statusCode ?? 0, code, body: text });
        });
      },
    );
    request.on('error', reject);
    request.end(body);
    return promise;
  };
  const waitUntilLogged = (id: string) => waitFor(id, async () => (await readIds(sink.logPath)).includes(id));

  test('stores events sent with the token or an accepted certificate, in the format of the log', async () => {
    assert.equal((await send(encodeEventList(buildAuditEvent('by-token')))).status, 200);
    const namedClient = { token: null, certificate: certificates.named };
    assert.equal((await send(encodeEventList(buildAuditEvent('by-certificate')), namedClient)).status, 200);
    await waitUntilLogged('by-token');
    await waitUntilLogged('by-certificate');
    const [line] = await readLines(sink.logPath);
    const event = JSON.parse(line ?? '') as AuditEvent;
    assert.equal(event.kind, 'Event');
    assert.equal(event.apiVersion, 'audit.k8s.io/v1');
  });

  test('keeps its certificate and its CA if the files are unusable at a SIGHUP', async () => {
    for (const [index, file] of tlsFiles.entries()) {
      const pem = await readFile(file);
      await writeFile(file, 'not PEM');
      process.emit('SIGHUP');
      await writeFile(file, pem);
      const sent = await send(encodeEventList(buildAuditEvent(`hangup-${index}`)), {
        token: null,
        certificate: certificates.named,
      });
      assert.equal(sent.status, 200);
      await waitUntilLogged(`hangup-${index}`);
    }
  });

  test('takes the cluster from the URL, whatever the event claims', async () => {
    await send(encodeEventList(buildAuditEvent('claims', { annotations: { 'colonnade/cluster': 'prod' } })));
    await waitUntilLogged('claims');
    assert.match((await readLines(sink.logPath)).at(-1) ?? '', /"colonnade\/cluster":"default"/u);
  });

  test('logs a request that its sender aborts as aborted', async () => {
    const headers = {
      'content-type': 'application/json',
      authorization: `Bearer ${TOKEN}`,
      expect: '100-continue',
    };
    const request = https.request(url, { method: 'POST', ca, agent: false, headers });
    request.on('error', () => {}).on('continue', () => request.write('{"kind":', () => request.destroy()));
    await waitFor('the log line', () => sink.logLines.join().includes('the sender aborted its request'));
    assert.doesNotMatch(sink.logLines.join(), /unexpected fault/u);
  });

  test('rejects everyone else', async () => {
    const list = encodeEventList(buildAuditEvent('forged'));
    for (const options of [
      { token: null },
      { token: 'wrong' },
      { token: '' },
      { token: null, certificate: certificates.unnamed },
      { token: null, certificate: certificates.foreign },
    ]) {
      assert.equal((await send(list, options)).status, 401);
    }
    assert.ok(!(await readIds(sink.logPath)).includes('forged'));
  });

  test('stores a resent list only once', async () => {
    const list = encodeEventList(buildAuditEvent('again-1'), buildAuditEvent('again-2'));
    for (let i = 0; i < 3; i += 1) assert.equal((await send(list)).status, 200);
    await send(encodeEventList(buildAuditEvent('after-again')));
    await waitUntilLogged('after-again');
    const ids = await readIds(sink.logPath);
    assert.equal(ids.filter((id) => id.startsWith('again-')).length, 2);
  });

  test('treats events that differ in any way as distinct, even with the same Audit-ID', async () => {
    const stages = ['RequestReceived', 'ResponseStarted', 'ResponseComplete'] as const;
    await send(encodeEventList(...stages.map((stage) => buildAuditEvent('same-id', { stage }))));
    await send(
      encodeEventList(buildAuditEvent('same-id', { stageTimestamp: '2026-01-31T12:00:01.000000Z' })),
    );
    await waitFor(
      'all four',
      async () => (await readIds(sink.logPath)).filter((id) => id === 'same-id').length === 4,
    );
  });

  const refused: [string, string | Buffer, SendOptions, number][] = [
    ['no JSON', 'nonsense', {}, 400],
    ['invalid UTF-8', Buffer.from([0x7b, 0xff, 0x7d]), {}, 400],
    ['nothing', '', {}, 400],
    ['a single event', JSON.stringify(buildAuditEvent('single')), {}, 400],
    [
      'another version',
      encodeEventList(buildAuditEvent('x')).replace('audit.k8s.io/v1', 'audit.k8s.io/v1beta1'),
      {},
      400,
    ],
    ['items that are not a list', '{"kind":"EventList","apiVersion":"audit.k8s.io/v1","items":7}', {}, 400],
    ['a GET', '', { method: 'GET' }, 405],
    [
      'another type',
      encodeEventList(buildAuditEvent('x')),
      { headers: { 'content-type': 'application/yaml' } },
      415,
    ],
    ['an encoding', encodeEventList(buildAuditEvent('x')), { headers: { 'content-encoding': 'gzip' } }, 415],
    ['more than the limit', `"${'x'.repeat(9 * 1024 * 1024)}"`, {}, 413],
  ];
  for (const [name, body, options, status] of refused) {
    test(`${name} is refused`, async () => assert.equal((await send(body, options)).status, status));
  }

  test('a token holder can add records with any content, but cannot read, change or remove any', async () => {
    const user = { username: 'crypto-kms', groups: ['colonnade:services'] };
    assert.equal((await send(encodeEventList(buildAuditEvent('claimed', { user })))).status, 200);
    await waitUntilLogged('claimed');
    const before = await readLines(sink.logPath);
    for (const method of ['GET', 'PUT', 'PATCH', 'DELETE']) {
      const response = await send('', { method });
      assert.equal(response.status, 405, method);
      assert.ok(!response.body.includes('claimed'));
    }
    assert.deepEqual(await readLines(sink.logPath), before);
  });

  test('keeps an invalid item as a dead letter, and stores the others', async () => {
    const before = (await sink.deadLetters()).length;
    const { stage: _stage, ...withoutStage } = buildAuditEvent('no-stage');
    const response = await send(
      encodeEventList(buildAuditEvent('good-1'), withoutStage, buildAuditEvent('good-2')),
    );
    assert.equal(response.status, 200);
    assert.deepEqual(JSON.parse(response.body), { stored: 2, dead: 1 });
    await waitUntilLogged('good-2');
    const letters = (await sink.deadLetters()).slice(before);
    assert.deepEqual(
      letters.map((letter) => [letter.reason, letter.detail]),
      [['not_an_event', 'stage is not a valid audit.k8s.io/v1 stage']],
    );
  });

  test('drops the bodies of an event that is too large for a message, and marks it truncated', async () => {
    const requestObject = { data: 'x'.repeat(5 * 1024 * 1024) };
    assert.equal(
      (await send(encodeEventList(buildAuditEvent('huge', { level: 'Request', requestObject })))).status,
      200,
    );
    await waitUntilLogged('huge');
    const event = (await readLines(sink.logPath))
      .map((line) => JSON.parse(line) as AuditEvent)
      .find((event) => event.auditID === 'huge');
    assert.equal(event?.requestObject, undefined);
    assert.equal(event?.annotations?.['audit.k8s.io/truncated'], 'true');
  });

  test('drops bodies but no events from a list that is too large', async () => {
    const body = (bytes: number) =>
      ({ level: 'Request', requestObject: { data: 'x'.repeat(bytes) } }) as const;
    const events = [
      buildAuditEvent('before', body(10)),
      buildAuditEvent('9-MB', body(9 * 1024 * 1024)),
      buildAuditEvent('behind'),
    ];
    const response = await send(encodeEventList(...events));
    assert.deepEqual([response.status, JSON.parse(response.body)], [200, { stored: 3, dead: 0 }]);
    await waitUntilLogged('behind');
    const stored = (await readLines(sink.logPath)).map((line) => JSON.parse(line) as AuditEvent);
    const before = stored.find((event) => event.auditID === 'before');
    const large = stored.find((event) => event.auditID === '9-MB');
    assert.deepEqual(before?.requestObject, { data: 'x'.repeat(10) });
    assert.equal(large?.requestObject, undefined);
    assert.equal(large?.annotations?.['audit.k8s.io/truncated'], 'true');
  });

  test('stores a truncated dead letter for an event that is too large even without its bodies', async () => {
    const before = (await sink.deadLetters()).length;
    const userAgent = 'x'.repeat(5 * 1024 * 1024);
    assert.equal(
      (await send(encodeEventList(buildAuditEvent('agent', { userAgent }), buildAuditEvent('beside'))))
        .status,
      200,
    );
    await waitUntilLogged('beside');
    const [letter] = (await sink.deadLetters()).slice(before);
    assert.equal(letter?.reason, 'too_large');
    assert.equal(Buffer.from(letter?.payload_b64 ?? '', 'base64').length, 2 * 1024 * 1024);
  });

  test('normalizes bodies that a strict parser rejects instead of dropping them', async () => {
    const hard = encodeEventList(
      buildAuditEvent('hard', { level: 'Request', requestObject: { x: 'HERE' } }),
      buildAuditEvent('easy'),
    );
    const deep = '['.repeat(600) + ']'.repeat(600);
    for (const [i, body] of [
      '"\\ud800"',
      '123456789012345678901234567890',
      '1e999',
      deep,
      '{"a":1,"a":2}',
    ].entries()) {
      const list = hard
        .replace('"HERE"', body)
        .replaceAll('"hard"', `"hard-${i}"`)
        .replaceAll('"easy"', `"easy-${i}"`);
      assert.equal((await send(list)).status, 200, body.slice(0, 20));
      await waitUntilLogged(`hard-${i}`);
      await waitUntilLogged(`easy-${i}`);
    }
    const marked = (await readLines(sink.logPath))
      .map((line) => JSON.parse(line) as AuditEvent)
      .filter((event) => event.annotations?.['colonnade/normalised'] !== undefined)
      .map((event) => event.auditID);
    assert.deepEqual(marked, ['hard-0', 'hard-1', 'hard-2', 'hard-3', 'hard-4']);
  });

  test('responds with 503 while the bus is down, and with 200 once the stream has the events', async () => {
    await sink.bus.nats.kill('SIGKILL');
    const list = encodeEventList(buildAuditEvent('away'));
    const response = await send(list);
    assert.equal(response.status, 503);
    await sink.bus.nats.restart();
    await waitFor('the bus', async () => (await send(list)).status === 200, { limitMs: 20_000 });
    await waitUntilLogged('away');
  });
});
