import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, DAY_MS, type MasterStatus } from '@colonnade/contracts';
import { openSqliteStore, parseMasterHosts } from '@colonnade/estate-store';
import { emptySaltKeyListCheck, type HealthEvidence } from '@colonnade/health';
import { startDateGuard } from '@colonnade/service-kit/date-guard';
import { putMaster, putMinion, writeTick } from '@colonnade/test-support/estate-store/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { requireDeletionCondition } from '../deletion-condition.ts';
import { createLostRefreshFinder } from './lost-refreshes.ts';
import { handleMasterStatus } from './master-status.ts';
import { readClock, recordMinionEvidence } from './record.ts';
import {
  createMasterSilenceTracker,
  findMasterSilentSinceMs,
  type MasterReportReception,
} from './silence.ts';
import { addMinionStatus, listMinionsWithStatus } from './view.ts';

const MINUTE_MS = 60_000;
const master = 'm1';
const summary = { causes: [], failures: [] };

async function start(ids: readonly string[] = ['web']) {
  const resources = new AsyncDisposableStack();
  const path = `${resources.use(await tempDir('master-status')).path}/estate.sqlite`;
  const store = resources.use(await openSqliteStore({ path }));
  await writeTick(store, putMaster(master), ...ids.map((id) => putMinion(master, id)));
  const clock = await readClock(store);
  /** `reply` is hook-runner's description of any generation, or its error. */
  const report = (status: Partial<MasterStatus>, reply: object = {}) => {
    const request = async () => (reply instanceof Error ? Promise.reject(reply) : reply);
    const findLost = createLostRefreshFinder({ store, bus: { request } as unknown as Bus });
    return handleMasterStatus(
      { store, findLost },
      { master, host: 'a', at_ms: Date.now(), ...status },
      clock,
    );
  };
  const readRow = async (id: string) => (await store.getMinionStates(clock.incarnation, [{ master, id }]))[0];
  const readMaster = async () => (await store.getMasterReports(clock.incarnation, [master]))[0];
  return { store, clock, report, readRow, readMaster, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

test('a refresh is repeated only if its hook queued every minion, and long lists come in pages', async () => {
  const ids = Array.from({ length: 1001 }, (_, i) => `${1000 + i}`);
  await using world = await start(ids);
  const verdicts = ids.map((id) => ({
    master,
    id,
    compiled: { digest: 'new', clock: 9 },
    is_rejected: false,
  }));
  await recordMinionEvidence(world.store, {
    outcomes: ids.map((id) => ({ master, id, at_ms: 1, clock: 0 })),
    generation: { id: new Date(Date.now() - 11 * MINUTE_MS).toISOString(), verdicts },
  });
  for (const reply of [
    ...['off', 'waiting', 'notified'].map((refresh) => ({ refresh, is_fully_queued: false })),
    new ColonnadeError('unavailable', 'down'),
  ])
    assert.deepEqual((await world.report({ summary }, reply)).behind, []);
  const queued = { refresh: 'notified', is_fully_queued: true };
  const { behind, behind_after } = await world.report({ summary }, queued);
  assert.deepEqual(behind, ids.slice(0, -1));
  assert.deepEqual(await world.report({ summary: { ...summary, behind_after } }, queued), {
    accepts: ['setup'],
    behind: ['2000'],
  });

  const accepted = [{ id: '2000' }];
  assert.deepEqual(await world.report({ keys: { accepted } }), { keys_up_to: '1999' });
  assert.deepEqual(await world.report({ keys: { after: '1999', accepted } }), {});
});

test("a reported failure replaces neither a merger's own reason nor a later success", async () => {
  await using world = await start();
  const nowMs = Date.now();
  const fail = async (cause: string, age_ms: number) => {
    await world.report({ at_ms: nowMs, summary: { causes: [], failures: [{ id: 'web', cause, age_ms }] } });
    return (await world.readRow('web'))?.reason;
  };
  const outcome = { master, id: 'web', at_ms: nowMs - 100_000 };
  await recordMinionEvidence(world.store, {
    outcomes: [{ ...outcome, fault: 'data', code: 'internal', reason: 'exact' }],
  });
  assert.deepEqual([await fail('internal', 99_000), await fail('internal', 500)], ['exact', 'exact']);
  assert.equal(await fail('timeout', 500), "the master's host a got no reply in time");
  await recordMinionEvidence(world.store, { outcomes: [{ ...outcome, at_ms: nowMs, clock: 1 }] });
  assert.equal(await fail('timeout', 500), undefined);
});

test('a minion that is still served after its key was deleted does not become gone again', async () => {
  await using world = await start();
  const { store, clock } = world;
  const readGoneAfter = async (nowMs: number, id: string) => {
    await store.recordMinionEvidence({
      clock,
      nowMs,
      status: { master, host: 'a', keys: { accepted: [{ id }] } },
    });
    return (await world.readRow('web'))?.goneAtMs;
  };
  assert.deepEqual([await readGoneAfter(1, 'web'), await readGoneAfter(2, 'other')], [undefined, 2]);
  await recordMinionEvidence(store, { outcomes: [{ master, id: 'web', at_ms: 3, clock: 1 }] });
  assert.equal(await readGoneAfter(4, 'other'), undefined);
  assert.deepEqual([await readGoneAfter(5, 'web'), await readGoneAfter(6, 'other')], [undefined, 6]);
});

test('silence counts only while Colonnade can listen, and a working master forgets a silent host', async () => {
  await using world = await start();
  const { store, clock } = world;
  await world.report({ summary });
  let markSilentHosts = createMasterSilenceTracker({ store });
  let nowMs = Date.now();
  const isSilentAfter = async (minutes: number, reception: MasterReportReception = 'yes') => {
    for (let i = 0; i < minutes; i++) {
      nowMs += MINUTE_MS;
      await markSilentHosts(reception, nowMs);
    }
    return findMasterSilentSinceMs(await world.readMaster(), nowMs) !== undefined;
  };
  assert.deepEqual([await isSilentAfter(20, 'no'), await isSilentAfter(3)], [false, false]);
  nowMs += 60 * MINUTE_MS;
  assert.equal(await isSilentAfter(4), false, 'after a step of the clock');
  markSilentHosts = createMasterSilenceTracker({ store });
  assert.equal(await isSilentAfter(4), false, 'after a restart');
  assert.deepEqual([await isSilentAfter(9, 'no'), await isSilentAfter(3)], [false, false]);
  assert.equal(await isSilentAfter(1), true);

  nowMs += 8 * 24 * 60 * MINUTE_MS;
  markSilentHosts = createMasterSilenceTracker({ store });
  assert.deepEqual([await isSilentAfter(1), await isSilentAfter(9)], [true, true]);
  await store.recordMinionEvidence({ clock, nowMs, masters: [{ id: master, servedAtMs: nowMs }] });
  assert.equal(await isSilentAfter(1), false);
  assert.deepEqual(parseMasterHosts(await world.readMaster()).hosts, []);
});

test('a master without keys gets a warning only while it has minions', async () => {
  await using world = await start([]);
  const { store, clock } = world;
  await store.recordMinionEvidence({ clock, nowMs: 1, masters: [{ id: master, servedAtMs: 1 }] });
  await world.report({ summary: { ...summary, keys_fault: 'there are no accepted keys' } });
  const fleet = { masters: [master], reports: [await world.readMaster()] };
  const readEvidence = async () => {
    const sizes = new Map([[master, await store.countMinions({ master })]]);
    return { fleet: { ...fleet, sizes } } as unknown as HealthEvidence;
  };
  assert.deepEqual(await emptySaltKeyListCheck.run(await readEvidence()), []);
  await writeTick(store, putMinion(master, 'web'));
  assert.match(
    JSON.stringify(await emptySaltKeyListCheck.run(await readEvidence())),
    /colonnade minion delete m1 ID/u,
  );
});

test('a new key is noticed even if the host has a new name', async () => {
  await using world = await start();
  const isRekeyedAfter = async (host: string, fingerprint?: string) => {
    await world.report({ host, keys: { accepted: [{ id: 'web', fingerprint }] } });
    return (await world.readRow('web'))?.rekeyedAtMs !== undefined;
  };
  assert.equal(await isRekeyedAfter('pod-1', 'first'), false);
  assert.equal(await isRekeyedAfter('pod-2', 'first'), false);
  assert.equal(await isRekeyedAfter('pod-3'), false);
  assert.equal(await isRekeyedAfter('pod-4', 'second'), true);
});

test('a key that only a silent or forgotten host has listed is unlisted, but never gone', async () => {
  await using world = await start();
  const { store, clock } = world;
  const deps = {
    estate: { store, incarnation: async () => clock.incarnation },
    evidence: { gap: () => undefined },
    config: { masterSilenceS: 0 },
  };
  const { rows } = await store.listMinions({ master }, { after: undefined, limit: 1 });
  const listKeyFieldsAfter = async (host: string, nowMs: number, id: string) => {
    await store.recordMinionEvidence({
      clock,
      nowMs,
      status: { master, host, keys: { accepted: [{ id }] } },
    });
    const [minion] = await addMinionStatus(deps, rows);
    return Object.keys(minion?.status ?? {}).filter((name) => name.startsWith('key_'));
  };
  assert.deepEqual(await listKeyFieldsAfter('pod-1', 1, 'web'), []);
  assert.deepEqual(await listKeyFieldsAfter('pod-2', 3, 'other'), []);
  for (const forgetBeforeMs of [0, 2]) {
    await store.recordMinionEvidence({
      clock,
      nowMs: 4,
      silence: { master, silentBeforeMs: 2, forgetBeforeMs },
    });
    assert.deepEqual(await listKeyFieldsAfter('pod-2', 5, 'other'), ['key_unlisted']);
  }
  assert.deepEqual(await listKeyFieldsAfter('pod-2', 6, 'web'), []);
  assert.deepEqual(await listKeyFieldsAfter('pod-2', 7, 'other'), ['key_gone_since']);
});

test('a setup is forgotten if its host stops sending one, as after a downgrade', async () => {
  await using world = await start();
  const { store, clock } = world;
  await world.report({ setup: { module_version: '1.0.0', findings: [] } });
  const readVersionAfter = async (minutes: number) => {
    const nowMs = Date.now() + minutes * MINUTE_MS;
    await store.recordMinionEvidence({ clock, nowMs, status: { master, host: 'a', summary } });
    return parseMasterHosts(await world.readMaster()).hosts[0]?.setup?.module_version;
  };
  assert.deepEqual([await readVersionAfter(25), await readVersionAfter(35)], ['1.0.0', undefined]);
});

test('a jump of the date retires no minion', async (t) => {
  await using world = await start();
  const { store, clock } = world;
  const nowMs = Date.now();
  for (const [id, daysAgo] of [
    ['web', 3],
    ['other', 2],
  ] as const) {
    const status = { master, host: 'a', keys: { accepted: [{ id }] } };
    await store.recordMinionEvidence({ clock, nowMs: nowMs - daysAgo * DAY_MS, status });
  }
  await using dateGuard = await startDateGuard({ read: async () => '', async write() {} }, { warn() {} });
  const estate = { store, incarnation: async () => clock.incarnation };
  const deps = {
    store,
    estate,
    dateGuard,
    evidence: { gap: () => undefined },
    config: { masterSilenceS: 0 },
  };
  const goneFor = (days: number) => ({ gone_s: String(days * 86_400) });
  const list = async (days: number) =>
    (await listMinionsWithStatus(deps, { query: goneFor(days) }, { after: undefined, limit: 9 })).rows;

  t.mock.timers.enable({ apis: ['Date'], now: nowMs + 40 * DAY_MS });
  assert.deepEqual(await list(30), []);
  const [minion] = await list(1);
  assert.ok(minion);
  await assert.rejects(requireDeletionCondition(deps, minion, goneFor(30)), /its Salt key/u);
  await requireDeletionCondition(deps, minion, goneFor(1));
  t.mock.timers.setTime(nowMs - 40 * DAY_MS);
  await assert.rejects(requireDeletionCondition(deps, minion, goneFor(1)), /date has jumped/u);
});
