import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as h from '@colonnade/test-support/estate-store/harness';

export function testReopening(create: h.CreateHarness): void {
  test('an estate is unchanged after it is closed and reopened', async () => {
    await using harness = await create();
    const before = await (async () => {
      await using store = await harness.openStore();
      const fleet = [
        h.putCollection('c1'),
        h.putMaster('m1'),
        h.putMinion('m1', 'web1', ['c1']),
        h.putToken('t1'),
      ];
      await store.write(h.batch([...fleet, h.createPillar('p1')], [h.event({ n: 1 })]));
      return await h.dumpStore(store);
    })();
    await using store = await harness.openStore();
    assert.deepEqual(await h.dumpStore(store), before);
  });

  test('a reader can be opened before the estate exists, and works once it does', async () => {
    await using harness = await create();
    await using reader = await harness.openReader();
    await h.assertRefused(h.takeSnapshot(reader), 'unavailable');
    await h.assertRefused(reader.listMasters(), 'unavailable');
    await h.assertRefused(reader.ping(), 'unavailable');
    await using store = await harness.openStore();
    const tick = await h.writeTick(store, h.createPillar('p1'));
    assert.equal((await h.takeSnapshot(reader)).clock.tick, tick);
  });

  test('a reader works without a writer', async () => {
    await using harness = await create();
    await using earlyReader = await harness.openReader();
    const tick = await (async () => {
      await using store = await harness.openStore();
      const tick = await h.writeTick(store, h.createPillar('p1'));
      assert.equal((await h.takeSnapshot(earlyReader)).clock.tick, tick);
      return tick;
    })();
    await using lateReader = await harness.openReader();
    for (const reader of [earlyReader, lateReader])
      assert.equal((await h.takeSnapshot(reader)).clock.tick, tick);
  });

  test('closing the store finishes pending writes, and later calls are unavailable', async () => {
    await using harness = await create();
    const store = await harness.openStore();
    const writes = Array.from({ length: 50 }, (_, i) => store.write(h.batch([h.createPillar(`p${i}`)])));
    await store[Symbol.asyncDispose]();
    assert.equal((await Promise.all(writes)).length, 50);
    await h.assertRefused(store.write(h.batch([h.createPillar('late')])), 'unavailable');
    await h.assertRefused(store.getPillar('p1'), 'unavailable');
    await h.assertRefused(store.ping(), 'unavailable');
    await store[Symbol.asyncDispose]();
    await using reader = await harness.openReader();
    assert.equal((await h.takeSnapshot(reader)).clock.tick, 50);
  });
}
