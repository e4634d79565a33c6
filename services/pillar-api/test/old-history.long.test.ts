import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { ColonnadeError, joinOutline, startCall } from '@colonnade/contracts';
import type { EstateStore, ImportChange, Mutation } from '@colonnade/estate-store';
import { openCountedMongo, openCountedSqlite } from '@colonnade/test-support/counted-store';
import * as h from '@colonnade/test-support/estate-store/harness';
import { skipWithoutMongo } from '@colonnade/test-support/mongo';
import type { Value } from '@colonnade/value';
import { createReferenceCache } from '../src/effects/reference-cache.ts';
import { iterateRows } from '../src/estate/estate.ts';
import { openPastView } from '../src/explain/past-view.ts';
import { findMinionExposure } from '../src/exposure/minion-exposure.ts';
import { listRecentChanges } from '../src/history/recent-changes.ts';

/** On SQLite, the old estate has over 20,000 versions in one scope. */
const STORES = [
  { name: 'SQLite', open: openCountedSqlite, pillars: 420, skip: false },
  { name: 'MongoDB', open: openCountedMongo, pillars: 200, skip: await skipWithoutMongo() },
];
const SCOPES = ['base', 'prod'];
const SEALED = { $enc: { kid: 'k', ct_b64: 'x' } };
const SECRET = { value: SEALED, isSecret: true };
const ALL_TIME = { sinceMs: 0, untilMs: Infinity };
const FIRST_PAGE = { after: undefined, limit: 10 };

const buildNames = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}${i}`);
const buildLocation = (name: string, pillarenv: string) =>
  ({ tgtType: 'root', tgtId: 'root', name, pillarenv }) as const;
const createOutline = (pid: string, value: Value) =>
  h.createPillar(pid, { value: joinOutline(SEALED, { value, hidden: false }), isSecret: true });

async function importAll(store: EstateStore, changes: readonly Mutation[], atMs = 0): Promise<number> {
  const id = randomUUID();
  for (let offset = 0; offset < changes.length; offset += 100)
    await store.stageImport(id, changes.slice(offset, offset + 100) as ImportChange[]);
  return (await store.applyImport(id, { by: 'ada', atMs, events: [], changes: changes.length })).clock.tick;
}

async function move(store: EstateStore, pid: string, pillarenv: string): Promise<Mutation> {
  const { tick: expectTick = 0, value = null } = (await store.getPillar(pid)) ?? {};
  return { kind: 'pillar.move', pid, expectTick, place: buildLocation(pid, pillarenv), value };
}

/** Rewrites every pillar `rounds` times, makes one recent change at `nowMs`, and returns the reads to count. */
async function growHistory(store: EstateStore, pids: readonly string[], rounds: number, nowMs: number) {
  const updates = pids.map((pid, i) => ({ ...h.updatePillar(pid, 1n), ...(i % 2 === 1 && SECRET) }));
  let tick = 0;
  for (let round = 0; round < rounds; round++) tick = await importAll(store, updates, nowMs - 100);
  await store.write(h.batch([h.updatePillar('p0', 2n)], [], { atMs: nowMs }));
  const list = async (span: typeof ALL_TIME, length: number) =>
    assert.equal((await listRecentChanges(store, SCOPES, span, FIRST_PAGE)).rows.length, length);
  const explain = async (at: number | string) => {
    const marks = await (await openPastView(store, at, SCOPES)).readScope('base');
    assert.deepEqual(
      marks.map((mark) => mark.tick),
      pids.map(() => tick),
    );
  };
  const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };
  return {
    'a page of changes': () => list(ALL_TIME, FIRST_PAGE.limit),
    'the changes since a time': () => list({ ...ALL_TIME, sinceMs: nowMs }, 1),
    'the past at a clock': () => explain(tick),
    'the past at a time': () => explain(new Date(nowMs - 1).toISOString()),
    'the deleted pillars': () => Array.fromAsync(iterateRows((page) => store.listDeleted({}, page))),
    async "a minion's exposure"() {
      const minion = { master: 'm', id: 'web', collections: [] };
      const { findings } = await findMinionExposure({ store, bus, call: startCall(60_000) }, minion);
      assert.ok(findings.some(({ pillar }) => pillar.pid === 'left'));
    },
  };
}

for (const { name, open, pillars, skip } of STORES) {
  test(`${name}: ten times the history takes no more reading`, { skip }, async (t) => {
    await using counted = await open(t);
    const { store, countVisitedRows } = counted;
    const pids = buildNames('p', pillars);
    const first = [
      h.putMaster('m'),
      h.putMinion('m', 'web'),
      h.createPillar('left', SECRET),
      h.createPillar('gone'),
    ];
    await importAll(store, [...first, ...pids.map((pid, i) => h.createPillar(pid, i % 2 ? SECRET : {}))]);
    await store.write(h.batch([await move(store, 'left', 'other'), h.deletePillar('gone')], [], { atMs: 1 }));
    const baselineCounts = new Map<string, number>();
    for (const [readName, read] of Object.entries(await growHistory(store, pids, 4, 1000)))
      baselineCounts.set(readName, await countVisitedRows(read));
    for (const [readName, read] of Object.entries(await growHistory(store, pids, 45, 2000)))
      await t.test(readName, async (subtest) => {
        const before = baselineCounts.get(readName) ?? 0;
        const after = await countVisitedRows(read);
        subtest.diagnostic(`${before} rows, then ${after}`);
        assert.ok(after > 0 && after <= before * 1.2 + 5, `${before} rows, then ${after}`);
      });
  });

  test(`${name}: after a write, concurrent callers read only the new references`, { skip }, async (t) => {
    await using counted = await open(t);
    const { store, countVisitedRows } = counted;
    await importAll(store, [
      ...buildNames('whole', 100).map((pid) => h.createPillar(pid, SECRET)),
      ...buildNames('fields', 100).map((pid) => createOutline(pid, { '!sealed': 'a'.repeat(12) })),
    ]);
    const references = createReferenceCache(store);
    await references();
    await h.writeTick(store, createOutline('new', { '!ref': 'target' }));
    const read = async () => assert.ok((await references()).referrers.has('target'));
    const visited = await countVisitedRows(() => Promise.all(Array.from({ length: 32 }, read)));
    assert.ok(visited < 32, `${visited} rows`);
  });

  test(`${name}: recent changes and the past agree with the whole history, whatever the dates`, {
    skip,
  }, async (t) => {
    await using counted = await open(t);
    const { store } = counted;
    const pids = buildNames('p', 5);
    const write = (atMs: number, ...mutations: Mutation[]) => store.write(h.batch(mutations, [], { atMs }));
    await write(10, ...pids.map((pid) => h.createPillar(pid)));
    await write(
      20,
      await move(store, 'p1', 'other'),
      await move(store, 'p2', 'prod'),
      h.updatePillar('p0', 1n),
    );
    await write(90, h.updatePillar('p0', 2n), h.updatePillar('p1', 2n));
    const { clock } = await write(30, await move(store, 'p1', 'third'), h.deletePillar('p3'));
    const record = { pid: 'p3', ...buildLocation('p3', 'other'), value: 1n, isSecret: false };
    await write(5, { kind: 'pillar.restore', expectTick: clock.tick, record }, h.updatePillar('p2', 3n));
    await write(40, await move(store, 'p1', 'base'));
    await write(95, await move(store, 'p4', 'other'));

    const histories = await Promise.all(pids.map((pid) => store.listVersions(pid)));
    const formatVersion = ({ pid, tick }: { pid: string; tick: number }) => `${pid}@${tick}`;
    const changes = histories
      .flatMap((versions) =>
        versions.filter((version, i) =>
          [version, versions[i - 1] ?? version].some((candidate) => SCOPES.includes(candidate.pillarenv)),
        ),
      )
      .sort((a, b) => b.tick - a.tick);
    for (const span of [ALL_TIME, { sinceMs: 20, untilMs: 90 }, { ...ALL_TIME, sinceMs: 35 }])
      for (const limit of [1, 3, 50]) {
        const actual = iterateRows(({ after }) => listRecentChanges(store, SCOPES, span, { after, limit }));
        const expected = changes.filter(({ updatedAtMs: ms }) => ms >= span.sinceMs && ms < span.untilMs);
        assert.deepEqual(
          await Array.fromAsync(actual, ({ version }) => formatVersion(version)),
          expected.map(formatVersion),
        );
      }
    for (let tick = 0; tick <= 7; tick++) {
      const versionsAtTick = histories.flatMap(
        (versions) => versions.findLast((version) => version.tick <= tick) ?? [],
      );
      const versionsInScope = versionsAtTick.filter(
        ({ op, pillarenv }) => op !== 'delete' && pillarenv === 'base',
      );
      assert.deepEqual(
        (await (await openPastView(store, tick, SCOPES)).readScope('base')).map(formatVersion),
        versionsInScope.map(formatVersion),
      );
    }
    const findTickAt = async (ms: number) =>
      (await openPastView(store, new Date(ms).toISOString(), SCOPES)).tick;
    assert.deepEqual(await Promise.all([19, 50, 90, 95].map(findTickAt)), [1, 2, 6, 7]);
  });
}
