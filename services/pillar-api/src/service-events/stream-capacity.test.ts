import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serviceEventSubject, startCall, type Teams } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createStreamCapacityManager, type StreamCapacityManagerDeps } from './stream-capacity.ts';
import { estimateEventBytes } from './usage.ts';

const buildMessage = (service: string) => ({
  subject: serviceEventSubject(service, 'note'),
  msgId: 'm',
  payload: new Uint8Array(1000),
});

/** A full stream of ten events. An event's sequence number is its position in `services`, starting at 1. */
function setUpCapacity(
  services: readonly string[],
  inboxUntil: (service: string) => number,
  teams: Teams = {},
) {
  const world = {
    stored: services.map((service, index) => ({ ...buildMessage(service), seq: index + 1 })),
    hooksUntil: 10,
    wakes: 0,
    pageRows: 10,
    reads: 0,
    beforeTrim: async () => {},
  };
  const size = estimateEventBytes(buildMessage('shop'));
  const isUnder = (filter: string, subject: string) => subject.startsWith(filter.slice(0, -1));
  const bus = {
    async readStreamSpace() {
      const subjects: Record<string, number> = {};
      for (const { subject } of world.stored) subjects[subject] = (subjects[subject] ?? 0) + 1;
      return { lastSeq: 10, createdMs: 0, bytes: world.stored.length * size, maxBytes: 10 * size, subjects };
    },
    async readStream(_: string, { from, limit, subject = '>' }: Range) {
      world.reads += 1;
      const messages = world.stored.filter(
        (message) => message.seq > from.afterSeq && isUnder(subject, message.subject),
      );
      return messages.slice(0, Math.min(limit, world.pageRows));
    },
    readConsumerState: async () => ({ ackedSeq: world.hooksUntil }),
    async trimStream(_: string, untilSeq: number, subject = '>') {
      await world.beforeTrim();
      world.stored = world.stored.filter(
        (message) => message.seq > untilSeq || !isUnder(subject, message.subject),
      );
    },
  };
  const capacity = createStreamCapacityManager({
    bus: bus as unknown as StreamCapacityManagerDeps['bus'],
    readInboxes: async () => [{ why: 'billing is behind', subscriber: 'billing', handledUntil: inboxUntil }],
    teams,
    wake: () => void world.wakes++,
    requestBudgetMs: 5000,
  });
  return Object.assign(world, {
    make: capacity.reclaim,
    store: (service: string, budgetMs = 600_000) =>
      capacity.store(buildMessage(service), startCall(budgetMs), async () => 'stored'),
    async reclaimSpace() {
      while ((await capacity.reclaim()) === 'more');
      return world.stored.map(({ seq }) => seq);
    },
  });
}
type Range = { from: { afterSeq: number }; limit: number; subject?: string };

test('an event is removed only once the hooks and every inbox have it, and only while space is short', async () => {
  const services = Array.from({ length: 10 }, (_, index) => (index % 2 === 0 ? 'shop' : 'mill'));
  const world = setUpCapacity(services, (service) => (service === 'shop' ? 1 : 10));
  world.hooksUntil = 3;
  assert.deepEqual(await world.reclaimSpace(), [3, 4, 5, 6, 7, 8, 9, 10]);
  world.hooksUntil = 10;
  assert.deepEqual(await world.reclaimSpace(), [3, 5, 7, 8, 9, 10]);
});

test('a service that has long been rejected is not rejected while space is being freed', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => ++nowMs);
  const world = setUpCapacity(Array(10).fill('shop'), () => 10);
  const waitUntilPolled = (wakes = world.wakes) =>
    waitFor('the publisher to wait', () => world.wakes > wakes + 1);
  world.hooksUntil = 0;
  await world.reclaimSpace();
  const rejection = assert.rejects(world.store('shop'), /is full for shop: hook-runner has not taken/u);
  await waitUntilPolled();
  nowMs += 5000;
  await world.reclaimSpace();
  await rejection;

  world.hooksUntil = 10;
  const storing = world.store('shop');
  world.beforeTrim = async () => {
    // Only the first trim runs while a publisher is waiting.
    world.beforeTrim = async () => {};
    await Promise.race([waitUntilPolled(), storing]);
  };
  await waitUntilPolled();
  await world.reclaimSpace();
  assert.equal(await storing, 'stored');
});

test('a new process refuses only the service that fills the stream, before it has read all of it', async (t) => {
  const world = setUpCapacity([...Array(7).fill('shop'), 'mill'], () => 0);
  world.pageRows = 1;
  t.mock.method(performance, 'now', () => world.reads * 1000);
  assert.equal(await world.make(), 'more');
  assert.ok(world.reads < world.stored.length);
  await assert.rejects(world.store('shop', 1), /is full for shop: billing is behind/u);
  assert.equal(await world.store('mill', 1), 'stored');
  assert.equal((await world.reclaimSpace()).length, 8);
  await assert.rejects(world.store('shop', 1), /is full for shop/u);
});

test("a team's service is told which subscriber is behind only if that is the team's too", async () => {
  const refuse = async (...services: string[]) => {
    const web = { collections: [], minions: [], services, uses: [], secret_refs: [] };
    const world = setUpCapacity(Array(10).fill('shop'), () => 0, { web });
    await world.reclaimSpace();
    return await world.store('shop', 1).catch(String);
  };
  assert.match(await refuse('shop'), /is full for shop: a reader has not taken its events yet/u);
  assert.match(await refuse('shop', 'billing'), /billing is behind/u);
  assert.match(await refuse('billing'), /billing is behind/u);
});
