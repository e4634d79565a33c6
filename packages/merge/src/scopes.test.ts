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

test('splits a request only at commas', () => {
  assert.deepEqual(resolveScopes('base, prod,,base', minion, tree).envs, ['base', ' prod', '', 'base']);
});

test('rejects too many environments', () => {
  const tooManyEnvs = new Array(LIMITS.envsPerRequest + 1).fill('base').join(',');
  assert.throws(
    () => resolveScopes(tooManyEnvs, minion, tree),
    (error) => error instanceof ColonnadeError && error.code === 'bad_request',
  );
});

test('reads a branch from the root down, and the minion last if base is requested', () => {
  assert.deepEqual(resolveScopes('base,collection:web;user:ann', minion, tree).scopes, [
    'base',
    'collection:eu;user:ann',
    'collection:web;user:ann',
    OWN_SCOPE,
  ]);
  assert.deepEqual(resolveScopes('collection:web', minion, tree).scopes, ['collection:eu', 'collection:web']);
});

test("base includes the collection for the '*' of the minion's own master, if it is a member", () => {
  const withStars = createCollectionTree([
    ...tree.records,
    ...['0--m1', '0--m2'].map((id) => ({ id, name: id, parentId: undefined, owner: 'ann', tick: 1 })),
  ]);
  const resolve = (pillarenv: string, collections: string[]) =>
    resolveScopes(pillarenv, { ...minion, collections }, withStars).scopes;
  assert.deepEqual(resolve('base,dev', ['0--m1', 'eu']), [
    'base',
    'collection:0--m1;user:ann',
    'dev',
    OWN_SCOPE,
  ]);
  assert.deepEqual(resolve('base', ['0--m2', 'eu']), ['base', OWN_SCOPE]);
  assert.deepEqual(resolve('dev', ['0--m1']), ['dev']);
});

test('with auto, a parent never overrides a child in any branch', () => {
  const autoScopes = ['base', 'collection:eu;user:ann', 'collection:web;user:ann', 'collection:db;user:ann'];
  const resolveAutoScopes = (collections: string[]) =>
    resolveScopes('auto', { ...minion, collections }, tree).scopes;
  assert.deepEqual(resolveAutoScopes(['web', 'db']), [...autoScopes, OWN_SCOPE]);
  assert.deepEqual(resolveAutoScopes(['web', 'db', 'eu']), [...autoScopes, OWN_SCOPE]);
  // Environments that are listed explicitly keep their order.
  assert.deepEqual(resolveScopes('collection:web;user:ann,collection:db;user:ann', minion, tree).scopes, [
    'collection:web;user:ann',
    'collection:eu;user:ann',
    'collection:db;user:ann',
  ]);
});

test('an environment listed with auto is added only if the master has it', () => {
  const auto = resolveScopes('auto', minion, tree).scopes;
  const withDev = [...auto.slice(0, -1), 'dev', OWN_SCOPE];
  for (const pillarenv of ['auto,dev', 'dev,auto', 'auto,base,dev', 'auto,staging,dev'])
    assert.deepEqual(resolveScopes(pillarenv, minion, tree, ['dev']).scopes, withDev, pillarenv);
  assert.deepEqual(resolveScopes('auto,staging', minion, tree, ['dev']).scopes, auto);
  assert.deepEqual(resolveScopes('auto,staging', minion, tree).envs.at(-1), 'staging');
});

test('a broken tree causes an error rather than a shortened branch', () => {
  const cyclic = createCollectionTree([
    { id: 'a', name: 'a', parentId: 'b', owner: 'ann', tick: 1 },
    { id: 'b', name: 'b', parentId: 'a', owner: 'ann', tick: 1 },
  ]);
  const orphan = createCollectionTree([{ id: 'a', name: 'a', parentId: 'gone', owner: 'ann', tick: 1 }]);
  for (const broken of [cyclic, orphan]) {
    assert.throws(
      () => broken.branch('a'),
      (error) => error instanceof ColonnadeError && error.code === 'internal',
    );
  }
});

test("ranks only the master's own secrets below every other collection, and only within auto", () => {
  const secretsTree = createCollectionTree(
    ['db', 'm1.secrets', 'm2.secrets', 'web'].map((id) => {
      return { id, name: id, parentId: id === 'm1.secrets' ? 'web' : undefined, owner: 'ann', tick: 1 };
    }),
  );
  const member = { ...minion, collections: ['db', 'm1.secrets', 'm2.secrets'] };
  const resolve = (pillarenv: string, isRanked?: boolean) =>
    resolveScopes(pillarenv, member, secretsTree, undefined, isRanked)
      .scopes.filter((scope) => scope !== OWN_SCOPE)
      .map((scope) => scope.replaceAll(/collection:|;user:ann/gu, ''));
  assert.deepEqual(resolve('auto'), ['base', 'm1.secrets', 'db', 'web', 'm2.secrets']);
  assert.deepEqual(resolve('auto', false), ['base', 'db', 'web', 'm1.secrets', 'm2.secrets']);
  assert.deepEqual(resolve('collection:db;user:ann,collection:m1.secrets;user:ann'), [
    'db',
    'web',
    'm1.secrets',
  ]);
});
