import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { createBundledCli, getStackEnv } from '@colonnade/test-support/cli/harness';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { buildStoreEnv, skipWithoutMongo, startTestMongo } from '@colonnade/test-support/mongo';
import { soakTest } from '@colonnade/test-support/soak-test';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { Webhook } from 'standardwebhooks';

const IF_EXISTS = { 'if-match': '*' };
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const requests = new Map<string, { url?: string; headers: Record<string, string>; body: string }>();
const server = resources.use(
  createServer(async (request, response) => {
    const body = await text(request);
    requests.set(JSON.parse(body).id, {
      url: request.url,
      headers: request.headers as Record<string, string>,
      body,
    });
    response.end();
  }),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
const env = {
  WEBHOOK_ORIGINS: origin,
  DELIVERY_ATTEMPTS_S: Array(30).fill(3).join(),
  RELAY_LEASE_MS: '4000',
};
const world = resources.use(await startTestStack({ exchangePort: 0, mergers: 0, env }));
const { admin, register } = createExchangeTestClient(world.stack);
const cli = resources.use(await createBundledCli(getStackEnv(world)));

async function runCli(line: string) {
  const result = await cli.pipe(line.split(' '));
  assert.equal(result.code, 0, result.stderr);
  return result;
}

/** Registers a service whose webhook gets its own events. */
async function registerWebhook({ stack }: TestStack, id: string) {
  const client = createExchangeTestClient(stack);
  const wants = { events: [`${id}:*`], webhook: `${origin}/v1` };
  const host = await client.register(id, { types: [{ type: 'note' }], subscription: wants });
  const readSecret = async (): Promise<string> =>
    (await client.admin(`POST /services/${id}/webhook-secret`)).secret;
  return {
    readSecret,
    /** Retries, because a process that is slow to describe itself passes for an older one. */
    rotate: (): Promise<string> =>
      eventually(
        'the rotation',
        async () =>
          (await client.admin(`POST /services/${id}/webhook-secret/rotate`, undefined, IF_EXISTS)).secret,
      ),
    /** Publishes an event, and returns where it arrived and which of the secrets verify it. */
    async probe(secrets: readonly string[]) {
      const eventId = crypto.randomUUID();
      assert.equal((await host.call('POST /events', { id: eventId, type: 'note' })).status, 201);
      const { url, headers, body } = await eventually('the request', () => requests.get(eventId));
      const verifies = (secret: string): boolean => {
        try {
          return Boolean(new Webhook(secret).verify(body, headers));
        } catch {
          return false;
        }
      };
      return [url, ...secrets.map(verifies)];
    },
  };
}

test('after a rotation both secrets verify, and no change of the URL brings the old one back', async () => {
  const { readSecret, probe } = await registerWebhook(world, 'cmdb');
  const first = await readSecret();
  assert.deepEqual(await probe([first]), ['/v1', true]);
  const rotation = await eventually('the rotation', () => runCli('subscription rotate-secret cmdb'));
  const second = rotation.stdout.trim();
  assert.notEqual(second, first);
  assert.equal(await readSecret(), second);
  assert.deepEqual(await probe([first, second]), ['/v1', true, true]);
  const state = await admin('GET /services/cmdb/subscription');
  assert.equal(state.webhook, `${origin}/v1`);
  assert.ok(Date.parse(state.previous_secret_expires_at) > Date.now());

  const exported = await (
    await fetch(`${world.stack.api.url}/export?format=json`, {
      headers: { authorization: `Bearer ${world.stack.secrets.adminToken}` },
    })
  ).text();
  assert.ok(exported.includes(`"webhook":"${origin}/v1"`));
  const widened = await admin('POST /import?format=json', exported.replace('"cmdb:*"', '"cmdb:note"'), {
    'content-type': 'application/x-ndjson',
  });
  assert.deepEqual([widened.counts?.services.updated, widened.warnings], [1, []], widened.text);
  assert.deepEqual(await probe([first, second]), ['/v1', true, true]);

  const setUrl = async (path: string) =>
    (await runCli(`subscription set cmdb cmdb:note --webhook ${origin}${path} --yes`)).stderr;
  assert.equal(await setUrl('/v1'), '');
  assert.match(await setUrl('/v2'), /warning: the new URL changes the webhook's secret/u);
  assert.deepEqual(await probe([first, second, await readSecret()]), ['/v2', false, false, true]);
  await runCli('subscription set cmdb cmdb:note --yes');
  await setUrl('/v1');
  assert.deepEqual(await probe([first, second]), ['/v1', false, true]);
});

test('a subscription without a webhook has no secret to rotate', async () => {
  await admin('POST /services', { id: 'poller', types: [], subscription: { events: ['pillar.*'] } });
  const { code, stdout, stderr } = await cli.pipe('subscription rotate-secret poller'.split(' '));
  assert.deepEqual([code, stdout], [5, '']);
  assert.match(stderr, /poller has no webhook/u);
});

test("changing a service's types warns of a subscription that it leaves without events", async () => {
  await admin('POST /services', { id: 'farm', types: [{ type: 'a' }], subscription: { events: ['farm:a'] } });
  const { status, warnings } = await admin('PUT /services/farm', { types: [] }, IF_EXISTS);
  assert.deepEqual([status, warnings.length], [200, 1]);
  assert.match(warnings[0], /^farm subscribes to farm:a, but after this change no service can publish/u);
});

test('a new subscription can start from an earlier time, and an existing one cannot', async () => {
  const shop = await register('shop', { types: [{ type: 'paid' }, { type: 'sent' }] });
  const publish = (id: string, type = 'paid') => shop.call('POST /events', { id, type });
  await publish('too-early');
  const [{ stored_at: storedAt }] = (await admin('GET /events?match=shop:*')).items;
  const sinceMs = Date.parse(storedAt) + 1;
  await eventually('the next millisecond', () => Date.now() > sinceMs);
  await publish('stored');
  await publish('unwanted', 'sent');
  const billing = await register('billing', {});
  const future = await cli.pipe('subscription set billing shop:paid --since 2200-01-01'.split(' '));
  assert.match(future.stderr, /is in the future/u);
  const command = `subscription set billing shop:paid --since ${new Date(sinceMs).toISOString()}`;
  assert.equal((await runCli(command)).stderr, '');
  await publish('live');
  assert.deepEqual(
    (await billing.receive(2)).map(({ id }) => id),
    ['stored', 'live'],
  );
  assert.match((await cli.pipe(command.split(' '))).stderr, /only a new one can start.*leave the time out/u);
});

test('a replay shows nothing of collections that were outside the scope, or are now', async () => {
  const estate = createEstateWriter(world.api);
  const write = (collection: string, name: string) =>
    estate.pillar({ tgt_type: 'collection', collection_id: collection }, name, 'x');
  const writeAndDelete = async (collection: string, name: string) => {
    await estate.remove((await write(collection, name)).pid);
    assert.equal((await admin(`DELETE /collections/${collection}`, undefined, IF_EXISTS)).status, 204);
  };
  await estate.collection('others');
  await estate.collection('team', 'others');
  await writeAndDelete('team', 'of_the_former_team');
  await estate.collection('team');
  for (const id of ['leaver', 'retired']) await estate.collection(id, 'team');
  await write('leaver', 'moved_out');
  await estate.moveCollection('leaver', 'others');
  await write('others', 'foreign');
  await writeAndDelete('retired', 'retired');
  await write('team', 'last');
  await eventually('the last event', async () =>
    (await admin('GET /events?match=pillar.created')).text.includes('"last"'),
  );
  const host = await register('scoped', {});
  await runCli('subscription set scoped pillar.created --collection team --since 1h');
  const events = await host.receive(2);
  assert.deepEqual(
    events.map(({ data }) => data.name),
    ['retired', 'last'],
  );
});

test('a change that leaves a pattern without a type warns, whichever way it is made', async () => {
  const types = ['a', 'b', 'c', 'd'].map((type) => ({ type }));
  await admin('POST /services', { id: 'mill', types });
  await admin('POST /services', {
    id: 'baker',
    types: [],
    subscription: { events: ['mill:a', 'mill:b', 'mill:*', 'absent:*'] },
  });
  const listPatterns = (output: string) =>
    Array.from(output.matchAll(/baker subscribes to (\S+), but/gu), ([, pattern]) => pattern);
  assert.deepEqual(
    listPatterns((await runCli('service set mill --type a --type b --type c --yes')).stderr),
    [],
  );
  assert.deepEqual(listPatterns((await runCli('service set mill --type b --type c --yes')).stderr), [
    'mill:a',
  ]);
  const imported = await admin(
    'POST /import?format=json',
    '{"kind":"service","id":"mill","types":[{"type":"c"}]}',
    {
      'content-type': 'application/x-ndjson',
    },
  );
  assert.deepEqual(listPatterns(imported.text), ['mill:b']);
  assert.deepEqual(listPatterns((await runCli('service delete mill --yes')).stderr), ['mill:*']);
});

soakTest('MongoDB keeps a rotation and an earlier start', async (t) => {
  const skip = await skipWithoutMongo();
  if (skip) return t.skip(skip);
  await using mongo = await startTestMongo();
  const storeEnv = buildStoreEnv(mongo, mongo.freshDatabase());
  await using other = await startTestStack({ exchangePort: 0, mergers: 0, env: { ...env, ...storeEnv } });
  const { readSecret, rotate, probe } = await registerWebhook(other, 'cmdb');
  assert.deepEqual(await probe([await readSecret(), await rotate()]), ['/v1', true, true]);
  const client = createExchangeTestClient(other.stack);
  const late = await client.register('late', {});
  await client.admin(
    'PUT /services/late/subscription?since=2020-01-01T00:00:00Z',
    { events: ['cmdb:*'] },
    IF_EXISTS,
  );
  assert.equal((await late.receive(1))[0]?.type, 'note');
});
