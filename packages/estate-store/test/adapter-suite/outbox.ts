import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createEstateDateStore, createExpectedServiceStore, type EstateStore } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { fromPlain } from '@colonnade/value';

const LEASE_NAME = 'relay';
const TTL_MS = 60_000;

const readPositions = async (store: EstateStore, limit = 100) =>
  (await store.readOutbox(limit)).map(({ tick, index }) => `${tick}.${index}`);

async function mustAcquire(store: EstateStore, holder: string, ttlMs = TTL_MS) {
  const lease = await store.acquireLease(LEASE_NAME, holder, ttlMs);
  assert.ok(lease !== undefined);
  return lease;
}

export function testOutbox(create: h.CreateHarness): void {
  test('events are ordered by tick, then by their position in the batch', async () => {
    await h.withStore(create, async (store) => {
      await store.write(h.batch([h.createPillar('p1')], [h.event({ n: 1 }), h.event({ n: 1.5 })]));
      await h.writeTick(store, h.createPillar('p2'));
      await store.write(
        h.batch(
          [],
          Array.from({ length: 11 }, (_, n) => h.event({ n })),
        ),
      );
      assert.deepEqual(await store.readOutbox(2), [
        {
          type: 'pillar.changed',
          subject: 'base',
          data: fromPlain({ n: 1 }),
          tick: 1,
          index: 0,
          timeMs: h.NOW_MS,
        },
        {
          type: 'pillar.changed',
          subject: 'base',
          data: fromPlain({ n: 1.5 }),
          tick: 1,
          index: 1,
          timeMs: h.NOW_MS,
        },
      ]);
      const thirdTickPositions = Array.from({ length: 11 }, (_, n) => `3.${n}`);
      assert.deepEqual(await readPositions(store), ['1.0', '1.1', ...thirdTickPositions]);
    });
  });

  test('the lease holder can drop published events up to a position', async () => {
    await h.withStore(create, async (store) => {
      for (let i = 1; i <= 3; i++) {
        await store.write(h.batch([h.createPillar(`p${i}`)], [h.event({ i }), h.event({ i })]));
      }
      const lease = await mustAcquire(store, 'r1');
      await store.dropOutbox({ tick: 2, index: 0 }, lease);
      assert.deepEqual(await readPositions(store), ['2.1', '3.0', '3.1']);
      await store.dropOutbox({ tick: 2, index: 0 }, lease);
      assert.deepEqual(await readPositions(store), ['2.1', '3.0', '3.1']);
      await store.dropOutbox({ tick: 9, index: 9 }, lease);
      assert.deepEqual(await readPositions(store), []);
      assert.equal((await h.takeSnapshot(store)).clock.tick, 3, 'the relay does not move the clock');
    });
  });

  test('only one of two processes sets the installation mark, and the clock stays', async () => {
    await h.withStore(create, async (store) => {
      const marks = ['first', 'second'];
      const results = await Promise.all(
        marks.map((to) => store.swapInstallationMark({ from: undefined, to })),
      );
      const from = await store.readInstallationMark();
      assert.deepEqual(
        marks.filter((_, i) => results[i]),
        [from],
      );
      assert.equal(await store.swapInstallationMark({ from, to: 'third' }), true);
      assert.equal(await store.readInstallationMark(), 'third');
      assert.equal((await h.takeSnapshot(store)).clock.tick, 0);
    });
  });

  test('a restore keeps the last date and the mark, but forgets the expected services', async () => {
    await using harness = await create();
    {
      await using store = await harness.openStore();
      const dates = createEstateDateStore(store);
      assert.equal(await dates.read(), undefined);
      for (const line of ['first', 'second']) await dates.write(line);
      await store.swapInstallationMark({ from: undefined, to: 'mark' });
      const services = createExpectedServiceStore(store);
      for (const service of ['hook-runner', 'tls-rotator']) await services.add(service);
      await services.delete('tls-rotator');
      assert.deepEqual([await services.has('hook-runner'), await services.has('tls-rotator')], [true, false]);
      assert.equal((await h.takeSnapshot(store)).clock.tick, 0);
    }
    await using restored = await harness.openStore({ newIncarnation: true });
    assert.equal(await createEstateDateStore(restored).read(), 'second');
    assert.equal(await restored.readInstallationMark(), 'mark');
    assert.equal(await createExpectedServiceStore(restored).has('hook-runner'), false);
  });

  test("an event keeps its write's trace apart from its data", async () => {
    await h.withStore(create, async (store) => {
      const traced = { ...h.event({ n: 1 }), trace: { traceparent: 'parent', tracestate: 'a=1' } };
      await store.write(h.batch([], [traced, h.event({ n: 2 })]));
      const rows = await store.readOutbox(2);
      assert.deepEqual(
        rows.map(({ tick: _, index: __, timeMs: ___, ...event }) => event),
        [traced, h.event({ n: 2 })],
      );
    });
  });

  test('a lease has one holder, who can renew it, and the next holder gets a higher fence', async () => {
    await h.withStore(create, async (store) => {
      const first = await mustAcquire(store, 'r1');
      assert.equal(await store.acquireLease(LEASE_NAME, 'r2', TTL_MS), undefined);
      const renewed = await mustAcquire(store, 'r1', 2 * TTL_MS);
      assert.equal(renewed.fence, first.fence);
      assert.ok(renewed.expiresAtMs > first.expiresAtMs);
      assert.deepEqual(
        { ...renewed, expiresAtMs: 0 },
        { name: LEASE_NAME, holder: 'r1', fence: first.fence, expiresAtMs: 0 },
      );
      assert.deepEqual(
        [await store.getLease(LEASE_NAME), await store.getLease('none')],
        [renewed, undefined],
      );
      await store.releaseLease(LEASE_NAME, 'r2');
      assert.equal(
        await store.acquireLease(LEASE_NAME, 'r2', TTL_MS),
        undefined,
        'only its holder releases it',
      );
      await store.releaseLease(LEASE_NAME, 'r1');
      assert.equal((await store.getLease(LEASE_NAME))?.expiresAtMs, 0);
      const second = await mustAcquire(store, 'r2');
      assert.ok(second.fence > first.fence);
      assert.notEqual(await store.acquireLease('another', 'r1', TTL_MS), undefined);
      for (const ttlMs of [0, -1, 1.5, Number.NaN]) {
        await h.assertRefused(store.acquireLease(LEASE_NAME, 'r2', ttlMs), 'bad_request', String(ttlMs));
      }
    });
  });

  test('waiting for a lease takes at most one TTL, even if the clock was set back', async () => {
    await h.withStore(create, async (store) => {
      // Simulate a lease taken while the clock was an hour ahead.
      await mustAcquire(store, 'r1', 60 * 60 * 1000);
      assert.equal(await store.acquireLease(LEASE_NAME, 'r2', 50), undefined);
      const next = await h.waitFor(() => store.acquireLease(LEASE_NAME, 'r2', 50));
      assert.equal(next.holder, 'r2');
    });
  });

  test('an expired lease goes to a new holder, and the old fence cannot drop events', async () => {
    await h.withStore(create, async (store, harness) => {
      await using other = await harness.openStore();
      await store.write(h.batch([h.createPillar('p1')], [h.event({})]));
      const old = await mustAcquire(store, 'r1', 50);
      const next = await h.waitFor(() => other.acquireLease(LEASE_NAME, 'r2', TTL_MS));
      assert.ok(next.fence > old.fence);
      await h.assertRefused(store.dropOutbox({ tick: 1, index: 0 }, old), 'conflict');
      await h.assertRefused(store.dropOutbox({ tick: 1, index: 0 }, { ...next, name: 'nope' }), 'conflict');
      await h.assertRefused(
        store.dropOutbox({ tick: 1, index: 0 }, { ...next, fence: next.fence + 1 }),
        'conflict',
      );
      assert.deepEqual(await readPositions(store), ['1.0']);
      await other.dropOutbox({ tick: 1, index: 0 }, next);
      assert.deepEqual(await readPositions(store), []);
    });
  });
}
