import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, LIMITS } from '@colonnade/contracts';
import { resolveScopes } from './scopes.ts';
import { createCollectionTree } from './tree.ts';

const minion = { master: 'm1', id: 'web-1', collections: ['web', 'eu'], registeredBy: 't', tick: 1 };
const tree = createCollectionTree([
  { id: 'eu', name: 'eu', parentId: undefined, owner: 'ann', tick: 1 },
  { id: 'web', name: 'web', parentId: 'eu', owner: 'ann', tick: 1 },
  { id: 'db', name: 'db', parentId: 'eu', owner: 'ann', tick: 1 },
]);
const OWN_SCOPE = 'minion_id:web-1;master:m1';

test('a request is split at commas and nothing else', () => {
  assert.deepEqual(resolveScopes('base, prod,,base', minion, tree).envs, ['base', ' prod', '', 'base']);
});

test('too many environments are refused', () => {
  const many = new Array(LIMITS.envsPerRequest + 1).fill('base').join(',');
  assert.throws(
    () => resolveScopes(many, minion, tree),
    (thrown) => thrown instanceof ColonnadeError && thrown.code === 'bad_request',
  );
});

test('a branch is read root first, the environment itself after it, the minion last when base is asked for', () => {
  assert.deepEqual(resolveScopes('base,collection:web;user:ann', minion, tree).scopes, [
    'base',
    'collection:eu;user:ann',
    'collection:web;user:ann',
    OWN_SCOPE,
  ]);
  assert.deepEqual(resolveScopes('collection:web', minion, tree).scopes, ['collection:eu', 'collection:web']);
});

test('for auto a parent never overrides a child, whichever branch the child is in', () => {
  const own = ['base', 'collection:eu;user:ann', 'collection:web;user:ann', 'collection:db;user:ann'];
  const ofBoth = (collections: string[]) => resolveScopes('auto', { ...minion, collections }, tree).scopes;
  assert.deepEqual(ofBoth(['web', 'db']), [...own, OWN_SCOPE]);
  assert.deepEqual(ofBoth(['web', 'db', 'eu']), [...own, OWN_SCOPE]);
  // What is listed one by one keeps the order in which it is listed.
  assert.deepEqual(resolveScopes('collection:web;user:ann,collection:db;user:ann', minion, tree).scopes, [
    'collection:web;user:ann',
    'collection:eu;user:ann',
    'collection:db;user:ann',
  ]);
});

test("an environment beside auto adds to the minion's own, and one that the master does not have adds nothing", () => {
  const auto = resolveScopes('auto', minion, tree).scopes;
  const withDev = [...auto.slice(0, -1), 'dev', OWN_SCOPE];
  for (const asked of ['auto,dev', 'dev,auto', 'auto,base,dev', 'auto,staging,dev'])
    assert.deepEqual(resolveScopes(asked, minion, tree, ['dev']).scopes, withDev, asked);
  assert.deepEqual(resolveScopes('auto,staging', minion, tree, ['dev']).scopes, auto);
  assert.deepEqual(resolveScopes('auto,staging', minion, tree).envs.at(-1), 'staging');
});

test('a broken tree is a fault and never a shorter branch', () => {
  const cyclic = createCollectionTree([
    { id: 'a', name: 'a', parentId: 'b', owner: 'ann', tick: 1 },
    { id: 'b', name: 'b', parentId: 'a', owner: 'ann', tick: 1 },
  ]);
  const orphan = createCollectionTree([{ id: 'a', name: 'a', parentId: 'gone', owner: 'ann', tick: 1 }]);
  for (const broken of [cyclic, orphan]) {
    assert.throws(
      () => broken.branch('a'),
      (thrown) => thrown instanceof ColonnadeError && thrown.code === 'internal',
    );
  }
});
