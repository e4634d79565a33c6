import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { serviceEventSubject } from '@colonnade/contracts';
import { loadSample } from '@colonnade/embedded';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { openShell } from '@colonnade/test-support/cli/shell';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { findFreePort } from '@colonnade/test-support/free-port';
import { buildGo, skipWithoutGo } from '@colonnade/test-support/go';
import { ensureVenv } from '@colonnade/test-support/python';
import { startTestStack } from '@colonnade/test-support/stack';
import { type JetStreamPublishOptions, jetstream } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';

const run = promisify(execFile);
const resolveLocal = (file: string) => path.join(import.meta.dirname, file);
const python = await ensureVenv('services', [
  'authlib==1.10.0',
  'requests==2.34.2',
  'standardwebhooks==1.4.2',
]);
const webhookPort = await findFreePort();
const webhookOrigin = `http://127.0.0.1:${webhookPort}`;
const world = await startTestStack({ exchangePort: 0, env: { WEBHOOK_ORIGINS: webhookOrigin } });
after(() => world[Symbol.asyncDispose]());
const { stack } = world;
const { admin, register, withStreams, withToken } = createExchangeTestClient(stack);
const types = [{ type: 'order.placed' }, { type: 'order.cancelled' }];

async function listStoredIds(service: string): Promise<string[]> {
  const { items } = await admin(`GET /events?match=${service}:*`);
  return items.map(({ event }: { event: { id: string } }) => event.id);
}

async function listRefusals(service: string): Promise<string[]> {
  const { items } = await admin(`GET /services/${service}/refusals`);
  return items.map(({ reason, event }: { reason: string; event: { id: string } }) => `${reason} ${event.id}`);
}

test('an ID that is reused for other content is refused over HTTP, while a retry is a duplicate', async () => {
  const { call } = await register('reuser', { types });
  const order = { id: 'order-9', type: 'order.placed', subject: '/9', data: { total: 42, tax: 7 } };
  assert.equal((await call('POST /events', order)).status, 201);
  const retry = { ...order, time: '2026-01-01T00:00:00Z', data: { tax: 7, total: 42 } };
  assert.equal((await call('POST /events', retry)).text, '{"id":"order-9","duplicate":true}');
  for (const change of [{ type: 'order.cancelled' }, { subject: '/10' }, { data: { total: 43, tax: 7 } }]) {
    const { status, reason, field, detail } = await call('POST /events', { ...order, ...change });
    assert.deepEqual([status, reason, field], [409, 'event_id_reused', 'id']);
    assert.match(detail, new RegExp(`differs in its ${Object.keys(change)[0]}`, 'u'));
  }
  assert.deepEqual(await listRefusals('reuser'), Array(3).fill('id_reused order-9'));

  for (const [id, contentType, first, second] of [
    ['bytes', 'image/png', 'a', 'b'],
    ['digits', 'application/json', '12345678901234567.88', '12345678901234567.89'],
  ]) {
    const binary = { 'ce-specversion': '1.0', 'ce-source': '/', 'ce-type': 'order.placed', 'ce-id': id };
    const statuses = [];
    for (const body of [first, first, second])
      statuses.push((await call('POST /events', body, { ...binary, 'content-type': contentType })).status);
    assert.deepEqual(statuses, [201, 200, 409]);
  }

  await withStreams('pillar-api', (streams) =>
    streams.purge('EVENTS_EXTERNAL', { filter: serviceEventSubject('reuser', '>') }),
  );
  const unchecked = await call('POST /events', { ...order, data: { total: 44 } });
  assert.deepEqual([unchecked.status, unchecked.reason], [409, 'event_id_reused']);
  assert.match(unchecked.detail, /cannot be compared/u);
});

test('a batch names the events whose IDs were used for other content, and stores the rest', async () => {
  const { call } = await register('batcher', { types });
  const build = (id: string, data: number) => ({ id, type: 'order.placed', data });
  await call('POST /events', build('a', 1));
  const batch = [build('b', 1), build('a', 2), build('b', 1), build('b', 2), build('c', 1)];
  const { status, reason, field, details } = await call('POST /events', batch);
  assert.deepEqual(
    [status, reason, field, details],
    [409, 'event_id_reused', '1.id', { fields: ['1.id', '3.id'] }],
  );
  assert.deepEqual(await listStoredIds('batcher'), ['a', 'b', 'c']);
});

test('over NATS, a reused ID and the JetStream options that are not honored are refused', async () => {
  await using nats = await (await register('native', { types })).login();
  const subject = 'colonnade.publish.v1.native';
  const build = (id: string, data = 1) => JSON.stringify({ id, type: 'order.placed', data });
  const publish = (body: string, options?: Partial<JetStreamPublishOptions>) =>
    jetstream(nats).publish(subject, body, options);
  const honored = { msgID: 'a', expect: { streamName: 'EVENTS_EXTERNAL' } };
  assert.equal((await publish(build('a'), honored)).duplicate, false);
  assert.equal((await publish(build('a'))).duplicate, true);
  await assert.rejects(publish(build('a', 2)), /differs in its data/u);
  const rollup = headers();
  rollup.set('Nats-Rollup', 'all');
  for (const [name, options] of Object.entries({
    'Nats-Msg-Id': { msgID: 'a' },
    'Nats-Expected-Stream': { expect: { streamName: 'ORDERS' } },
    'Nats-Expected-Last-Sequence': { expect: { lastSequence: 1 } },
    'Nats-Expected-Last-Subject-Sequence': { expect: { lastSubjectSequence: 0 } },
    'Nats-Expected-Last-Msg-Id': { expect: { lastMsgID: 'a' } },
    'Nats-Ttl': { ttl: '1m' },
    'Nats-Rollup': { headers: rollup },
  }))
    await assert.rejects(publish(build('b'), options), new RegExp(`${name}: `, 'u'));
  // Nobody hears the refusal of a plain publish, so its record is the only trace.
  nats.publish(subject, build('a', 3));
  await eventually('the last refusal', async () => (await listRefusals('native')).length === 3);
  assert.deepEqual(await listRefusals('native'), ['id_reused a', 'option_refused b', 'id_reused a']);
  assert.deepEqual(await listStoredIds('native'), ['a']);
});

for (const [library, skip, getCommand] of [
  ['Authlib', false, async () => [python, resolveLocal('sdk/oauth.py')]],
  ['Go', skipWithoutGo(), async () => [await buildGo(resolveLocal('sdk/go-oauth'))]],
] as const)
  test(`the OAuth client of ${library} gets a token, renews it, and understands a refusal`, {
    skip,
  }, async () => {
    const { id, key, url } = await register(library.toLowerCase(), {});
    const { token_endpoint: tokenUrl } = await admin('GET /.well-known/openid-configuration');
    const [command = '', ...args] = await getCommand();
    const env = { COLONNADE_URL: url, TOKEN_URL: tokenUrl, SERVICE: id, KEY: key };
    const { stdout } = await run(command, args, { env });
    const lines = stdout.trim().split('\n');
    const results = lines.map((line) => JSON.parse(line));
    const expected = [`service:${id}`, `service:${id}`, 'invalid_client'];
    assert.deepEqual(
      results.map(({ sub, error }) => sub ?? error),
      [...expected, ...expected],
    );
    assert.equal(new Set(results.flatMap(({ jti }) => jti ?? [])).size, 4);
  });

test("the token endpoint answers in OAuth's terms, and keeps keys out of the audit log", async () => {
  const { key, url, enrolment } = await register('formal', {});
  const post = async (form: string, authorization?: string) => {
    const response = await fetch(`${url}/identity/token`, {
      method: 'POST',
      headers: {
        'content-type': 'application/x-www-form-urlencoded',
        ...(authorization && { authorization }),
      },
      body: form,
    });
    return { status: response.status, headers: response.headers, body: JSON.parse(await response.text()) };
  };
  const grant = 'grant_type=client_credentials';
  const valid = `${grant}&client_id=formal&client_secret=${key}`;
  const basic = `Basic ${btoa(`formal:${key}`)}`;
  const { status, body, headers: responseHeaders } = await post(`${valid}&scope=`);
  assert.deepEqual([status, Object.keys(body)], [200, ['access_token', 'token_type', 'expires_in']]);
  assert.ok(body.expires_in > 0 && body.expires_in <= 900);
  assert.equal((await post(`${grant}&client_id=formal`, basic)).status, 200);
  for (const [expected, form, authorization] of [
    ['401 invalid_client', grant],
    ['401 invalid_client', valid.replace('formal', 'other')],
    ['401 invalid_client', valid.replace(key, stack.secrets.adminToken)],
    ['401 invalid_client', grant, 'Basic !'],
    ['400 invalid_request', '', basic],
    ['400 invalid_request', valid, basic],
    ['400 invalid_request', `${grant}&client_id=other`, basic],
    ['400 invalid_request', `${valid}&${grant}`],
    ['413 invalid_request', `${valid}&padding=${'x'.repeat(20_000)}`],
    ['400 unsupported_grant_type', 'grant_type=password', basic],
    ['400 invalid_scope', `${valid}&scope=events`],
    ['400 invalid_target', `${valid}&audience=kubernetes`],
  ] as const) {
    const refusal = await post(form, authorization);
    assert.equal(`${refusal.status} ${refusal.body.error}`, expected, form.slice(0, 80));
  }
  assert.equal((await fetch(`${url}/identity/token?${valid}`, { method: 'POST' })).status, 401);
  await admin(`DELETE /services/formal/enrolments/${enrolment}`);
  const revoked = await post(grant, basic);
  assert.equal(revoked.body.error, 'invalid_client');
  assert.match(String(revoked.headers.get('www-authenticate')), /^Basic /u);
  const log = await eventually('the records', async () => {
    const text = await readFile(stack.auditLog, 'utf8');
    return text.includes(String(revoked.headers.get('audit-id'))) ? text : undefined;
  });
  assert.ok(log.includes(String(responseHeaders.get('audit-id'))));
  const apiLog = await readFile(path.join(stack.dir, 'logs/pillar-api.log'), 'utf8');
  for (const secret of [key, basic, body.access_token]) assert.ok(!(log + apiLog).includes(secret));
});

test('the programs in docs/automation/services.md outlast a rotation, 5,000 bad events and a restart', async (t) => {
  const page = await readFile(resolveLocal('../../docs/automation/services.md'), 'utf8');
  const extractBlocks = (language: string) =>
    Array.from(
      page.matchAll(new RegExp(`^\`{3}${language}\n(.*?)^\`{3}$`, 'gmsu')),
      ([, block = '']) => block,
    );
  const [registration = '', experiment = '', subscription = ''] = extractBlocks('sh');
  const [service = '', receiver = ''] = extractBlocks('python');
  await loadSample(world.api, stack.redis, `${stack.dir}/secrets/masters`);
  await using cli = await createBundledCli(getStackEnv(world));
  await openShell(cli);
  const options = { cwd: cli.dir, env: { ...cli.env, PORT: String(webhookPort) } };
  const runCommands = (script: string) => run('bash', ['-euo', 'pipefail', '-c', script], options);
  const readSaved = (name: string) => readFile(path.join(cli.dir, name), 'utf8');
  const output = { stdout: '', stderr: '' };
  const start = (program: string) => {
    const env = { COLONNADE_URL: stack.api.url, PORT: String(webhookPort) };
    const child = spawn(python, ['-c', program], { cwd: cli.dir, env });
    for (const name of ['stdout', 'stderr'] as const)
      child[name].on('data', (chunk) => {
        output[name] += chunk;
      });
    t.after(() => void child.kill('SIGKILL'));
  };
  const waitForOutput = (line: string) =>
    eventually(line, () => {
      assert.ok(output.stdout.includes(line), output.stderr);
      return true;
    });
  const waitForPassword = (password: string) =>
    eventually(`the password ${password}`, async () => {
      assert.equal(await readSaved('pgpass'), `*:5432:*:shop:${password}\n`, output.stderr);
      return true;
    });

  await runCommands(registration + subscription);
  start(receiver);
  const forged = {
    'webhook-id': 'a',
    'webhook-timestamp': `${Math.floor(Date.now() / 1000)}`,
    'webhook-signature': 'v1,AAAA',
  };
  const body = JSON.stringify({ type: 'order.shipped', data: { order: 666 } });
  const refusal = await eventually('the receiver', () =>
    fetch(webhookOrigin, { method: 'POST', headers: forged, body }),
  );
  assert.equal(refusal.status, 401);
  start(service);
  await waitForPassword('sample-shop-db-password');
  await runCommands(experiment);
  await waitForPassword('n3w-password');
  await waitForOutput('mailed the buyer of order 7\n');

  const billing = withToken(
    (await withToken((await readSaved('billing/key')).trim())('POST /identity/token')).token,
  );
  const pay = async (payments: readonly object[]) => {
    const events = payments.map((data) => ({ id: crypto.randomUUID(), type: 'payment.received', data }));
    await eventually('the payments', async () => (await billing('POST /events', events)).status < 300);
  };
  for (let batch = 0; batch < 50; batch += 1) await pay(Array(100).fill({}));
  await pay([{ order: 8 }]);
  await waitForOutput('mailed the buyer of order 8\n');
  await eventually(
    'the dead letters',
    async () => (await admin('GET /services/shop/subscription')).dead_letters === 5001,
  );

  const services = [stack.sink, stack.kms, stack.hooks, ...stack.mergers, stack.api];
  const servers = [stack.nats, stack.exchange ?? assert.fail()];
  for (const parts of [services, servers]) await Promise.all(parts.map((part) => part.kill('SIGTERM')));
  for (const parts of [servers, services]) await Promise.all(parts.map((part) => part.restart()));
  await pay([{ order: 9 }]);
  await runCommands(String(experiment.split('\n')[0]).replace('n3w', 'n3w3r'));
  await waitForPassword('n3w3r-password');
  await waitForOutput('mailed the buyer of order 9\n');
  assert.equal((await admin('GET /services/shop/subscription')).dead_letters, 5001);
  assert.doesNotMatch(output.stdout + output.stderr, /\b666\b|-password|Traceback/u);
});
