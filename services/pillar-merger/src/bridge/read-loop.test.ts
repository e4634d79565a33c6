import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BRIDGE_PAYLOAD_FIELD, bridgeRequestKey } from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { createInFlightEntries } from './in-flight.ts';
import { startReadLoop } from './read-loop.ts';

const LIMIT = 256;
const MASTERS = Array.from({ length: 50 }, (_, i) => `m${i}`);

test('with many masters, reads stay large, one master leaves room for the others, and the limit holds', async () => {
  const floodingKeys = new Set([bridgeRequestKey('m0')]);
  const counts = new Set<number>();
  let lastId = 0;
  const nextEntry = () => [
    Buffer.from(`${++lastId}-0`),
    [Buffer.from(BRIDGE_PAYLOAD_FIELD), Buffer.from('{}')],
  ];
  const callBuffer = async (...args: string[]) => {
    await nextTurn();
    const count = Number(args[args.indexOf('COUNT') + 1]);
    counts.add(count);
    const keys = args.filter((arg) => floodingKeys.has(arg));
    return keys.map((key) => [Buffer.from(key), Array.from({ length: count }, nextEntry)]);
  };
  const hanging = Promise.withResolvers<void>();
  let started = 0;
  const inFlight = createInFlightEntries(LIMIT, () => {
    started += 1;
    return hanging.promise;
  });
  await using _loop = startReadLoop({
    reader: { status: 'ready', callBuffer } as never,
    consumer: 'merger',
    session: { failure: undefined } as never,
    streams: { masters: MASTERS } as never,
    inFlight,
    budget: { waitForEmptyQueue: async () => {} },
    isStandingDown: () => false,
    onEntry() {},
    onError: assert.ifError,
  });
  using _released = { [Symbol.dispose]: hanging.resolve };

  await waitFor('the first master to use up its share', () => !inFlight.hasCapacity('m0', MASTERS.length));
  assert.ok(inFlight.countFreeSlots() > LIMIT / 5, `${inFlight.countFreeSlots()} slots are free`);
  for (const master of MASTERS) floodingKeys.add(bridgeRequestKey(master));
  await waitFor('every slot to be taken', () => inFlight.countFreeSlots() === 0);
  assert.deepEqual([...counts], [5]);
  assert.equal(inFlight.groupIdsByMaster().size, MASTERS.length);
  assert.equal(started, LIMIT);
  assert.ok(inFlight.size < 2 * LIMIT, `${inFlight.size} entries are held`);
});
