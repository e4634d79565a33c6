import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { CLAIM_ALL, type EstateStore, type WriteBasis } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const RACED = { code: 'conflict', reason: 'raced' };

const readClock = async (store: EstateStore) => (await h.takeSnapshot(store)).clock;

function write(store: EstateStore, basis?: Pick<WriteBasis, 'clock'> & Partial<WriteBasis>) {
  const overrides = basis && { basis: { dependsOn: [], claims: [], ...basis } };
  return store.write(h.batch([h.createPillar(randomUUID())], [], overrides));
}

export function testClaims(create: h.CreateHarness): void {
  test('when two changes depend on each other’s claims, exactly one wins, within a store or across two', async () => {
    await h.withStore(create, async (store, harness) => {
      await using other = await harness.openStore();
      // Writes queued in the same store may share a transaction.
      for (const rival of [other, other, store, store]) {
        const clock = await readClock(store);
        const outcomes = await Promise.allSettled([
          write(store, { clock, claims: ['link:db'], dependsOn: ['name:db'] }),
          write(rival, { clock, claims: ['name:db'], dependsOn: ['link:db'] }),
        ]);
        h.assertOneWins(outcomes, 'conflict');
        assert.equal((await readClock(store)).tick, clock.tick + 1);
      }
    });
  });

  test('only claims made after its basis can refuse a change, and readers never see claims', async () => {
    await h.withStore(create, async (store) => {
      const earlyClock = await readClock(store);
      const { clock } = await write(store, { clock: earlyClock, claims: ['link:db', 'name:app'] });
      await write(store, { clock, claims: ['link:other', 'name:other'] });
      await write(store, { clock, dependsOn: ['link:db', 'name:app'] });
      await assert.rejects(write(store, { clock: earlyClock, dependsOn: ['link:db'] }), RACED);
      await assert.rejects(write(store, { clock: earlyClock, dependsOn: ['name:app'] }), RACED);
      assert.deepEqual((await h.takeSnapshot(store, { since: earlyClock })).changed, ['scope:base']);
      const restored = { ...(await readClock(store)), incarnation: 'before a restore' };
      await assert.rejects(write(store, { clock: restored, dependsOn: ['link:db'] }), RACED);
    });
  });

  test('an import that lost a race stays staged, and one that claims everything refuses every older change', async () => {
    await h.withStore(create, async (store) => {
      const earlyClock = await readClock(store);
      const { clock } = await write(store, { clock: earlyClock, claims: ['name:db'] });
      await store.stageImport('i1', [h.putMaster('m1')]);
      const apply = (basisClock: WriteBasis['clock']) => {
        const basis = { clock: basisClock, dependsOn: ['name:db'], claims: [CLAIM_ALL] };
        return store.applyImport('i1', { changes: 1, by: 'ada', atMs: h.NOW_MS, events: [], basis });
      };
      await assert.rejects(apply(earlyClock), RACED);
      await apply(clock);
      await assert.rejects(write(store, { clock, dependsOn: ['link:any'] }), RACED);
    });
  });

  test('writes without claims never invalidate a basis, but trimmed claims always do', async () => {
    const check = async (store: EstateStore) => {
      const clock = await readClock(store);
      for (let i = 0; i < 4; i++) await write(store);
      await write(store, { clock, dependsOn: ['name:db'], claims: ['name:other'] });
      await write(store, { clock, dependsOn: ['link:db'] });
      await assert.rejects(write(store, { clock, dependsOn: ['name:db'] }), RACED);
    };
    await h.withStore(create, check, { changeTicksKept: 2 });
  });
}
