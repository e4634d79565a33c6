import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TASK_STATES } from '@colonnade/contracts';
import type { CollectionRecord, TaskRecord } from '@colonnade/contracts/records';
import { fc } from '@colonnade/test-support/property';
import { findForbiddenEnv } from './entitlement.ts';
import { resolveScopes } from './scopes.ts';
import { createCollectionTree } from './tree.ts';

const MINION = { master: 'm1', id: 'web-1' };
const OWN_SCOPE = 'minion_id:web-1;master:m1';
const IDS = ['a', 'b', 'c', 'd', 'e', 'f'] as const;
const OWNERS = ['ann', 'bob'] as const;
const LISTED_ENVS = ['prod', 'dev'] as const;

type Forest = { collections: CollectionRecord[]; member: string[]; envs: string[] };

const arbitraryForest: fc.Arbitrary<Forest> = fc
  .record({
    picks: fc.array(fc.tuple(fc.nat(), fc.constantFrom(...OWNERS)), { minLength: 1, maxLength: IDS.length }),
    member: fc.uniqueArray(fc.nat(), { maxLength: 3 }),
    envs: fc.subarray([...LISTED_ENVS]),
  })
  .map(({ picks, member, envs }) => {
    const collections: CollectionRecord[] = [];
    for (const [i, [pick, owner]] of picks.entries()) {
      const parent = i === 0 || pick % 3 === 0 ? undefined : collections[pick % i];
      const id = IDS[i] as string;
      collections.push({ id, name: id, parentId: parent?.id, owner: parent?.owner ?? owner, tick: 1 });
    }
    const ids = [...new Set(member.map((pick) => IDS[pick % collections.length] as string))];
    return { collections, member: ids, envs };
  });

const hostileEnv = fc.oneof(
  fc.constantFrom(
    'base',
    'prod',
    'dev',
    'staging',
    '',
    ' base',
    'Base',
    'base;user:ann',
    'task:t',
    'task_tpl:t;user:ann',
  ),
  fc.constantFrom(OWN_SCOPE, 'minion_id:db-1;master:m1', 'minion_id:web-1;master:m2', 'minion_id:web-1'),
  fc
    .tuple(
      fc.constantFrom(...IDS, 'zz', ''),
      fc.constantFrom('', ';user:ann', ';user:bob', ';user:', ';user:ann;user:bob'),
    )
    .map(([id, user]) => `collection:${id}${user}`),
  fc.string({ unit: 'grapheme', maxLength: 8 }),
);
const arbitraryRequest = fc.array(hostileEnv, { minLength: 1, maxLength: 5 }).map((envs) => envs.join(','));

/** Restates the entitlement rule as the set of scopes that the minion may read. */
function listEntitledScopes({ collections, member, envs }: Forest): Set<string> {
  const entitledScopes = new Set<string>(['base', ...envs]);
  const add = (id: string | undefined): void => {
    const collection = collections.find((candidate) => candidate.id === id);
    if (collection === undefined) return;
    entitledScopes.add(`collection:${collection.id}`);
    entitledScopes.add(`collection:${collection.id};user:${collection.owner}`);
    add(collection.parentId);
  };
  member.forEach(add);
  return entitledScopes;
}

function checkRequest(forest: Forest, pillarenv: string, tasks: Readonly<Record<string, TaskRecord>> = {}) {
  const tree = createCollectionTree(forest.collections);
  const minion = { ...MINION, collections: forest.member, registeredBy: 't', tick: 1 };
  const { envs, scopes } = resolveScopes(pillarenv, minion, tree, forest.envs);
  const requester = {
    master: { envs: forest.envs },
    minion,
    tree,
    task: (id: string) => tasks[id],
    nowMs: 1000,
  };
  const forbidden = findForbiddenEnv(envs, requester, 'entitled');
  return {
    envs,
    forbidden,
    scopes,
    trusted: findForbiddenEnv(envs, requester, 'trust'),
  };
}

test('never reads a scope that the minion is not entitled to', async () => {
  await fc.assert(
    fc.property(arbitraryForest, arbitraryRequest, (forest, pillarenv) => {
      const { envs, forbidden, scopes } = checkRequest(forest, pillarenv);
      const entitledScopes = listEntitledScopes(forest);
      assert.equal(
        forbidden === undefined,
        envs.every((env) => entitledScopes.has(env)),
        `forbidden: ${forbidden}`,
      );
      if (forbidden !== undefined) return;
      for (const scope of scopes) assert.ok(entitledScopes.has(scope) || scope === OWN_SCOPE, scope);
      assert.equal(scopes.includes(OWN_SCOPE), envs.includes('base'));
    }),
    { numRuns: 5000 },
  );
});

test("auto expands to base and the minion's collections, and is always allowed", async () => {
  await fc.assert(
    fc.property(arbitraryForest, (forest) => {
      const { envs, forbidden } = checkRequest(forest, 'auto');
      assert.equal(forbidden, undefined);
      const ownCollections = forest.member.map((id) =>
        forest.collections.find((collection) => collection.id === id),
      );
      assert.deepEqual(envs, [
        'base',
        ...ownCollections.map((collection) => `collection:${collection?.id};user:${collection?.owner}`),
      ]);
    }),
  );
});

test('the trust policy allows any request', async () => {
  await fc.assert(
    fc.property(
      arbitraryForest,
      arbitraryRequest,
      (forest, pillarenv) => checkRequest(forest, pillarenv).trusted === undefined,
    ),
  );
});

test('forbids the scopes of other minions, tasks and other trees', () => {
  const forest: Forest = {
    collections: [
      { id: 'eu', name: 'eu', parentId: undefined, owner: 'ann', tick: 1 },
      { id: 'web', name: 'web', parentId: 'eu', owner: 'ann', tick: 1 },
      { id: 'db', name: 'db', parentId: 'eu', owner: 'ann', tick: 1 },
    ],
    member: ['web'],
    envs: ['prod'],
  };
  const allowed = [
    'base',
    'prod',
    'collection:web',
    'collection:eu;user:ann',
    'base,collection:web;user:ann',
  ];
  for (const env of allowed) assert.equal(checkRequest(forest, env).forbidden, undefined, env);
  const refused = [
    'minion_id:db-1;master:m1',
    OWN_SCOPE,
    'task:t1',
    'task_tpl:t1;user:ann',
    'staging',
    'collection:db;user:ann',
    'collection:web;user:bob',
    'collection:zz',
    'base,',
    'base, prod',
  ];
  for (const env of refused) assert.notEqual(checkRequest(forest, env).forbidden, undefined, env);
});

test('a minion can read a task only while the task is active and targets it', () => {
  const collection = (id: string, parentId?: string) => ({ id, name: id, parentId, owner: 'ann', tick: 1 });
  const collections = [
    collection('eu'),
    collection('web', 'eu'),
    collection('low', 'web'),
    collection('db', 'eu'),
  ];
  const forest: Forest = { collections, member: ['web'], envs: [] };
  const task = (overrides: Partial<TaskRecord>): TaskRecord => ({
    id: 't',
    templateId: 'p',
    state: 'created',
    minions: [],
    collections: [],
    createdBy: 'ann',
    updatedBy: 'ann',
    createdAtMs: 1,
    updatedAtMs: 1,
    expiresAtMs: undefined,
    endedAtMs: undefined,
    tick: 1,
    ...overrides,
  });
  const isAllowed = (overrides: Partial<TaskRecord>) =>
    checkRequest(forest, 'base,task:t', { t: task(overrides) }).forbidden === undefined;
  const targetingMinion = { minions: [{ master: 'm1', id: 'web-1' }] };
  for (const state of TASK_STATES)
    assert.equal(isAllowed({ ...targetingMinion, state }), ['created', 'running'].includes(state), state);
  assert.deepEqual(
    [1001, 1000, 999].map((expiresAtMs) => isAllowed({ ...targetingMinion, expiresAtMs })),
    [true, false, false],
  );
  for (const minion of [
    { master: 'm2', id: 'web-1' },
    { master: 'm1', id: 'web-2' },
  ]) {
    assert.equal(isAllowed({ minions: [minion] }), false);
  }
  const inCollections = ['eu', 'web', 'low', 'db', 'gone'].map((id) => isAllowed({ collections: [id] }));
  assert.deepEqual(inCollections, [true, true, false, false, false]);
  assert.notEqual(checkRequest(forest, 'task:t').forbidden, undefined, 'one that does not exist');
  const tasks = { t: task(targetingMinion) };
  for (const env of ['task:t;user:ann', 'task:', 'task_tpl:t;user:ann', 'task_tpl:t']) {
    assert.notEqual(checkRequest(forest, env, tasks).forbidden, undefined, env);
  }
});
