import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, decode, EVENTS_STREAM, startCall, zCloudEvent } from '@colonnade/contracts';
import type { ServiceProcess } from '@colonnade/embedded';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { startJob } from '@colonnade/service-kit/jobs';
import {
  type ApiWorld,
  readStream,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { createOutboxRelay, RELAY_RATE_LIMIT } from '../src/estate/outbox-relay.ts';
import { defineLeases, estateJobs, type JobDeps } from '../src/jobs.ts';

type RelayBus = Pick<Bus, 'publishDurable' | 'publishBatch' | 'isConnected'>;

const RELAY_LEASE = 'outbox-relay';

/** Returns every event as `[clock, index]` in stream order, and asserts that no ID appears twice. */
async function readPublished(bus: RealBus): Promise<[number, number][]> {
  const events = (await readStream(bus, EVENTS_STREAM)).map((message) => decode(zCloudEvent, message.data));
  assert.equal(new Set(events.map((event) => event.id)).size, events.length, 'an event is there twice');
  return events.map((event) => [Number(event.clock), Number(event.id.split('.').at(-1))]);
}

function assertInOrder(positions: readonly [number, number][]): void {
  const sorted = positions.toSorted(([a, i], [b, j]) => a - b || i - j);
  assert.deepEqual(positions, sorted, 'not in the order of the clock');
}

describe('the relay', () => {
  let bus: RealBus;
  let store: EstateStore;
  let scope: AsyncDisposableStack;
  let expected: number;

  before(async () => {
    bus = await startRealBus();
  });
  after(() => bus[Symbol.asyncDispose]());
  beforeEach(async () => {
    scope = new AsyncDisposableStack();
    const dir = scope.use(await tempDir('relay'));
    store = scope.use(await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') }));
    expected = (await readPublished(bus)).length;
  });
  afterEach(() => scope.disposeAsync());

  const createTelemetrySpy = () => {
    const recorded = {
      leads: [] as (number | undefined)[],
      failures: [] as string[],
      relayed: 0,
      duplicates: 0,
    };
    const telemetry = {
      relayed: (event: { duplicate: boolean }) => {
        recorded.relayed += 1;
        if (event.duplicate) recorded.duplicates += 1;
      },
      countRelayFailure: ({ code }: { code: string }) => void recorded.failures.push(code),
      relayFailed: () => {},
      relayLeaseChanged: (event: { fence: number | undefined }) => void recorded.leads.push(event.fence),
    };
    return { recorded, telemetry };
  };

  async function startRelay(busOverrides?: Partial<RelayBus>, holder = randomUUID()) {
    const { recorded, telemetry } = createTelemetrySpy();
    const api = { ...(await bus.connectAs('pillar-api')), ...busOverrides };
    const config = { relayPollMs: 20, relayLeaseMs: 10_000 };
    const lease = { ...defineLeases(store, config).relay, holder };
    const deps = {
      config,
      store,
      telemetry,
      relay: createOutboxRelay({ store, bus: api, telemetry, lease, drainMs: 60_000 }),
    };
    const started = scope.use(startJob(estateJobs(deps as unknown as JobDeps).relayOutbox));
    return { started, recorded };
  }

  function buildWrite(count: number) {
    const events = Array.from({ length: count }, (_, i) => ({
      type: 'pillar.updated',
      subject: `/pillars/${i}`,
      data: fromPlain({ i }),
    }));
    return { mutations: [], events, by: 'test', atMs: Date.now() };
  }

  async function write(count: number): Promise<void> {
    await store.write(buildWrite(count));
    expected += count;
  }

  const waitForAllEvents = () =>
    waitFor(
      'all events',
      async () => (await store.readOutbox(1)).length === 0 && (await readPublished(bus)).length === expected,
    );
  /** Returns only the events from this test's store. */
  const readPublishedSince = async (startIndex: number) => (await readPublished(bus)).slice(startIndex);

  test('publishes each event once in clock order, and empties the outbox', async () => {
    const startIndex = expected;
    const { started, recorded } = await startRelay();
    for (let i = 0; i < 120; i += 1) {
      await write(1 + (i % 3));
      started.wake();
    }
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.equal(recorded.duplicates, 0);
  });

  test('publishes pending events before it stops', async () => {
    const startIndex = expected;
    const { started } = await startRelay();
    await write(1);
    started.wake();
    await started.idle();
    for (let i = 0; i < 50; i += 1) await write(3);
    await started[Symbol.asyncDispose]();
    assert.equal((await store.readOutbox(1)).length, 0);
    assertInOrder(await readPublishedSince(startIndex));
    assert.equal((await readPublishedSince(startIndex)).length, 151);
  });

  test('only one of four relays on a store publishes, and another takes over when it stops', async () => {
    const startIndex = expected;
    const relays = await Promise.all([startRelay(), startRelay(), startRelay(), startRelay()]);
    for (let i = 0; i < 60; i += 1) await write(2);
    await waitForAllEvents();
    const leaders = relays.filter((relay) => relay.recorded.relayed > 0);
    assert.equal(leaders.length, 1);
    await leaders[0]?.started[Symbol.asyncDispose]();
    for (let i = 0; i < 20; i += 1) await write(1);
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.equal(relays.filter((relay) => relay.recorded.relayed > 0).length, 2);
    assert.equal(
      relays.reduce((sum, relay) => sum + relay.recorded.duplicates, 0),
      0,
    );
    const fences = relays.flatMap((relay) => relay.recorded.leads).filter((fence) => fence !== undefined);
    assert.equal(new Set(fences).size, fences.length, 'a fence was given twice');
  });

  test('a lost acknowledgement causes a duplicate message, which the stream drops', async () => {
    const startIndex = expected;
    const api = await bus.connectAs('pillar-api');
    let lost = 0;
    const { started, recorded } = await startRelay({
      isConnected: () => api.isConnected(),
      async publishDurable(message, call) {
        const ack = await api.publishDurable(message, call);
        if (lost < 3 && !ack.duplicate) {
          lost += 1;
          throw new ColonnadeError('bus_unavailable', 'the acknowledgement got lost');
        }
        return ack;
      },
    });
    await write(5);
    started.wake();
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.deepEqual([recorded.duplicates, recorded.failures.length], [3, 3]);
  });

  test('a long run of writes is published in shared rounds', async () => {
    const startedMs = performance.now();
    let rounds = 0;
    // Each round finds one more event.
    const { started } = await startRelay({
      async publishBatch() {
        rounds += 1;
        if (rounds < RELAY_RATE_LIMIT.burst + 20) await store.write(buildWrite(1));
        return true;
      },
    });
    await store.write(buildWrite(1));
    started.wake();
    await waitFor('all rounds', () => rounds === RELAY_RATE_LIMIT.burst + 20);
    const allowed =
      RELAY_RATE_LIMIT.burst + 1 + (RELAY_RATE_LIMIT.perSecond * (performance.now() - startedMs)) / 1000;
    assert.ok(rounds <= allowed, `${rounds} rounds`);
  });

  test('many events are sent as one batch', async () => {
    const startIndex = expected;
    await write(40);
    const { recorded } = await startRelay({ publishDurable: () => assert.fail('published singly') });
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.deepEqual([recorded.relayed, recorded.failures], [40, []]);
  });

  test("after a batch's acknowledgement is lost, the stream drops the repeated events", async () => {
    const api = await bus.connectAs('pillar-api');
    await write(20);
    const { recorded } = await startRelay({
      publishBatch: (messages, timeoutMs) => api.publishBatch(messages, timeoutMs).then(() => false),
    });
    await waitForAllEvents();
    assert.equal(recorded.duplicates, 20);
  });

  test('a batch that begins with already stored events is sent one event at a time', async () => {
    const startIndex = expected;
    const api = await bus.connectAs('pillar-api');
    await write(20);
    const { recorded } = await startRelay({
      async publishBatch(messages, timeoutMs) {
        for (const message of messages.slice(0, 3)) await api.publishDurable(message, startCall(30_000));
        return await api.publishBatch(messages, timeoutMs);
      },
    });
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.equal(recorded.duplicates, 3);
  });

  /** Changes EVENTS until the test ends, or until the returned function is called. */
  async function changeStream(change: object): Promise<() => Promise<unknown>> {
    const observer = await bus.connectObserver();
    const { config } = (await observer.request(`$JS.API.STREAM.INFO.${EVENTS_STREAM}`)).json<{
      config: object;
    }>();
    const update = async (next: object) => {
      const reply = await observer.request(`$JS.API.STREAM.UPDATE.${EVENTS_STREAM}`, JSON.stringify(next));
      assert.equal(reply.json<{ error?: unknown }>().error, undefined);
    };
    await update({ ...config, ...change });
    scope.defer(() => update(config));
    return () => update(config);
  }

  test('a stream without atomic batches gets events one at a time', async () => {
    const startIndex = expected;
    await changeStream({ allow_atomic: false });
    await write(20);
    const { recorded } = await startRelay();
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
    assert.deepEqual([recorded.duplicates, recorded.failures], [0, []]);
  });

  test('a stream without room for a batch accepts the first events, and the rest once it has room', async () => {
    const startIndex = expected;
    const restore = await changeStream({ max_msgs: startIndex + 5 });
    await write(30);
    const { recorded } = await startRelay();
    await waitFor('a failure', () => recorded.failures.length > 0);
    assert.equal((await store.readOutbox(100)).length, 25);
    await restore();
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
  });

  test('an event that cannot be stored blocks later ones, and none is skipped', async () => {
    const startIndex = expected;
    const api = await bus.connectAs('pillar-api');
    let isOpen = false;
    const { started, recorded } = await startRelay({
      isConnected: () => isOpen && api.isConnected(),
      publishDurable: (message, call) => api.publishDurable(message, call),
    });
    await write(3);
    started.wake();
    await waitFor('failures', () => recorded.failures.length >= 2);
    assert.equal((await store.readOutbox(10)).length, 3);
    isOpen = true;
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
  });

  test('a relay whose lease was taken drops nothing', async () => {
    const api = await bus.connectAs('pillar-api');
    const holder = randomUUID();
    const usurper = randomUUID();
    let usurped = false;
    const busOverrides: Partial<RelayBus> = {
      isConnected: () => true,
      async publishDurable(message, call) {
        const ack = await api.publishDurable(message, call);
        if (usurped) return ack;
        usurped = true;
        // Simulate a long pause: the lease has expired, and another holder has it with a higher fence.
        await store.releaseLease(RELAY_LEASE, holder);
        assert.ok(await store.acquireLease(RELAY_LEASE, usurper, 60_000));
        return ack;
      },
    };
    const { started, recorded } = await startRelay(busOverrides, holder);
    await write(2);
    started.wake();
    await waitFor('the conflict', () => recorded.failures.includes('conflict'));
    assert.equal((await store.readOutbox(10)).length, 2);
    await store.releaseLease(RELAY_LEASE, usurper);
    await waitForAllEvents();
    assert.equal(recorded.duplicates, 2);
  });

  test('no event is lost or repeated when NATS is killed and restarted', async () => {
    const startIndex = expected;
    const { started } = await startRelay();
    for (let i = 0; i < 100; i += 1) {
      await write(1);
      started.wake();
      if (i === 50) await bus.nats.kill('SIGKILL');
    }
    await bus.nats.restart();
    await waitForAllEvents();
    assertInOrder(await readPublishedSince(startIndex));
  });
});

describe('the relay when processes are killed', () => {
  let world: ApiWorld;
  before(async () => {
    world = await startApiWorld({ env: { RELAY_LEASE_MS: '1000', RELAY_POLL_MS: '50' } });
  });
  after(() => world[Symbol.asyncDispose]());

  /** Writes until the process is gone; returns the ticks that were acknowledged. */
  async function writeUntilGone(namePrefix: string): Promise<number[]> {
    const ticks: number[] = [];
    for (let i = 0; ; i += 1) {
      const body = { tgt_type: 'root', name: `${namePrefix}-${i}`, value: i };
      const response = await sendPlain(world.admin, 'POST', '/pillars', body).catch(() => undefined);
      if (response?.status !== 201) return ticks;
      ticks.push(Number(toPlainBody(response).clock));
    }
  }

  /**
   * Holds the write lock while stopping the process, because a process stopped with the lock would block all other
   * writers.
   */
  async function stopBetweenWrites(api: ServiceProcess): Promise<void> {
    using db = new DatabaseSync(world.storePath, { timeout: 30_000 });
    db.exec('BEGIN IMMEDIATE');
    await api.kill('SIGSTOP');
  }

  test('after kill -9 during writes, every acknowledged write has exactly one event, in order', async () => {
    const acknowledged: number[] = [];
    for (let round = 0; round < 2; round += 1) {
      const writing = writeUntilGone(`killed-${round}`);
      const startIndex = (await readPublished(world.bus)).length;
      await waitFor('some events', async () => (await readPublished(world.bus)).length > startIndex + 15);
      await world.api.kill('SIGKILL');
      acknowledged.push(...(await writing));
      await world.api.restart();
    }
    assert.ok(acknowledged.length > 20);
    const positions = await waitFor('the events of all acknowledged writes', async () => {
      const published = await readPublished(world.bus);
      const ticks = new Set(published.map(([tick]) => tick));
      return acknowledged.every((tick) => ticks.has(tick)) ? published : undefined;
    });
    assertInOrder(positions);
  });

  test('a relay that is stopped for longer than its lease does not disturb the one that took over', async () => {
    const second = await world.startApi();
    const write = (name: string, url: string) =>
      fetch(new URL('/pillars', url), {
        method: 'POST',
        headers: { authorization: `Bearer ${world.adminToken}`, 'content-type': 'application/json' },
        body: JSON.stringify({ tgt_type: 'root', name, value: true }),
      });
    const isLeader = async (url: string) => {
      const response = await fetch(new URL('/metrics', url), {
        headers: { authorization: `Bearer ${world.adminToken}` },
      });
      return /colonnade_api_relay_leading\{[^}]*\} 1/u.test(await response.text());
    };
    await write('who-leads', world.api.url);
    await waitFor('a leader', async () => (await isLeader(world.api.url)) || (await isLeader(second.url)));
    const [leader, other] = (await isLeader(world.api.url)) ? [world.api, second] : [second, world.api];
    const before = (await readPublished(world.bus)).length;
    await stopBetweenWrites(leader);
    for (let i = 0; i < 10; i += 1) assert.equal((await write(`over-${i}`, other.url)).status, 201);
    await waitFor(
      'the other to take over',
      async () => (await readPublished(world.bus)).length >= before + 10,
    );
    await leader.kill('SIGCONT');
    // Its first requests may hit timeouts that expired while it was stopped, in which case 503 is correct.
    await waitFor(
      'the one that was stopped to be itself again',
      async () => (await write('again', leader.url)).status !== 503,
    );
    for (let i = 0; i < 10; i += 1) assert.equal((await write(`back-${i}`, leader.url)).status, 201);
    await waitFor('the rest', async () => (await readPublished(world.bus)).length >= before + 21);
    assertInOrder(await readPublished(world.bus));
  });
});
