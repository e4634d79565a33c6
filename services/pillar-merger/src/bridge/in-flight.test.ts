import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createInFlightEntries } from './in-flight.ts';
import type { BridgeEntry } from './messages.ts';

const buildEntry = (id: string, deliveries = 1): BridgeEntry => ({
  master: 'm1',
  id,
  data: undefined,
  deliveries,
});

/** Creates a handler that runs until the test ends it. */
function createHandler() {
  const started: string[] = [];
  const finishers = new Map<string, () => void>();
  const handle = async ({ id }: BridgeEntry): Promise<void> => {
    started.push(id);
    const { promise, resolve } = Promise.withResolvers<void>();
    finishers.set(id, resolve);
    await promise;
  };
  return { started, handle, end: (id: string) => finishers.get(id)?.() };
}

test('handles at most the limit at once, starts redelivered entries first, and holds up to twice the limit', async () => {
  const { started, handle, end } = createHandler();
  const inFlight = createInFlightEntries(2, handle);
  for (const id of ['1', '2', '3']) inFlight.add(buildEntry(id));
  inFlight.add(buildEntry('1'));
  assert.deepEqual([started, inFlight.countFreeSlots(), inFlight.countClaimSlots()], [['1', '2'], 0, 1]);
  inFlight.add(buildEntry('0', 2));
  assert.equal(inFlight.countClaimSlots(), 0);
  end('1');
  while (started.length < 3) await new Promise(setImmediate);
  assert.deepEqual(started, ['1', '2', '0']);
  assert.deepEqual(inFlight.groupIdsByMaster(), new Map([['m1', ['2', '3', '0']]]));
  const free = inFlight.waitForFreeSlot();
  for (const id of ['2', '0']) end(id);
  await free;
  while (started.length < 4) await new Promise(setImmediate);
  end('3');
  await inFlight.waitUntilIdle();
  assert.equal(inFlight.size, 0);
});

test('each of several masters is limited to its share, but a lone master can use every slot', async () => {
  const { handle, end } = createHandler();
  const inFlight = createInFlightEntries(4, handle);
  for (const id of ['1', '2', '3']) inFlight.add(buildEntry(id));
  assert.deepEqual(
    [inFlight.hasCapacity('m1', 2), inFlight.hasCapacity('m1', 1), inFlight.hasCapacity('m2', 2)],
    [false, true, true],
  );
  assert.equal(inFlight.fullMs(), 0);
  inFlight.add({ ...buildEntry('4'), master: 'm2' });
  assert.equal(inFlight.hasCapacity('m2', 2), false);
  await new Promise((resolve) => setTimeout(resolve, 5));
  assert.ok(inFlight.fullMs() > 0);
  const freed = inFlight.waitForNextFinish();
  end('1');
  await freed;
  assert.deepEqual([inFlight.fullMs(), inFlight.hasCapacity('m1', 2)], [0, true]);
});
