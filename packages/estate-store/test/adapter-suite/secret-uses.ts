import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS, type SecretUseReport } from '@colonnade/contracts';
import {
  type EstateStore,
  readSecretUseCount,
  type SecretUse,
  usesEverything,
  voidSecretUses,
} from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const WEB = { master: 'm1', id: 'web' };
const toLookups = (...names: string[]) => names.map((name) => ({ name, digest: 'first' }));
const listNames = ({ lookups }: SecretUse) => lookups.map(({ name }) => name);

async function prepare(store: EstateStore) {
  await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'web'), h.putMinion('m1', 'db'));
  const { clock } = await h.takeSnapshot(store);
  const read = async () => (await store.getSecretUses([WEB]))[0] as SecretUse;
  const report = async (fields: Partial<SecretUseReport>) => {
    const use = { ...WEB, day: '2027-01-01', clock: clock.tick, is_served: true, lookups: [], ...fields };
    await store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, uses: [use] });
    return await read();
  };
  const restart = { epoch: (await read()).storeEpoch, digest: 'base', lookups: [], is_checked: true };
  return { clock, read, report, restart };
}

export function testSecretUses(create: h.CreateHarness): void {
  test('a store that has fewer reports of use than a merger has seen voids its records once', async () => {
    await h.withStore(create, async (store) => {
      const { clock, read, report, restart } = await prepare(store);
      const send = async (seenUseCount: number) => {
        await store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, uses: [], seenUseCount });
        return (await read()).storeEpoch;
      };
      await report({ restart });
      for (const seen of [0, 1, 0]) assert.equal(await send(seen), restart.epoch);
      assert.equal(await readSecretUseCount(store), 3);
      const epoch = await send(10);
      assert.ok(usesEverything(await read()));
      assert.equal(await send(10), epoch);
    });
  });

  test('a record of use is complete from a compile until it is voided, and the clock stays', async () => {
    await h.withStore(create, async (store) => {
      const { clock, read, report, restart } = await prepare(store);
      assert.equal(await store.hasLookups(), false);
      assert.ok(usesEverything(await report({ lookups: toLookups('db/"a"') })));
      assert.ok(
        !usesEverything(await report({ restart, lookups: [{ name: 'b', env: 'stage', digest: 'd' }] })),
      );
      assert.equal(await store.hasLookups(), true);
      await report({ id: 'stranger', restart, lookups: toLookups('b') });
      for (const names of [['db/"a"'], ['b'], ['b', 'db/"a"', 'c']])
        assert.deepEqual(await store.listSecretUserKeys(names), ['m1/web']);
      for (const names of [[], ['db'], [',']]) assert.deepEqual(await store.listSecretUserKeys(names), []);
      assert.deepEqual(await store.listUnknownUseKeys(), ['m1/db']);
      assert.deepEqual(await store.findUncheckedSecretUses(5), []);
      assert.deepEqual((await h.takeSnapshot(store)).clock, clock);

      await report({ id: 'db', restart });
      assert.deepEqual(await store.listUnknownUseKeys(), []);

      await voidSecretUses(store, clock);
      assert.equal((await read()).voidedTick, clock.tick);
      assert.deepEqual(await store.listUnknownUseKeys(), ['m1/db', 'm1/web']);
      assert.ok(usesEverything(await report({ restart })), 'this compile began before the loss');
      const again = await report({ restart: { ...restart, epoch: (await read()).storeEpoch } });
      assert.deepEqual([usesEverything(again), listNames(again)], [false, ['db/"a"', 'b']]);

      await h.writeTick(store, { kind: 'minion.delete', ...WEB, expect: undefined });
      assert.deepEqual(await store.listSecretUserKeys(['b']), []);
      await h.writeTick(store, h.putMinion('m1', 'new'));
      assert.deepEqual(await store.listMinionsNewSince(clock.tick), new Set(['m1/new']));
      // A renamed host still has its secrets.
      await h.writeTick(
        store,
        { kind: 'minion.delete', master: 'm1', id: 'db', expect: undefined },
        h.putMinion('m1', 'renamed'),
      );
      assert.deepEqual(await store.listMinionsNewSince(clock.tick), new Set(['m1/new']));
    });
  });

  test('a lookup expires after a day, a week later, on which the minion compiled without it', async () => {
    await h.withStore(create, async (store) => {
      const { read, report, restart } = await prepare(store);
      await report({ restart, lookups: toLookups('kept', 'dropped') });
      await report({ day: '2027-01-07' });
      assert.deepEqual(listNames(await report({ day: '2027-01-08' })), ['kept', 'dropped']);
      await report({ day: '2027-01-08', lookups: [{ name: 'kept', digest: 'second' }] });
      assert.equal((await read()).baseDigest, 'base');
      const { lookups, baseDigest, previousDigest } = await report({ day: '2027-03-01' });
      assert.deepEqual(lookups, [{ name: 'kept', day: '2027-01-08', digest: 'first' }]);
      assert.notEqual(baseDigest, 'base', 'the minion may still hold the value, so it needs a refresh');
      assert.equal(previousDigest, 'base');
      assert.equal((await store.findUncheckedSecretUses(5)).length, 1);
    });
  });

  test('a first use that a write overtook waits for hook-runner, and a full record is incomplete', async () => {
    await h.withStore(create, async (store) => {
      const { clock, report, restart } = await prepare(store);
      const listUnchecked = () => store.findUncheckedSecretUses(5);
      const check = (checkedUses: Awaited<ReturnType<typeof listUnchecked>>) =>
        store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, checkedUses });
      await report({ restart, lookups: toLookups('a') });
      await report({ clock: undefined, day: '2027-01-02', lookups: toLookups('a') });
      assert.deepEqual(await listUnchecked(), []);
      await report({ clock: 0, lookups: toLookups('b') });
      const outdated = await listUnchecked();
      await report({ clock: 0, lookups: toLookups('c') });
      await check(outdated);
      assert.equal((await listUnchecked()).length, 1);
      await check(await listUnchecked());
      assert.deepEqual(await listUnchecked(), []);
      await report({ clock: 0, lookups: toLookups('c') });
      assert.equal((await listUnchecked()).length, 1, 'the first attempt may have died halfway');

      const lookups = toLookups(...Array.from({ length: LIMITS.usedLookups }, (_, i) => `n${i}`));
      assert.ok(usesEverything(await report({ lookups })));
    });
  });
}
