import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, collectionTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { Value } from '@colonnade/value';
import { findExposure } from '../routes/exposure.ts';
import { findSecretRecipients } from './secret-exposure.ts';

const CREATED_AT_MS = Date.parse('2026-01-10T00:00:00Z');
const BEFORE = '2026-01-01T00:00:00.000Z';
const AFTER = '2026-01-20T00:00:00.000Z';
const seal = (ct_b64: string) => ({ $enc: { kid: 'k', ct_b64 } });
const sealOutline = (hidden: boolean, id: string) => ({
  ...seal(id),
  $outline: JSON.stringify({ hidden, value: { '!sealed': id.repeat(12) } }),
});

type Log = {
  merges?: object[];
  changes?: { resource: string; status: number; at: string; uid?: string }[];
  page?: object;
  error?: Error;
  keepDays?: number;
  /** Returns one record at a time, and uses up the request's time with each. */
  isSlow?: boolean;
};

/** The secret is in `web`. The minion `one` is in `shop`, which has no parent at first. */
async function openEstate(value: Value = seal('a')) {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('exposure'));
  const file = path.join(dir.path, 'estate.sqlite');
  let store = resources.use(await openSqliteStore({ path: file }));
  const restore = async () => {
    store = resources.use(await openSqliteStore({ path: file, newIncarnation: true }));
  };
  const write = async (by: string, ...mutations: Mutation[]) =>
    (await store.write({ by, atMs: CREATED_AT_MS, events: [], mutations })).clock.tick;
  const clock = await write(
    'ann',
    {
      kind: 'master.put',
      expect: 'absent',
      record: { id: 'm', envs: [], tokenIds: [], onUnknownMinion: 'refuse' },
    },
    ...['web', 'shop'].map(
      (id): Mutation => ({
        kind: 'collection.put',
        expect: 'absent',
        record: { id, name: id, owner: 'ann', parentId: undefined },
      }),
    ),
    {
      kind: 'minion.put',
      expect: 'absent',
      record: { master: 'm', id: 'one', collections: ['shop'], registeredBy: 'ann' },
    },
    {
      kind: 'pillar.create',
      record: { ...collectionTarget('web', 'ann'), pid: 'p', name: 'key', value, isSecret: true },
    },
  );
  const find = async ({ merges = [], changes = [], page, error, keepDays, isSlow }: Log = {}) => {
    const call = startCall(600_000);
    const request = async (_: unknown, { resource, after }: { resource?: string; after?: string }) => {
      if (error) throw error;
      const items =
        resource === 'minions/pillar' ? merges : changes.filter((entry) => entry.resource === resource);
      if (!isSlow) return { items, unverified: 0, oldest: BEFORE, ...page };
      Object.assign(call, startCall(60_000));
      const index = Number(after ?? 0);
      const next = index + 1 < items.length && { next: String(index + 1) };
      return { items: items.slice(index, index + 1), unverified: 0, oldest: BEFORE, ...next };
    };
    const deps = { store, bus: { request } as unknown as Bus, call, retention: { keepDays } };
    const rows: string[] = [];
    let gaps = '';
    let cursor: string | undefined;
    do {
      Object.assign(call, startCall(600_000));
      const results = await findSecretRecipients(deps, 'p', cursor);
      rows.push(...results.items.map(({ name, why }) => `${name} ${why}`));
      gaps += results.gaps.join('\n');
      cursor = results.next;
    } while (cursor !== undefined);
    return { rows, gaps };
  };
  const setParent = async (parentId: string | undefined) => {
    const expect = (await store.getCollection('shop'))?.tick ?? 0;
    return await write('ann', {
      kind: 'collection.put',
      expect,
      record: { id: 'shop', name: 'shop', owner: 'ann', parentId },
    });
  };
  const findLimits = async (query: Parameters<typeof findExposure>[1]) => {
    const bus = { request: async () => ({ items: [], unverified: 0, oldest: BEFORE }) } as unknown as Bus;
    return String((await findExposure({ store, bus, call: startCall(600_000) }, query)).limits);
  };
  const dispose = () => resources.disposeAsync();
  return { store, clock, write, find, findLimits, setParent, restore, [Symbol.asyncDispose]: dispose };
}

const buildMerge = (clock: number, generation?: string) => ({
  resource: 'minions/pillar',
  namespace: 'm',
  name: 'one',
  status: 200,
  at: AFTER,
  pillarenv: 'auto',
  merge: { clock, generation },
});

test('a merge counts only while its collection was under the one with the secret', async () => {
  await using estate = await openEstate();
  assert.deepEqual(await estate.find({ merges: [buildMerge(estate.clock)] }), {
    rows: ['ann wrote'],
    gaps: '',
  });
  const during = await estate.setParent('web');
  const after = await estate.setParent(undefined);
  const outside = await estate.find({ merges: [buildMerge(after), buildMerge(estate.clock, 'g')] });
  assert.deepEqual(outside, { rows: ['ann wrote', 'm/one scope'], gaps: '' });
  assert.ok((await estate.find({ merges: [buildMerge(during)] })).rows.includes('m/one merged'));
  assert.match((await estate.find({ merges: [buildMerge(after, 'g')] })).gaps, /last accepted pillar/u);
});

test('whatever the audit log lacks is a gap, unless it is older than the secret', async () => {
  await using estate = await openEstate();
  await estate.setParent('web');
  const cases: [Log, RegExp][] = [
    [{ page: { coverage: { complete_since: BEFORE } } }, /^$/u],
    [{ page: { coverage: { complete_since: AFTER, kept_since: BEFORE } } }, /full audit log begins at/u],
    [{ page: { oldest: AFTER } }, /older than the audit log/u],
    [{ page: { complete_until: AFTER } }, /is behind/u],
    [{ page: { missing_files: 1 } }, /moved or deleted/u],
    [{ page: { unverified: 1 } }, /hash chain/u],
    [{ error: new ColonnadeError('unavailable', 'audit-sink is down') }, /could not be searched/u],
    [{ keepDays: 1 }, /kept for 1 day/u],
  ];
  for (const [log, expected] of cases) {
    const { rows, gaps } = await estate.find(log);
    assert.match(gaps, expected);
    assert.deepEqual(rows, ['ann wrote', 'm/one scope']);
  }
});

test('the oldest remaining version stands in for those that retention has removed', async () => {
  await using estate = await openEstate();
  const during = await estate.setParent('web');
  await estate.setParent(undefined);
  await estate.write('bob', {
    kind: 'pillar.update',
    pid: 'p',
    expectTick: estate.clock,
    value: seal('b'),
    isSecret: true,
  });
  await estate.store.trimHistory({ keep: 1, beforeMs: undefined }, { after: undefined });
  const { rows, gaps } = await estate.find({ merges: [buildMerge(during)] });
  assert.deepEqual(rows.slice(0, 2), ['ann wrote', 'bob wrote']);
  assert.ok(rows.includes('m/one merged'));
  assert.match(gaps, /Its history begins at/u);
});

test('a search over several pages reads each record once, and only the first page has the history', async () => {
  await using estate = await openEstate();
  const during = await estate.setParent('web');
  const merges = ['two', 'one', 'three'].map((name) => ({
    ...buildMerge(during),
    name,
    pillarenv: 'collection:web',
  }));
  assert.deepEqual(await estate.find({ merges, isSlow: true }), {
    rows: ['ann wrote', 'm/one scope', 'm/two merged', 'm/one merged', 'm/three merged'],
    gaps: '',
  });
});

test('a restore is a gap, even if the audit log has lost nothing', async () => {
  await using estate = await openEstate();
  await estate.restore();
  assert.match((await estate.find()).gaps, /restored/u);
});

test('a restore is a gap for a minion, a service and a user too', async () => {
  await using estate = await openEstate();
  const queries = [
    { master: 'm', minion_id: 'one' },
    { service: 'shop', collections: 'web' },
    { user: 'ann' },
  ];
  for (const query of queries) assert.doesNotMatch(await estate.findLimits(query), /restored/u);
  await estate.restore();
  for (const query of queries) assert.match(await estate.findLimits(query), /Warning: .* restored/u);
});

test('lost history is a gap for a hidden secret, because it may have had a reference', async () => {
  await using hidden = await openEstate(sealOutline(true, 'a'));
  await using visible = await openEstate();
  const lastDay = '2026-01-09T00:00:00.000Z';
  const cases: [NonNullable<Log['changes']>[number], boolean][] = [
    [{ resource: 'pillars/purge', status: 204, at: AFTER }, true],
    [{ resource: 'pillars/purge-history', status: 204, at: AFTER }, true],
    [{ resource: 'versions', status: 200, at: AFTER }, true],
    [{ resource: 'pillars/purge', status: 202, at: lastDay }, true],
    [{ resource: 'pillars/purge', status: 204, at: lastDay }, false],
    [{ resource: 'pillars/purge', status: 202, at: BEFORE }, false],
  ];
  for (const [change, isGap] of cases) {
    assert.match((await hidden.find({ changes: [change] })).gaps, isGap ? /referred to it/u : /^$/u);
    assert.equal((await visible.find({ changes: [change] })).gaps, '');
  }
  const record = { ...collectionTarget('shop', 'ann'), pid: 'q', name: 'other', isSecret: true };
  const expectTick = await hidden.write('ann', {
    kind: 'pillar.create',
    record: { ...record, value: sealOutline(false, 'b') },
  });
  assert.equal((await hidden.find()).gaps, '');
  const value = sealOutline(false, 'c');
  const update = { pid: 'q', expectTick, value, isSecret: true, purgesHistory: true };
  await hidden.write('ann', { kind: 'pillar.update', ...update });
  assert.match((await hidden.find()).gaps, /referred to it/u);
});
