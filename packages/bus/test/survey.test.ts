import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import {
  connectBus,
  createBusRoute,
  createUserNkey,
  getPublicKeys,
  isNoResponders,
  renderNatsConfig,
} from '@colonnade/bus';
import { ALL_PEERS_RECIPIENT, BUS_USERS, type BusUser, kmsMac, startCall } from '@colonnade/contracts';
import { startTestNats } from '@colonnade/test-support/servers';
import { waitFor } from '@colonnade/test-support/wait-for';

const MIB = 1024 * 1024;
const logger = { info() {}, warn() {}, error() {} };

/** Starts NATS with the matching permissions removed. */
async function startWithout(permissions: RegExp) {
  const nkeys = Object.fromEntries(BUS_USERS.map((user) => [user, createUserNkey()])) as Parameters<
    typeof getPublicKeys
  >[0];
  const serverOptions = { host: '127.0.0.1', port: -1, syncAlways: false, maxFileBytes: 80 * MIB };
  const fullConfig = renderNatsConfig({ ...serverOptions, publicKeys: getPublicKeys(nkeys) });
  const configText = fullConfig.replaceAll(permissions, '');
  assert.notEqual(configText, fullConfig);
  const nats = await startTestNats({ configText });
  const login = (user: BusUser) => ({ servers: nats.url, nkeySeed: nkeys[user].seed, name: 'test', logger });
  return { login, [Symbol.asyncDispose]: () => nats[Symbol.asyncDispose]() };
}

test('a survey still lists the processes when a stream cannot be read, and a standby under its configured host name', async () => {
  await using nats = await startWithout(/^ *"\$JS\.API\.STREAM\.INFO\.(?:EVENTS_DEAD|\*)"\n/gmu);
  const connect = (user: BusUser, hostName: string) => connectBus({ ...nats.login(user), user, hostName });
  await using runner = await connect('hook-runner', 'b');
  using _standby = runner.serveVitals('hook-runner', async () => ({}));
  await using api = await connect('pillar-api', 'a');
  await using _service = await api.serve({ name: 'pillar-api', version: '0.4.0', description: 'API' }, []);
  await waitFor('both processes', async () => {
    const { vitals, storageFailure } = await api.survey();
    assert.deepEqual(vitals.map(({ host }) => host).sort(), ['a', 'b']);
    assert.ok(storageFailure);
    return true;
  });
});

test('a survey ends early only if the processes of the last one answer, and no others', async () => {
  await using nats = await startWithout(/^ *"colonnade\.fitness\..*"\n/gmu);
  const connect = (user: BusUser, hostName: string) => connectBus({ ...nats.login(user), user, hostName });
  const serve = async (hostName: string) => {
    const resources = new AsyncDisposableStack();
    const bus = resources.use(await connect('crypto-kms', hostName));
    resources.use(await bus.serve({ name: 'crypto-kms', version: '0.4.0', description: 'KMS' }, []));
    await bus.ping();
    return resources;
  };
  await using api = await connect('pillar-api', 'a');
  await using _service = await api.serve({ name: 'pillar-api', version: '0.4.0', description: 'API' }, []);
  const survey = async (isConclusive = true) => {
    let early: object | undefined;
    const snapshot = await api.survey((candidate) => {
      early = candidate;
      return isConclusive;
    });
    const hosts = snapshot.vitals.map(({ host }) => host).sort();
    return `${snapshot === early ? 'early' : 'full'} ${hosts.join('')} ${snapshot.services.length}`;
  };

  await using first = await serve('b');
  assert.equal(await survey(), 'full ab 2');
  assert.equal(await survey(), 'early ab 2');
  assert.equal(await survey(false), 'full ab 2');
  await first.disposeAsync();
  await using restarted = await serve('b');
  assert.equal(await survey(), 'full ab 2');
  await restarted.disposeAsync();
  assert.equal(await survey(), 'full a 1');

  // A standby answers no ping. This one is too slow for the early result, but the survey still hears it.
  await using runner = await connect('hook-runner', 'c');
  let gate = Promise.withResolvers<object>();
  using _standby = runner.serveVitals('hook-runner', () => gate.promise);
  await runner.ping();
  assert.equal(await survey(), 'early a 1');
  gate.resolve({});
  await waitFor('the standby', async () => (await survey()) === 'early ac 1');
  gate = Promise.withResolvers();
  assert.equal(await survey(), 'full a 1');
});

test('a process that stands down leaves its queue group but is still listed, and then rejoins', async () => {
  await using nats = await startWithout(/^ *"colonnade\.fitness\..*"\n/gmu);
  await using api = await connectBus({ ...nats.login('pillar-api'), user: 'pillar-api' });
  await using kms = await connectBus({ ...nats.login('crypto-kms'), user: 'crypto-kms' });
  // NATS refuses this channel, which must not harm the connection.
  const id = randomUUID();
  using _listening = kms.peers.listen(id, () => assert.fail('the channel is not permitted'));
  kms.peers.send(ALL_PEERS_RECIPIENT, { id, host: 'a', role: '', asked_at_ms: 0 });
  let isStandingDown = false;
  let change = new AbortController();
  const toggle = async () => {
    const previousChange = change;
    isStandingDown = !isStandingDown;
    change = new AbortController();
    previousChange.abort();
    await waitFor('the server to know', () => kms.ping().then(() => true));
  };
  const fitness = { isStandingDown: () => isStandingDown, nextChange: () => change.signal };
  const hex = 'a'.repeat(64);
  await using _served = await kms.serve(
    { name: 'crypto-kms', version: '0.4.0', description: 'KMS', fitness },
    [createBusRoute(kmsMac, async () => ({ mac_hex: hex }))],
  );
  const requestMac = () => api.request(kmsMac, { sha256_hex: hex }, startCall(30_000));

  assert.deepEqual(await requestMac(), { mac_hex: hex });
  await toggle();
  await assert.rejects(requestMac(), (error: Error) => isNoResponders(error.cause));
  await waitFor('its ping', async () => (await api.listServices()).some(({ name }) => name === 'crypto-kms'));
  await toggle();
  assert.deepEqual(await requestMac(), { mac_hex: hex });
});
