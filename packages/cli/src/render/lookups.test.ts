import assert from 'node:assert/strict';
import { test } from 'node:test';
import { collectionEnv, joinOutline, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { createCollectionTree } from '@colonnade/merge';
import { fromPlain } from '@colonnade/value';
import { type LookupSource, renderLookups } from './lookups.ts';
import { prepareMinionMerge } from './merge-minion.ts';

/** Builds a source whose collections have these pillars. `reads.count` counts the reads of their names. */
function buildSource(pillars: Record<string, Record<string, unknown>>, memberships: string[][]) {
  const reads = { count: 0 };
  const toRecord = (pillarenv: string, name: string, plain: unknown) => {
    const isSecret = name !== MERGE_OPTIONS_PILLAR;
    const value = isSecret
      ? joinOutline(fromPlain({ $enc: null }), { value: fromPlain(plain), hidden: true })
      : fromPlain(plain);
    return {
      pid: pillarenv + name,
      pillarenv,
      isSecret,
      value,
      get name() {
        reads.count += 1;
        return isSecret ? `colonnade_secret/${name}` : name;
      },
    } as PillarRecord;
  };
  const scopes = new Map(
    Object.entries(pillars).map(([id, values]) => {
      const scope = collectionEnv(id, 'ann');
      return [scope, Object.entries(values).map(([name, value]) => toRecord(scope, name, value))];
    }),
  );
  const source: LookupSource = {
    master: 'm',
    minions: memberships.map((collections, i) => ({ id: `host-${i}`, collections })),
    servesNewMinions: false,
    envs: [],
    masterEnvs: ['stage'],
    tree: createCollectionTree(
      Object.keys(pillars).map((id) => ({ id, name: id, parentId: undefined, owner: 'ann', tick: 0 })),
    ),
    rules: [],
    getScopePillars: (scope) => scopes.get(scope) ?? [],
    decrypt: () => fromPlain({}),
  };
  return { source, reads };
}

test('another minion costs nothing for the secrets that it shares', async () => {
  const secrets = Object.fromEntries(
    Array.from({ length: 20 }, (_, i) => [i < 10 ? `key${i}` : `key${i - 10};env=stage`, 'x']),
  );
  const countReads = async (minionCount: number) => {
    const { source, reads } = buildSource({ all: secrets }, Array(minionCount).fill(['all']));
    for (const minion of source.minions)
      prepareMinionMerge({ ...minion, master: 'm' }, [], source.tree, (scope) =>
        source.getScopePillars(scope, minion.id),
      );
    await renderLookups(source, assert.fail);
    return reads.count;
  };
  assert.equal(await countReads(9), await countReads(2));
});

test('a minion gets the same secrets among others as it does alone', async () => {
  const pillars = {
    all: { a: { x: 1 }, b: { x: 2 }, 'b;env=stage': { y: 3 }, c: { '!ref': 'colonnade_secret/a' } },
    web: { a: { y: 4 }, d: 5 },
    stage: { 'a;env=stage': { z: 6 } },
    deep: { [MERGE_OPTIONS_PILLAR]: { 'colonnade_secret/a': 'deep', 'colonnade_secret/b': 'deep' } },
  };
  const memberships = [
    'all',
    'web',
    'all web',
    'all deep',
    'web deep',
    'all web deep',
    'web all',
    'all stage',
    'all',
  ];
  const { source } = buildSource(
    pillars,
    memberships.map((ids) => ids.split(' ')),
  );
  const together = await renderLookups(source, assert.fail);
  for (const minion of source.minions) {
    const alone = await renderLookups({ ...source, minions: [minion] }, assert.fail);
    const scopes = alone.minions.get(minion.id) ?? [];
    assert.deepEqual(together.minions.get(minion.id), scopes);
    for (const scope of scopes)
      for (const [key, text] of alone.scopes.get(scope) ?? assert.fail(scope))
        assert.equal(together.scopes.get(scope)?.get(key), text);
  }
});
