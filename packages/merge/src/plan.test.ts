import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CollectionRecord, PillarRecord } from '@colonnade/contracts/records';
import { fc } from '@colonnade/test-support/property';
import { type MergedRecords, mergeScopes } from './merge-scopes.ts';
import { type EstateLookup, planMerge } from './plan.ts';
import { createCollectionTree } from './tree.ts';

/** The pools are small so that scopes, names and IDs collide often. Some entries deliberately look like keywords. */
const IDS = ['a', 'b', 'c', 'd', 'e', 'user', 'base', '__proto__'] as const;
const SUBS = ['ann', 'bob'] as const;
const NAMES = ['role', 'x', '', '__proto__', 'toString', '0', '💥', '{"$enc":1}'] as const;

const MASTER = 'm1';
const MINION = 'web-1';

const arbitraryEnv = fc.oneof(
  fc.constantFrom(
    'base',
    'prod',
    '',
    ' base',
    'BASE',
    'base;user:ann',
    'collection:',
    'collection:;user:ann',
  ),
  fc.constantFrom(...IDS).map((id) => `collection:${id}`),
  fc
    .tuple(fc.constantFrom(...IDS), fc.constantFrom(...SUBS))
    .map(([id, sub]) => `collection:${id};user:${sub}`),
  fc
    .tuple(fc.constantFrom(...IDS), fc.constantFrom(...SUBS))
    .map(([id, sub]) => `collection:${id};user:${sub};x`),
  fc.constantFrom(`minion_id:${MINION};master:${MASTER}`, `minion_id:other;master:${MASTER}`, 'task:t1'),
  fc.string({ unit: 'grapheme', maxLength: 6 }).map((text) => text.replaceAll(',', '')),
);

type Estate = { rows: PillarRecord[]; collections: CollectionRecord[] };

const arbitraryEstate: fc.Arbitrary<Estate> = fc.record({
  // Each parent is an earlier collection or none, which yields any forest but never a cycle.
  collections: fc.array(fc.nat(), { maxLength: IDS.length }).map((picks) =>
    picks.map((pick, i) => ({
      id: IDS[i] as string,
      name: 'c',
      parentId: i === 0 || pick % 3 === 0 ? undefined : IDS[pick % i],
      owner: 'ann',
      tick: 1,
    })),
  ),
  rows: fc
    .uniqueArray(fc.tuple(arbitraryEnv, fc.constantFrom(...NAMES)), {
      maxLength: 60,
      selector: (pair) => pair.join('\n'),
    })
    .map((pairs) => pairs.map(([pillarenv, name], i) => pillar(`p${i}`, pillarenv, name))),
});

function pillar(pid: string, pillarenv: string, name: string): PillarRecord {
  const metadata = { createdBy: 't', updatedBy: 't', createdAtMs: 0, updatedAtMs: 0, tick: 1 };
  return { pid, tgtType: 'root', tgtId: 'root', pillarenv, name, value: pid, isSecret: false, ...metadata };
}

/** The merge as Salt.Box documents it (get_merged), written without any of our own code. */
function getMerged(estate: Estate, pillarenv: string): Map<string, string> {
  const mergeResult = new Map<string, string>();
  const update = (env: string) => {
    for (const row of estate.rows) if (row.pillarenv === env) mergeResult.set(row.name, row.pid);
  };
  const envs = pillarenv.split(',');
  for (const env of envs) {
    if (env.startsWith('collection:')) {
      const [collectionId = '', ...rest] = env.slice('collection:'.length).split(';');
      const userSub = rest[0]?.startsWith('user:') ? rest[0].slice('user:'.length) : undefined;
      const isParsed =
        collectionId !== '' &&
        !/[:,]/u.test(collectionId) &&
        rest.length <= 1 &&
        (rest.length === 0 || !!userSub);
      const branchIds = isParsed ? getAncestorsIds(estate, collectionId) : [];
      for (const id of branchIds) update(userSub ? `collection:${id};user:${userSub}` : `collection:${id}`);
    }
    update(env);
  }
  if (envs.includes('base')) update(`minion_id:${MINION};master:${MASTER}`);
  return mergeResult;
}

/** Returns the ancestors root first, as with include_self=True. */
function getAncestorsIds(estate: Estate, target: string): string[] {
  const self = estate.collections.find((collection) => collection.id === target);
  if (self === undefined) return [];
  return [...(self.parentId === undefined ? [] : getAncestorsIds(estate, self.parentId)), target];
}

function createView(estate: Estate): EstateLookup {
  return {
    task: () => undefined,
    master: () => ({ id: MASTER, envs: [], tokenIds: [], onUnknownMinion: 'refuse', tick: 1 }),
    minion: () => ({ master: MASTER, id: MINION, collections: [], registeredBy: 't', tick: 1 }),
    inventory: () => undefined,
    tree: () => createCollectionTree(estate.collections),
    scope: (env) => estate.rows.filter((row) => row.pillarenv === env),
  };
}

function merge(estate: Estate, pillarenv: string): MergedRecords {
  const view = createView(estate);
  const plan = planMerge(view, { master: MASTER, minionId: MINION, pillarenv, tokenId: undefined }, 'trust');
  assert.equal(plan.kind, 'merged');
  return (plan as Extract<typeof plan, { kind: 'merged' }>).merged;
}

const arbitraryRequest = fc
  .array(arbitraryEnv, { minLength: 1, maxLength: 8 })
  .map((envs) => envs.join(','))
  .filter((text) => text !== 'auto');

test('merges like Salt.Box for any estate and request', async () => {
  await fc.assert(
    fc.property(arbitraryEstate, arbitraryRequest, (estate, pillarenv) => {
      const winners = [...merge(estate, pillarenv)].map(([name, { winner }]) => [name, winner.pid]);
      assert.deepEqual(new Map(winners as [string, string][]), getMerged(estate, pillarenv));
    }),
    { numRuns: 3000 },
  );
});

test('lists overridden values in the order in which they would win', async () => {
  await fc.assert(
    fc.property(arbitraryEstate, arbitraryRequest, (estate, pillarenv) => {
      for (const [name, { winner, overrode }] of merge(estate, pillarenv)) {
        let rows = estate.rows;
        for (const record of [winner, ...overrode]) {
          assert.equal(getMerged({ ...estate, rows }, pillarenv).get(name), record.pid);
          rows = rows.filter((row) => row.pid !== record.pid);
        }
        assert.equal(getMerged({ ...estate, rows }, pillarenv).has(name), false);
      }
    }),
    { numRuns: 1000 },
  );
});

test('a scope applied twice does not override itself', () => {
  const low = pillar('p1', 's1', 'x');
  const high = pillar('p2', 's2', 'x');
  const rows: Record<string, PillarRecord[]> = { s1: [low], s2: [high] };
  const merged = mergeScopes(['s1', 's2', 's1'], (scope) => rows[scope] ?? []);
  assert.deepEqual(merged.get('x'), { winner: low, overrode: [high] });
});

test('a refusal names the forbidden environment if the request has several', () => {
  const request = { master: MASTER, minionId: MINION, pillarenv: 'base,prod', tokenId: undefined };
  assert.throws(() => planMerge(createView({ collections: [], rows: [] }), request, 'entitled'), {
    message: '"prod": the pillarenv is not meant for this minion',
  });
});
