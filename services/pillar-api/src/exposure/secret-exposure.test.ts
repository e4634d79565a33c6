import assert from 'node:assert/strict';
import path from 'node:path';
import { test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError, collectionTarget, startCall } from '@colonnade/contracts';
import { type Mutation, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { findSecretRecipients } from './secret-exposure.ts';

const CREATED_AT_MS = Date.parse('2026-01-10T00:00:00Z');
const BEFORE = '2026-01-01T00:00:00.000Z';
const AFTER = '2026-01-20T00:00:00.000Z';
const seal = (ct_b64: string) => ({ $enc: { kid: 'k', ct_b64 } });

type Log = { merges?: object[]; page?: object; error?: Error; keepDays?: number };

/** The secret is in `web`. The minion `one` is in `shop`, which has no parent at first. */
async function openEstate() {
  const resources = new AsyncDisposableStack();
  const dir = resources.use(await tempDir('exposure'));
  const store = resources.use(await openSqliteStore({ path: path.join(dir.path, 'estate.sqlite') }));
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
      record: { ...collectionTarget('web', 'ann'), pid: 'p', name: 'key', value: seal('a'), isSecret: true },
    },
  );
  const find = async ({ merges = [], page, error, keepDays }: Log = {}) => {
    const request = async (_: unknown, { resource }: { resource?: string }) => {
      if (error) throw error;
      return { items: resource === 'minions/pillar' ? merges : [], unverified: 0, oldest: BEFORE, ...page };
    };
    const deps = {
      store,
      bus: { request } as unknown as Bus,
      call: startCall(600_000),
      retention: { keepDays },
    };
    const rows: string[] = [];
    let gaps = '';
    let cursor: string | undefined;
    do {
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
  return { store, clock, write, find, setParent, [Symbol.asyncDispose]: () => resources.disposeAsync() };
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
