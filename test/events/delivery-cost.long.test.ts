import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@colonnade/test-support/eventually';
import { createExchangeTestClient } from '@colonnade/test-support/exchange-client';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { jetstreamManager } from '@nats-io/jetstream';
import { connectToInboxes, startDeliverer, sumSeries } from './deliverers.ts';

const IDLE_SUBSCRIBERS = 99;
const EVENTS = 30;
const env = { DELIVERY_ATTEMPTS_S: '600,600', RELAY_LEASE_MS: '120000', REQUESTS_BURST: '100000' };
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { stack, api: otherApi } = resources.use(
  await startTestStack({ exchangePort: 0, mergers: 0, env: { ...env, API_ROLE: 'api' } }),
);
const counts = { streamReads: 0, idleRequests: 0 };
/** A poll asks about both streams, so only hints can move this far from zero. */
let serviceStreamLead = 0;

/** Sits between the delivering process and NATS, to count its reads of the stream. */
const link = net.createServer((client) => {
  const { hostname, port } = new URL(stack.nats.url);
  const upstream = net.connect(Number(port), hostname).on('error', () => client.destroy());
  client
    .on('error', () => upstream.destroy())
    .pipe(upstream)
    .pipe(client);
  client.on('data', (data) => {
    counts.streamReads += String(data).split('DIRECT.GET.EVENTS_EXTERNAL').length - 1;
    for (const [, isServiceStream] of String(data).matchAll(/STREAM\.INFO\.EVENTS(_EXTERNAL)? /gu))
      serviceStreamLead += isServiceStream ? 1 : -1;
  });
});
await once(link.listen(0, '127.0.0.1'), 'listening');
resources.defer(() => void link.close());
const NATS_URL = `nats://127.0.0.1:${(link.address() as net.AddressInfo).port}`;
const api = resources.use(await startDeliverer(stack, { ...env, NATS_URL }));
const nats = resources.use(await connectToInboxes(stack));
const { consumers, streams } = await jetstreamManager(nats);
const { admin, register } = createExchangeTestClient({ ...stack, api });
const registerEchoService = (id: string) =>
  register(id, { types: [{ type: 'note' }], subscription: { events: [`${id}:*`] } });

test('a poll that hangs up takes no event', async () => {
  const host = await registerEchoService('hasty');
  await eventually('the inbox', () => consumers.info('INBOX_hasty', 'hasty'));
  const countPulls = async () => (await consumers.info('INBOX_hasty', 'hasty')).num_waiting;
  const hangUp = new AbortController();
  const polling = fetch(`${api.url}/events/next`, {
    method: 'POST',
    headers: { authorization: `Bearer ${host.token}`, 'content-type': 'application/json' },
    body: '{"wait_s":30}',
    signal: hangUp.signal,
  });
  await eventually('the pull', async () => (await countPulls()) === 1);
  hangUp.abort();
  await assert.rejects(polling);
  await host.call('POST /events', { id: 'next', type: 'note' });
  await eventually('the event', async () => {
    const { num_pending: waiting, num_ack_pending: unacknowledged } = await consumers.info(
      'INBOX_hasty',
      'hasty',
    );
    return waiting + unacknowledged === 1;
  });
  const [item] = (await host.call('POST /events/next')).items;
  assert.deepEqual([item?.event.id, item?.attempt], ['next', 1]);
});

test('an event that another process stores wakes the scan of its stream', async () => {
  const host = await createExchangeTestClient(stack).register('remote', { types: [{ type: 'note' }] });
  const estate = createEstateWriter(otherApi);
  const { pid } = await estate.pillar({ tgt_type: 'root' }, 'motd', 'hello');
  serviceStreamLead = 0;
  await eventually("rounds for services' events", async () => {
    await host.call('POST /events', { id: crypto.randomUUID(), type: 'note' });
    return serviceStreamLead > 20;
  });
  await eventually("rounds for Colonnade's events", async () => {
    await estate.update(pid, crypto.randomUUID());
    return serviceStreamLead < 10;
  });
});

test('subscribers that do not match cost no requests, and their positions are stored at shutdown', async (t) => {
  const host = await registerEchoService('busy');
  const idle = Array.from({ length: IDLE_SUBSCRIBERS }, (_, index) => `idle-${index}`);
  for (const id of idle)
    await admin('POST /services', { id, types: [], subscription: { events: [`${id}:*`, 'pillar.*'] } });
  for (const id of idle) await eventually(`the inbox of ${id}`, () => consumers.info(`INBOX_${id}`, id));
  for (const subjects of ['$JS.API.>', 'colonnade.inbox.>'])
    nats.subscribe(subjects, {
      callback(_, { subject }) {
        if (subject.includes('idle-')) counts.idleRequests += 1;
      },
    });
  await eventually('a second in which most inboxes are left alone', async () => {
    counts.idleRequests = 0;
    await sleep(1100);
    return counts.idleRequests < IDLE_SUBSCRIBERS / 2;
  });

  Object.assign(counts, { streamReads: 0, idleRequests: 0 });
  const startMs = performance.now();
  for (let index = 0; index < EVENTS; index++) {
    await host.call('POST /events', { id: `n${index}`, type: 'note' });
    await host.receive(1);
  }
  t.diagnostic(JSON.stringify(counts));
  // Sweeps and health checks visit each inbox on a timer, so a slow machine is allowed more of them.
  const visits = Math.ceil((performance.now() - startMs) / 30_000);
  assert.ok(
    counts.idleRequests <= IDLE_SUBSCRIBERS * 12 * visits,
    `${counts.idleRequests} requests for idle inboxes`,
  );
  assert.ok(
    counts.streamReads <= EVENTS + IDLE_SUBSCRIBERS * visits,
    `${counts.streamReads} reads of the stream`,
  );
  assert.equal(await sumSeries(api, 'events_delivered_total{subscriber="busy"'), EVENTS);

  const last = (await admin('GET /events?match=busy:*')).items.at(-1).number;
  await api.kill('SIGTERM');
  await eventually('the position', async () => {
    const positionMessage = await streams.getMessage('INBOX_idle-0', {
      last_by_subj: 'colonnade.inbox.v1.idle-0.position',
    });
    return JSON.parse(positionMessage?.string() ?? '').position.EVENTS_EXTERNAL.seq === last;
  });
});
