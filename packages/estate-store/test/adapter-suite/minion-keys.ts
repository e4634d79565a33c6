import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AcceptedMinionKeyPage } from '@colonnade/contracts';
import { type EstateStore, parseMasterHosts } from '@colonnade/estate-store';
import * as h from '@colonnade/test-support/estate-store/harness';

/** The last two IDs sort differently by bytes than by UTF-16 code units. */
const IDS = ['a', 'b', 'ｚ', '😀'];
const buildKeyPage = (ids: readonly string[], fingerprint = 'first') => ({
  accepted: ids.map((id) => ({ id, fingerprint })),
});

/** `report` stores a page from a host of `m1`, and returns the minions of both masters that are gone. */
async function prepare(store: EstateStore) {
  const minions = ['m1', 'm2'].flatMap((master) => IDS.map((id) => ({ master, id })));
  await h.writeTick(
    store,
    h.putMaster('m1'),
    h.putMaster('m2'),
    ...minions.map(({ master, id }) => h.putMinion(master, id)),
  );
  const { clock } = await h.takeSnapshot(store);
  await store.recordMinionEvidence({
    clock,
    nowMs: 1,
    status: { master: 'm2', host: 'x', keys: buildKeyPage(IDS) },
  });
  const report = async (host: string, keys: AcceptedMinionKeyPage, nowMs = h.NOW_MS) => {
    await store.recordMinionEvidence({ clock, nowMs, status: { master: 'm1', host, keys } });
    const rows = await store.getMinionStates(clock.incarnation, minions);
    return rows.flatMap((row) => (row?.goneAtMs === undefined ? [] : row.id));
  };
  return { clock, incarnation: clock.incarnation, report };
}

export function testMinionKeys(create: h.CreateHarness): void {
  test("a page of keys affects only its range of its own master's minions, and the clock stays", async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, report } = await prepare(store);
      assert.deepEqual(await report('x', buildKeyPage(['a'])), []);
      await report('x', buildKeyPage(IDS));
      assert.deepEqual(await report('x', { after: 'a', up_to: 'ｚ', accepted: [] }), ['b', 'ｚ']);
      assert.deepEqual(await report('x', { after: 'a', ...buildKeyPage(['b'], 'second') }, h.NOW_MS + 1), [
        'ｚ',
        '😀',
      ]);
      const [row] = await store.getMinionStates(incarnation, [{ master: 'm1', id: 'ｚ' }]);
      assert.equal(row?.goneAtMs, h.NOW_MS);
      for (const filter of [
        { rekeyedAtMs: { from: h.NOW_MS } },
        { state: 'unknown', master: 'm1', id: { above: 'a', below: 'c' } },
      ] as const)
        assert.deepEqual(
          (await store.findMinionStates(incarnation, filter, 9)).map(({ id }) => id),
          ['b'],
        );
      assert.equal(await store.findNthMinion('m1', { above: 'a' }, 2), 'ｚ');
      assert.equal(await store.findNthMinion('m1', { above: 'a' }, 4), undefined);
      assert.deepEqual((await h.takeSnapshot(store)).clock, clock);
    });
  });

  test('a refused minion is forgotten once every host that listed its key has deleted it', async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, report } = await prepare(store);
      const failure = {
        master: 'm1',
        at_ms: 1,
        fault: 'refusal',
        code: 'unknown_minion',
        reason: 'no',
      } as const;
      const outcomes = ['new', 'ssh'].map((id) => ({ ...failure, id }));
      const refuse = () => store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, outcomes });
      const read = async () => (await store.getRefusedMinions(incarnation, 'm1')).map(({ id }) => id);
      await refuse();
      for (const host of ['x', 'y']) await report(host, buildKeyPage(['a', 'new']));
      await refuse();
      await report('x', buildKeyPage(['a']));
      await report('y', { up_to: 'b', ...buildKeyPage(['a']) });
      await report('y', { after: 'new', accepted: [] });
      assert.deepEqual(await read(), ['new', 'ssh']);
      await report('y', { after: 'b', up_to: 'new', accepted: [] });
      assert.deepEqual(await read(), ['ssh']);
    });
  });

  test('a late report that a minion was unregistered does not fail it, but other refusals do', async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation } = await prepare(store);
      const failure = { master: 'm1', at_ms: h.NOW_MS, fault: 'refusal', reason: 'no' } as const;
      const outcomes = [
        { ...failure, id: 'a', code: 'unknown_minion' },
        { ...failure, id: 'b', code: 'unauthorized' },
      ];
      await store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, outcomes });
      const failed = await store.findMinionStates(incarnation, { state: 'failed' }, 9);
      assert.deepEqual(
        failed.map(({ id }) => id),
        ['b'],
      );
    });
  });

  test('a forgotten host makes nothing gone, and has no say in later deletions', async () => {
    await h.withStore(create, async (store) => {
      const { clock, incarnation, report } = await prepare(store);
      await report('retired', buildKeyPage(IDS), 1);
      await report('x', buildKeyPage(['a', 'b', 'ｚ']));
      assert.deepEqual(await report('x', buildKeyPage(['a', 'b'])), []);
      const silence = { master: 'm1', silentBeforeMs: 2, forgetBeforeMs: 2 };
      await store.recordMinionEvidence({ clock, nowMs: h.NOW_MS, silence });
      assert.deepEqual(await report('x', buildKeyPage(['a', 'b'])), []);
      assert.deepEqual(await report('x', buildKeyPage(['a'])), ['b']);

      for (let i = 0; i < 33; i++) await report(`host-${i}`, buildKeyPage(['a']));
      assert.equal(parseMasterHosts((await store.getMasterReports(incarnation, ['m1']))[0]).hosts.length, 32);
    });
  });
}
