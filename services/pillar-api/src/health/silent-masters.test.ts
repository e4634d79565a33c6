import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchSilentMasters } from './silent-masters.ts';

const HOUR_MS = 3_600_000;
const masters = [{ id: 'east' }, { id: 'west' }, { id: 'empty' }];
const store = {
  listMasters: async () => masters,
  listMinions: async ({ master }: { master: string }) => ({ rows: master === 'empty' ? [] : [{}] }),
} as unknown as Parameters<typeof watchSilentMasters>[0];

const ago = (hours: number) => Date.now() - hours * HOUR_MS;
const merger = (started: number, asked: Record<string, number> = {}) => ({
  service: 'pillar-merger',
  served: {
    since_ms: ago(started),
    last: Object.entries(asked).map(([master, hours]) => ({ master, at_ms: ago(hours) })),
  },
});
const silent = async (vitals: Parameters<ReturnType<typeof watchSilentMasters>>[0], hours = 24) =>
  (await watchSilentMasters(store, hours * HOUR_MS)(vitals)).map(({ about }) => about);

test('a master with minions is silent if no merger has heard from it', async () => {
  assert.deepEqual(await silent([merger(48, { east: 30 }), merger(48, { east: 1, west: 25 })]), ['west']);
  assert.deepEqual(await silent([merger(48), { service: 'audit-sink' }]), ['east', 'west']);
});

test('no master is reported if a merger may have answered it without a record, or if the check is off', async () => {
  assert.deepEqual(await silent([merger(48), merger(1)]), []);
  assert.deepEqual(await silent([merger(48), { service: 'pillar-merger' }]), []);
  assert.deepEqual(await silent([]), []);
  assert.deepEqual(await silent([merger(48)], 0), []);
});

test('a new master gets a grace period', async () => {
  const examine = watchSilentMasters(store, HOUR_MS);
  const before = await examine([merger(48)]);
  masters.push({ id: 'new' });
  for (let look = 0; look < 2; look++) assert.equal((await examine([merger(48)])).length, before.length);
});
