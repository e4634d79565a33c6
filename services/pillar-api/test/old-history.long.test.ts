import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { ColonnadeError, joinOutline, startCall } from '@colonnade/contracts';
import type { EstateStore, ImportChange, Mutation } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import * as h from '../../../packages/estate-store/test/adapter-suite/harness.ts';
import { openCountedMongo, openCountedSqlite } from '../../../test/support/counted-store.ts';
import { skipWithoutMongo } from '../../../test/support/mongo.ts';
import { createReferenceCache } from '../src/effects/reference-cache.ts';
import { everyRow } from '../src/estate/estate.ts';
import { openPast } from '../src/explain/past.ts';
import { findForMinion } from '../src/exposure/of-minion.ts';
import { listRecentChanges } from '../src/history/recent-changes.ts';

/** On SQLite, the old estate has over 20,000 versions in one scope. */
const STORES = [
  { name: 'SQLite', open: openCountedSqlite, pillars: 420, skip: false },
  { name: 'MongoDB', open: openCountedMongo, pillars: 200, skip: await skipWithoutMongo() },
];
const SCOPES = ['base', 'prod'];
const SEALED = { $enc: { kid: 'k', ct_b64: 'x' } };
const SECRET = { value: SEALED, isSecret: true };
const EVER = { sinceMs: 0, untilMs: Infinity };
const FIRST_PAGE = { after: undefined, limit: 10 };

const numbered = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}${n}`);
const placeOf = (name: string, pillarenv: string) =>
  ({ tgtType: 'root', tgtId: 'root', name, pillarenv }) as const;
const createOutline = (pid: string, value: Value) =>
  h.createPillar(pid, { value: joinOutline(SEALED, { value, hidden: false }), isSecret: true });

async function importAll(store: EstateStore, changes: readonly Mutation[], atMs = 0): Promise<number> {
  const id = randomUUID();
  for (let at = 0; at < changes.length; at += 100)
    await store.stageImport(id, changes.slice(at, at + 100) as ImportChange[]);
  return (await store.applyImport(id, { by: 'ada', atMs, events: [], changes: changes.length })).clock.tick;
}

async function move(store: EstateStore, pid: string, pillarenv: string): Promise<Mutation> {
  const { tick: expectTick = 0, value = null } = (await store.getPillar(pid)) ?? {};
  return { kind: 'pillar.move', pid, expectTick, place: placeOf(pid, pillarenv), value };
}

/** Rewrites every pillar `rounds` times, makes one recent change at `nowMs`, and returns the reads to count. */
async function age(store: EstateStore, pids: readonly string[], rounds: number, nowMs: number) {
  const updates = pids.map((pid, n) => ({ ...h.updatePillar(pid, 1n), ...(n % 2 === 1 && SECRET) }));
  let tick = 0;
  for (let round = 0; round < rounds; round++) tick = await importAll(store, updates, nowMs - 100);
  await store.write(h.batch([h.updatePillar('p0', 2n)], [], { atMs: nowMs }));
  const list = async (span: typeof EVER, length: number) =>
    assert.equal((await listRecentChanges(store, SCOPES, span, FIRST_PAGE)).rows.length, length);
  const explain = async (at: number | string) => {
    const marks = await (await openPast(store, at, SCOPES)).scope('base');
    assert.deepEqual(
      marks.map((mark) => mark.tick),
      pids.map(() => tick),
    );
  };
  const bus = { request: () => Promise.reject(new ColonnadeError('conflict', 'there is no log')) };
  return {
    'a page of changes': () => list(EVER, FIRST_PAGE.limit),
    'the changes since a time': () => list({ ...EVER, sinceMs: nowMs }, 1),
    'the past at a clock': () => explain(tick),
    'the past at a time': () => explain(new Date(nowMs - 1).toISOString()),
    'the deleted pillars': () => Array.fromAsync(everyRow((page) => store.listDeleted({}, page))),
    async "a minion's exposure"() {
      const minion = { master: 'm', id: 'web', collections: [] };
      const { findings } = await findForMinion({ store, bus, call: startCall(60_000) }, minion);
      assert.ok(findings.some(({ pillar }) => pillar.pid === 'left'));
    },
  };
}

for (const { name, open, pillars, skip } of STORES) {
  test(`${name}: ten times the history takes no more reading`, { skip }, async (t) => {
    await using counted = await open(t);
    const { store, count } = counted;
    const pids = numbered('p', pillars);
    const first = [
      h.putMaster('m'),
      h.putMinion('m', 'web'),
      h.createPillar('left', SECRET),
      h.createPillar('gone'),
    ];
    await importAll(store, [...first, ...pids.map((pid, n) => h.createPillar(pid, n % 2 ? SECRET : {}))]);
    await store.write(h.batch([await move(store, 'left', 'other'), h.deletePillar('gone')], [], { atMs: 1 }));
    const young = new Map<string, number>();
    for (const [what, read] of Object.entries(await age(store, pids, 4, 1000)))
      young.set(what, await count(read));
    for (const [what, read] of Object.entries(await age(store, pids, 45, 2000)))
      await t.test(what, async (sub) => {
        const [before = 0, after] = [young.get(what), await count(read)];
        sub.diagnostic(`${before} rows, then ${after}`);
        assert.ok(after > 0 && after <= before * 1.2 + 5, `${before} rows, then ${after}`);
      });
  });

  test(`${name}: after a write, concurrent callers read only the new references`, { skip }, async (t) => {
    await using counted = await open(t);
    const { store, count } = counted;
    await importAll(store, [
      ...numbered('whole', 100).map((pid) => h.createPillar(pid, SECRET)),
      ...numbered('fields', 100).map((pid) => createOutline(pid, { '!sealed': 'a'.repeat(12) })),
    ]);
    const references = createReferenceCache(store);
    await references();
    await h.writeTick(store, createOutline('new', { '!ref': 'target' }));
    const read = async () => assert.ok((await references()).referrers.has('target'));
    const visited = await count(() => Promise.all(Array.from({ length: 32 }, read)));
    assert.ok(visited < 32, `${visited} rows`);
  });

  test(`${name}: recent changes and the past agree with the whole history, whatever the dates`, {
    skip,
  }, async (t) => {
    await using counted = await open(t);
    const { store } = counted;
    const pids = numbered('p', 5);
    const write = (atMs: number, ...some: Mutation[]) => store.write(h.batch(some, [], { atMs }));
    await write(10, ...pids.map((pid) => h.createPillar(pid)));
    await write(
      20,
      await move(store, 'p1', 'other'),
      await move(store, 'p2', 'prod'),
      h.updatePillar('p0', 1n),
    );
    await write(90, h.updatePillar('p0', 2n), h.updatePillar('p1', 2n));
    const { clock } = await write(30, await move(store, 'p1', 'third'), h.deletePillar('p3'));
    const record = { pid: 'p3', ...placeOf('p3', 'other'), value: 1n, isSecret: false };
    await write(5, { kind: 'pillar.restore', expectTick: clock.tick, record }, h.updatePillar('p2', 3n));
    await write(40, await move(store, 'p1', 'base'));
    await write(95, await move(store, 'p4', 'other'));

    const histories = await Promise.all(pids.map((pid) => store.listVersions(pid)));
    const show = ({ pid, tick }: { pid: string; tick: number }) => `${pid}@${tick}`;
    const changes = histories
      .flatMap((all) =>
        all.filter((one, i) => [one, all[i - 1] ?? one].some((v) => SCOPES.includes(v.pillarenv))),
      )
      .sort((a, b) => b.tick - a.tick);
    for (const span of [EVER, { sinceMs: 20, untilMs: 90 }, { ...EVER, sinceMs: 35 }])
      for (const limit of [1, 3, 50]) {
        const listed = everyRow(({ after }) => listRecentChanges(store, SCOPES, span, { after, limit }));
        const within = changes.filter(({ updatedAtMs: ms }) => ms >= span.sinceMs && ms < span.untilMs);
        assert.deepEqual(await Array.fromAsync(listed, ({ version }) => show(version)), within.map(show));
      }
    for (let tick = 0; tick <= 7; tick++) {
      const then = histories.flatMap((all) => all.findLast((one) => one.tick <= tick) ?? []);
      const stood = then.filter(({ op, pillarenv }) => op !== 'delete' && pillarenv === 'base');
      assert.deepEqual(
        (await (await openPast(store, tick, SCOPES)).scope('base')).map(show),
        stood.map(show),
      );
    }
    const tickAt = async (ms: number) => (await openPast(store, new Date(ms).toISOString(), SCOPES)).tick;
    assert.deepEqual(await Promise.all([19, 50, 90, 95].map(tickAt)), [1, 2, 6, 7]);
  });
}
