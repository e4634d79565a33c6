import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionEnv, type MinionGenerationVerdict, type MinionRequestOutcome } from '@colonnade/contracts';
import type { EstateStore, MinionEvidence } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

const NOW_MS = h.NOW_MS;
const WEB = { master: 'm1', id: 'web' };
const servedOutcome = (atMs: number, clock: number, generation?: string): MinionRequestOutcome => ({
  ...WEB,
  at_ms: NOW_MS + atMs,
  clock,
  generation,
});
const failedOutcome = (atMs: number): MinionRequestOutcome => ({
  ...WEB,
  at_ms: NOW_MS + atMs,
  fault: 'data',
  code: 'internal',
  reason: 'app: db does not exist',
});
const compiledEvidence = (
  id: string,
  digest: string,
  clock: number,
  overrides: Partial<MinionGenerationVerdict> = {},
) => ({
  generation: { id, verdicts: [{ ...WEB, compiled: { digest, clock }, is_rejected: false, ...overrides }] },
});

/** Registers `WEB`. `recordEvidence` stores some evidence, and returns the minion's state. */
async function prepare(store: EstateStore) {
  await h.writeTick(store, h.putMaster('m1'), h.putMinion('m1', 'web'));
  const { clock } = await h.takeSnapshot(store);
  const recordEvidence = async (evidence: Partial<MinionEvidence>) => {
    await store.recordMinionEvidence({ clock, nowMs: NOW_MS + 100, ...evidence });
    return (await store.getMinionStates(clock.incarnation, [WEB]))[0]?.state;
  };
  return { clock, incarnation: clock.incarnation, recordEvidence };
}

export function testMinionStates(create: h.CreateHarness): void {
  test("a minion's state follows its requests and generations, and the clock stays", async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, recordEvidence } = await prepare(store);
      assert.equal(await recordEvidence(compiledEvidence('g1', 'a', 1)), 'unknown');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(1, 1)] }), 'current');
      assert.equal(await recordEvidence(compiledEvidence('g2', 'a', 5)), 'current');
      assert.equal(await recordEvidence(compiledEvidence('g3', 'b', 6)), 'behind');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(2, 6)] }), 'current');
      assert.equal(await recordEvidence(compiledEvidence('g4', 'c', 7, { is_rejected: true })), 'rejected');
      assert.equal(await recordEvidence({ outcomes: [failedOutcome(4), servedOutcome(3, 7)] }), 'failed');

      const dataFailureFilter = { fault: 'data', sinceMs: NOW_MS + 4 } as const;
      for (const filter of [dataFailureFilter, { isRejected: true }, { state: 'failed' }] as const) {
        assert.equal(await store.countMinionStates(incarnation, filter), 1);
        assert.equal((await store.findMinionStates(incarnation, filter, 5))[0]?.rejectedGeneration, 'g4');
      }
      assert.equal(
        await store.countMinionStates(incarnation, { ...dataFailureFilter, sinceMs: NOW_MS + 5 }),
        0,
      );
      assert.equal(await recordEvidence(compiledEvidence('g5', 'd', 8)), 'failed');
      assert.equal(await store.countMinionStates(incarnation, { ...dataFailureFilter, fault: 'passing' }), 1);
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(5, 8)] }), 'current');

      assert.equal(await recordEvidence({ outcomes: [failedOutcome(1e9)] }), 'failed');
      assert.equal(
        await recordEvidence({ outcomes: [servedOutcome(101, 8)], nowMs: NOW_MS + 101 }),
        'current',
      );
      assert.deepEqual((await h.takeSnapshot(store)).clock, clock);
    });
  });

  test('only a write that can reach a minion makes it fall behind, whichever report comes first', async () => {
    await h.withStore(create, async (store) => {
      const { clock, recordEvidence } = await prepare(store);
      const register = (prefix: string, count: number) =>
        h.writeTick(store, ...Array.from({ length: count }, (_, index) => h.putMinion('m1', prefix + index)));
      await recordEvidence({ outcomes: [servedOutcome(1, clock.tick)] });
      assert.equal(await recordEvidence(compiledEvidence('g1', 'a', await register('a', 55))), 'current');

      const sharedTick = await h.writeTick(store, h.putCollection('all'));
      assert.equal(await recordEvidence(compiledEvidence('g2', 'b', await register('b', 55))), 'behind');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(2, sharedTick - 1)] }), 'behind');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(3, sharedTick)] }), 'current');

      const record = { ...WEB, facts: null };
      const inventoryTick = await h.writeTick(store, { kind: 'inventory.put', expect: 'absent', record });
      assert.equal(await recordEvidence(compiledEvidence('g3', 'c', await register('c', 1))), 'behind');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(4, inventoryTick)] }), 'current');
    });
  });

  test("a write to a collection dates only the pillars of its own and its descendants' members", async () => {
    await h.withStore(create, async (store) => {
      const { clock, recordEvidence } = await prepare(store);
      const write = (id: string) => {
        const address = { tgtType: 'collection', tgtId: id, pillarenv: collectionEnv(id, 'ada') } as const;
        return h.writeTick(store, h.createPillar(id, address));
      };
      const join = (expect: number, collections: string[]) =>
        h.writeTick(store, { kind: 'minion.put', expect, record: { ...WEB, collections, registeredBy: '' } });
      await h.writeTick(
        store,
        h.putCollection('all'),
        h.putCollection('own', { parentId: 'all' }),
        h.putCollection('other'),
      );
      const joinedTick = await join(clock.tick, ['own']);
      await recordEvidence({ outcomes: [servedOutcome(1, joinedTick)] });
      const parentTick = await write('all');
      assert.equal(await recordEvidence(compiledEvidence('g1', 'a', await write('other'))), 'behind');
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(2, parentTick)] }), 'current');

      // The minion leaves between the compile and its report.
      const ownTick = await write('own');
      await join(joinedTick, []);
      assert.equal(await recordEvidence(compiledEvidence('g2', 'b', ownTick)), 'behind');
    });
  });

  test('the newest failures of unregistered minions are kept until they register or succeed', async () => {
    await h.withStore(create, async (store) => {
      const { incarnation, recordEvidence } = await prepare(store);
      const read = (master = 'm1') => store.getRefusedMinions(incarnation, master);
      const unregistered = Array.from({ length: 30 }, (_, index) => ({
        ...failedOutcome(index),
        id: `new-${index}`,
      }));
      await recordEvidence({
        outcomes: [...unregistered, failedOutcome(50), { ...failedOutcome(1), master: 'other' }],
      });
      assert.deepEqual([(await read()).length, await read('other')], [20, []]);
      await h.writeTick(store, h.putMinion('m1', 'new-29'));
      const outcomes = [failedOutcome(60), servedOutcome(60, 1), failedOutcome(60), servedOutcome(0, 1)];
      await recordEvidence({
        outcomes: outcomes.map((outcome, index) => ({ ...outcome, id: `new-${29 - index}` })),
      });
      const [first, second] = await read();
      assert.deepEqual(
        [first?.id, first?.sinceMs, first?.atMs, second?.id],
        ['new-27', NOW_MS + 27, NOW_MS + 60, 'new-26'],
      );
      assert.deepEqual(await store.getRefusedMinions('restored', 'm1'), []);
    });
  });

  test("notes about a master's tokens last only as long as it lists them", async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, recordEvidence } = await prepare(store);
      const setTokenIds = (expect: number, tokenIds: string[]) =>
        h.writeTick(store, {
          kind: 'master.put',
          expect,
          record: { id: 'm1', envs: [], onUnknownMinion: 'register', tokenIds },
        });
      const ids = ['kept', 'revoked', 'unlisted'];
      const tick = await setTokenIds(clock.tick, ['kept', 'revoked']);
      await recordEvidence({
        credentials: ids.map((id) => ({ master: 'm1', id, kind: 'token', expiresAtMs: NOW_MS })),
      });
      await setTokenIds(tick, ['kept']);
      const credentials = await store.getCredentials(incarnation, ids);
      assert.deepEqual(
        credentials.map((credential) => credential?.expiresAtMs),
        [NOW_MS, undefined, undefined],
      );
    });
  });

  test('a minion that is served from generations is compared by their IDs', async () => {
    await h.withStore(create, async (store) => {
      const { recordEvidence } = await prepare(store);
      await recordEvidence(compiledEvidence('g1', 'a', 1, { accepted: 'g1' }));
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(1, 9, 'g1')] }), 'current');
      assert.equal(
        await recordEvidence(compiledEvidence('g2', 'b', 10, { accepted: 'g1', is_rejected: true })),
        'rejected',
      );
      assert.equal(await recordEvidence(compiledEvidence('g3', 'a', 11, { accepted: 'g1' })), 'current');
      await recordEvidence({ outcomes: [servedOutcome(2, 20, 'g1')] });
      assert.equal(await recordEvidence(compiledEvidence('g4', 'c', 12, { accepted: 'g4' })), 'behind');
      await recordEvidence({ outcomes: [servedOutcome(3, 21, 'g4')] });
      assert.equal(await recordEvidence(compiledEvidence('g5', 'c', 22, { accepted: 'g5' })), 'current');
    });
  });

  test('evidence is kept only for registered minions and masters, and only for one incarnation', async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, recordEvidence } = await prepare(store);
      const masters = [{ id: 'm1', servedAtMs: NOW_MS }, { id: 'other' }];
      const readServed = async (targetIncarnation = incarnation) =>
        (await store.getMasterReports(targetIncarnation, ['m1', 'other'])).map(
          (row) => row && (row.servedAtMs ?? 'never'),
        );
      await recordEvidence({
        outcomes: [failedOutcome(1), { ...failedOutcome(1), id: 'stranger' }],
        masters,
        doubted: [WEB],
      });
      await recordEvidence({ masters: [{ id: 'm1', servedAtMs: NOW_MS - 1 }] });
      assert.equal(await store.countMinionStates(incarnation, { state: 'failed' }), 1);
      assert.deepEqual(await readServed(), [NOW_MS, undefined]);

      assert.deepEqual(await store.getMinionStates('restored', [WEB]), [undefined]);
      assert.deepEqual(await readServed('restored'), [undefined, undefined]);
      await recordEvidence({
        clock: { ...clock, incarnation: 'restored' },
        ...compiledEvidence('g1', 'a', 1),
      });
      assert.equal((await store.getMinionStates('restored', [WEB]))[0]?.state, 'unknown');

      await recordEvidence({ outcomes: [servedOutcome(2, 1)] });
      await h.writeTick(store, { kind: 'minion.delete', ...WEB, expect: undefined });
      await h.writeTick(store, { kind: 'master.delete', id: 'm1', expect: undefined });
      assert.equal(await recordEvidence({ outcomes: [servedOutcome(3, 1)] }), undefined);
      assert.deepEqual(await readServed(), [undefined, undefined]);
    });
  });

  test('after a lost report, only a generation of all minions counts as reported', async () => {
    await h.withStore(create, async (store) => {
      const { incarnation, recordEvidence } = await prepare(store);
      const endGeneration = async (id: string, follows?: string) => {
        await recordEvidence({ generation: { id, verdicts: [], end: { follows } } });
        return await store.getReportedGeneration(incarnation);
      };
      assert.deepEqual(
        [
          await endGeneration('g1', 'g0'),
          await endGeneration('g2'),
          await endGeneration('g3', 'g2'),
          await endGeneration('g5', 'g4'),
          await endGeneration('g6'),
        ],
        [undefined, 'g2', 'g3', 'g3', 'g6'],
      );
    });
  });
}
