import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { createCollectionTree } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import { createMarker } from '@colonnade/value/outline';
import { compileForHooks } from '../compile.ts';
import type { CachedView } from '../estate-view.ts';
import { planLookup } from './plan.ts';

const SECRET = 'colonnade_secret/db';
const DB = 'collection:db;user:ann';
const SHARED = 'collection:m1.secrets;user:ann';
const WEB = 'collection:web;user:ann';
const REQUEST = { master: 'm1', minionId: 'db-1', pillarenv: 'auto', tokenId: undefined };
const TREE = createCollectionTree(
  ['db', 'm1.secrets', 'web'].map((id) => ({ id, name: id, parentId: undefined, owner: 'ann', tick: 1 })),
);
const SITE = createMarker('!ref', 'colonnade:grains:site');

let lastPid = 0;
const plain = (name: string, value: Value) => ({ pid: String(++lastPid), name, value }) as PillarRecord;
const hidden = (name: string, value: Value) => ({
  ...plain(name, joinOutline({}, { value, hidden: true })),
  isSecret: true,
});

function createView(scopes: Record<string, PillarRecord[]>, grains = {}, isUnmigrated = false): CachedView {
  return {
    master: () => ({ envs: [] }),
    minion: (master: string, id: string) => ({ master, id, collections: ['db', 'm1.secrets', 'web'] }),
    inventory: () => ({ facts: { properties: { grains } } }),
    tree: () => TREE,
    scope: (pillarenv: string) => scopes[pillarenv] ?? [],
    isUnmigrated: () => isUnmigrated,
  } as unknown as CachedView;
}

const digest = (view: CachedView, minionId = 'db-1') =>
  JSON.stringify(compileForHooks(view, { master: 'm1', minionId }, 'entitled').compiled.pillar.colonnade);

test("a collection's secret overrides the master's once the store is migrated", () => {
  const own = hidden(SECRET, 'new');
  const shared = hidden(SECRET, 'old');
  const lookUp = (isUnmigrated: boolean) => {
    const view = createView({ [DB]: [own], [SHARED]: [shared] }, {}, isUnmigrated);
    const plan = planLookup(view, REQUEST, 'entitled', ['db']);
    return plan.kind === 'merged' && plan.merged.get(SECRET)?.winner.pid;
  };
  assert.deepEqual([lookUp(true), lookUp(false)], [shared.pid, own.pid]);
});

test('until the migration, the digest of unchanged secrets is the one that earlier releases stored', () => {
  const scopes = {
    base: [plain('host', 'db.example'), plain('unrelated', 1n)],
    [DB]: [hidden('colonnade_secret/own', createMarker('!ref', 'host'))],
    [SHARED]: [hidden(SECRET, 'shared')],
  };
  assert.equal(digest(createView(scopes, {}, true)), '{"secrets":"352d80db1439286b221d776e93b74aa3"}');
});

test("the digest changes when a pillar leaves the master's secrets, and so starts to win", () => {
  const base = [hidden('colonnade_secret/dsn', createMarker('!ref', 'host'))];
  for (const name of [SECRET, 'host']) {
    const own = [hidden(name, 'own')];
    const moved = [hidden(name, 'moved')];
    assert.notEqual(
      digest(createView({ base, [DB]: own, [SHARED]: moved })),
      digest(createView({ base, [DB]: own, [WEB]: moved })),
    );
  }
});

test('the digest follows a visible pillar that has the name of a secret', () => {
  const digestWith = (user: string) =>
    digest(createView({ base: [plain(SECRET, { user })], [DB]: [hidden(SECRET, { port: 1n })] }));
  assert.notEqual(digestWith('ann'), digestWith('bob'));
});

test('the digest follows the grains that a looked-up value depends on, and no others', () => {
  const indirect = hidden(SECRET, { site: createMarker('!ref', 'site') });
  const estates: Record<string, PillarRecord[]>[] = [
    { [SHARED]: [hidden(SECRET, { site: SITE })] },
    { [SHARED]: [indirect], base: [hidden('site', SITE)] },
    {
      [SHARED]: [indirect],
      base: [plain('site', 'ber')],
      'minion_id:db-1;master:m1': [hidden('site', SITE)],
    },
  ];
  for (const scopes of estates) {
    const digests = [{}, { site: 'ber' }, { site: 'ams' }, { site: 'ams', cpus: 2n }].map((grains) =>
      digest(createView(scopes, grains)),
    );
    assert.equal(new Set(digests).size, 3);
    assert.equal(digests[2], digests[3]);
  }
  const overridden = { [SHARED]: [hidden(SECRET, SITE)], [DB]: [hidden(SECRET, 'fixed')] };
  assert.equal(
    digest(createView(overridden, { site: 'ber' })),
    digest(createView(overridden, { site: 'ams' })),
  );
});

test('without references to grains, a second minion reads no secret and no inventory', () => {
  let reads = 0;
  const count = (record: PillarRecord) =>
    new Proxy(record, {
      get(target, key) {
        reads += 1;
        return Reflect.get(target, key);
      },
    });
  const secrets = Array.from({ length: 200 }, (_, index) =>
    count(hidden(`colonnade_secret/${index}`, createMarker('!ref', `colonnade_secret/${index + 1}`))),
  );
  const scopes = { [SHARED]: secrets, 'minion_id:db-2;master:m1': [plain('own', 1n)] };
  const view = { ...createView(scopes), inventory: () => assert.fail('read an inventory') };
  const first = digest(view);
  reads = 0;
  assert.equal(digest(view, 'db-2'), first);
  assert.equal(reads, 0);
});

test('a new epoch changes the digest only if the minion has a secret to look up', () => {
  const use = { master: 'm1', id: 'db-1', lookups: [], isComplete: false, voidedTick: 1 };
  const digestIn = (storeEpoch: string, secrets: PillarRecord[]) =>
    compileForHooks(createView({ [DB]: secrets }), REQUEST, 'entitled', { ...use, storeEpoch }).compiled
      .pillar.colonnade;
  const secrets = [hidden(SECRET, 'value')];
  assert.notDeepEqual(digestIn('a', secrets), digestIn('b', secrets));
  assert.equal(digestIn('b', []), undefined);
});
