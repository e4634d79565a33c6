import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { test } from 'node:test';
import { connectExchange, type IncomingPublication, renderExchangeAccounts } from '@colonnade/bus';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';
import { connect } from '@nats-io/transport-node';

const SHOP = { user: 'shop', pass: 'key', inboxPrefix: '_INBOX.shop', reconnect: false };
const EXCHANGE_OPTIONS = {
  replicas: 1,
  attemptsS: [60, 60],
  logger: { info() {}, warn() {}, error() {} },
  authenticate: async (service: string) => ({ service, enrolment: 'host' }),
  onPublication: ({ accept }: IncomingPublication) => accept({ seq: 1, duplicate: false }),
  fitness: undefined,
};

/** Forwards connections to a server. After `cut`, it discards all data and closes nothing. */
async function startLink(url: string) {
  const { hostname, port } = new URL(url);
  const sockets: net.Socket[] = [];
  let isCut = false;
  let closedByServer = 0;
  const server = net.createServer((client) => {
    const upstream = net.connect(Number(port), hostname).on('close', () => closedByServer++);
    client.on('data', (data) => isCut || upstream.write(data)).on('error', () => {});
    upstream.on('data', (data) => isCut || client.write(data)).on('error', () => {});
    sockets.push(client, upstream);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `nats://127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    cut() {
      isCut = true;
    },
    closedByServer: () => closedByServer,
    [Symbol.dispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

test('a silent pillar-api loses its share of logins and publications, and a silent subscriber stays connected', async () => {
  const key = crypto.randomUUID();
  await using nats = await startTestNats({ configText: renderExchangeAccounts(key) });
  const connectApi = (servers: string) => connectExchange({ ...EXCHANGE_OPTIONS, servers, key });
  using link = await startLink(nats.url);
  await using survivor = await connectApi(nats.url);
  await using lostApi = await connectApi(link.url);
  await using resources = new AsyncDisposableStack();
  const logIn = async (servers: string) =>
    resources.adopt(await connect({ ...SHOP, servers }), (connection) => connection.close());
  await logIn(link.url);
  // A ping is a round trip, so the heartbeats have arrived by the time it returns.
  const sendHeartbeats = async (times: number, ...apis: (typeof survivor)[]) => {
    for (let i = 0; i < times; i++) {
      for (const api of apis) api.heartbeat();
      for (const api of apis) await api.ping();
    }
  };
  await sendHeartbeats(10, lostApi, survivor);
  await sendHeartbeats(5, survivor);
  await sendHeartbeats(1, lostApi, survivor);
  // An instance doesn't count a peer as silent until its own heartbeats have come back.
  for (let i = 0; i < 10; i++) survivor.heartbeat();
  await sendHeartbeats(2, survivor);
  assert.equal(link.closedByServer(), 0);

  link.cut();
  await sendHeartbeats(8, survivor);
  await waitFor('its two subscribing connections to be closed', () => link.closedByServer() >= 2);
  for (let i = 0; i < 8; i++) {
    const client = await logIn(nats.url);
    await client.request('colonnade.publish.v1.shop', '{}', { timeout: 10_000 });
  }
  assert.equal(link.closedByServer(), 2);
});

test('a pillar-api that stands down takes no logins or publications until it returns', async () => {
  const key = crypto.randomUUID();
  await using nats = await startTestNats({ configText: renderExchangeAccounts(key) });
  let isStandingDown = false;
  let change = new AbortController();
  let handledCounts = { logins: 0, events: 0 };
  await using _other = await connectExchange({ ...EXCHANGE_OPTIONS, servers: nats.url, key });
  await using api = await connectExchange({
    ...EXCHANGE_OPTIONS,
    servers: nats.url,
    key,
    fitness: { isStandingDown: () => isStandingDown, nextChange: () => change.signal },
    async authenticate(service) {
      handledCounts.logins += 1;
      return await EXCHANGE_OPTIONS.authenticate(service);
    },
    onPublication(publication) {
      handledCounts.events += 1;
      EXCHANGE_OPTIONS.onPublication(publication);
    },
  });
  async function toggle(): Promise<void> {
    const previousChange = change;
    isStandingDown = !isStandingDown;
    change = new AbortController();
    handledCounts = { logins: 0, events: 0 };
    previousChange.abort();
    await api.ping();
  }
  async function publish(): Promise<void> {
    const client = await connect({ ...SHOP, servers: nats.url });
    await client
      .request('colonnade.publish.v1.shop', '{}', { timeout: 10_000 })
      .finally(() => client.close());
  }

  await toggle();
  for (let i = 0; i < 20; i++) await publish();
  assert.deepEqual(handledCounts, { logins: 0, events: 0 });
  await toggle();
  await waitFor('its share of both', () =>
    publish().then(() => handledCounts.logins > 0 && handledCounts.events > 0),
  );
});

test('an instance without the bus leaves its slots and publications to one that has it, and to no other', async () => {
  const key = crypto.randomUUID();
  await using nats = await startTestNats({ configText: renderExchangeAccounts(key) });
  let publicationCount = 0;
  await using other = await connectExchange({ ...EXCHANGE_OPTIONS, servers: nats.url, key });
  await using api = await connectExchange({
    ...EXCHANGE_OPTIONS,
    servers: nats.url,
    key,
    onPublication(publication) {
      publicationCount += 1;
      EXCHANGE_OPTIONS.onPublication(publication);
    },
  });
  const members = [api.joinDeliverers(), other.joinDeliverers()];
  const countSlotsAfter = async (heartbeats: number, haveBus: [boolean, boolean]) => {
    for (let i = 0; i < heartbeats; i++) {
      api.heartbeat({ hasBus: haveBus[0] });
      other.heartbeat({ hasBus: haveBus[1] });
      for (const instance of [api, other, api]) await instance.ping();
    }
    return members.map((member) => [0, 1].filter(member.ownsSlot).length);
  };
  assert.deepEqual(await countSlotsAfter(2, [false, true]), [1, 1], 'a short outage moves nothing');
  assert.deepEqual(await countSlotsAfter(4, [false, true]), [0, 2]);
  await using client = await connect({ ...SHOP, servers: nats.url });
  const publish = () => client.request('colonnade.publish.v1.shop', '{}', { timeout: 10_000 });
  for (let i = 0; i < 20; i++) await publish();
  assert.equal(publicationCount, 0);
  assert.deepEqual(await countSlotsAfter(6, [false, false]), [2, 2], 'the leases decide');
  assert.deepEqual(await countSlotsAfter(2, [true, true]), [1, 1]);
  await waitFor('its share of the publications', () => publish().then(() => publicationCount > 0));
});
