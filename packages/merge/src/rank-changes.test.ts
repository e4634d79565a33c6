import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline, MERGE_OPTIONS_PILLAR } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import type { Value } from '@colonnade/value';
import { createMarker } from '@colonnade/value/outline';
import { describeRankChanges } from './rank-changes.ts';

const SHARED = 'm1.secrets';
const SECRET = 'colonnade_secret/pw';
const COLLECTIONS = ['db', SHARED, 'web'].map((id) => {
  return { id, name: id, parentId: undefined, owner: 'ann', tick: 1 };
});

function plain(scope: string, name: string, value: Value): PillarRecord {
  const isCollection = COLLECTIONS.some(({ id }) => id === scope);
  const pillarenv = isCollection ? `collection:${scope};user:ann` : scope;
  return { pid: `${scope} ${name}`, tgtId: scope, pillarenv, name, value, isSecret: false } as PillarRecord;
}
function outlined(scope: string, name: string, value: Value, hidden = true): PillarRecord {
  return { ...plain(scope, name, joinOutline({}, { value, hidden })), isSecret: true };
}
const refer = (scope: string, target: string) => outlined(scope, 'app', createMarker('!ref', target), false);

/** Returns each change without its advice. `db-1` has `db` below the shared secrets, and `web-1` has `web` above them. */
function listChanges(...pillars: PillarRecord[]): string[] {
  const masters = [
    { id: 'm1', envs: ['prod'] },
    { id: 'm2', envs: [] },
  ];
  const minions = [
    { master: 'm1', id: 'db-1', collections: ['db', SHARED] },
    { master: 'm1', id: 'db-2', collections: ['db', SHARED] },
    { master: 'm1', id: 'db-3', collections: ['db'] },
    { master: 'm1', id: 'web-1', collections: [SHARED, 'web'] },
    { master: 'm2', id: 'db-1', collections: ['db', SHARED] },
  ];
  return describeRankChanges({ collections: COLLECTIONS, masters, minions, pillars }).map((change) =>
    change.replace(/ in the collection| would override.*, for|\. To keep.*/gu, ''),
  );
}

test('lists an override that loses today, as a lookup or as a pillar, and the minions that it would change', () => {
  const secrets = ['db', SHARED, 'web'].map((scope) => outlined(scope, SECRET, scope));
  assert.deepEqual(listChanges(...secrets), [`${SECRET} db m1/db-1, m1/db-2`]);
  assert.deepEqual(listChanges(...secrets, outlined('minion_id:db-1;master:m1', SECRET, 'own')), [
    `${SECRET} db m1/db-2`,
  ]);
  assert.deepEqual(listChanges(plain('db', 'port', 1n), plain(SHARED, 'port', 2n)), [
    'port db m1/db-1, m1/db-2',
  ]);
  assert.deepEqual(
    listChanges(plain('db', 'port', 1n), plain(SHARED, 'port', 1n), plain('base', 'port', 3n)),
    [],
  );
});

test('a hidden pillar counts only through a reference to a part that changes, in any environment', () => {
  const hidden = [
    outlined('db', 'h', { same: 1n, other: 1n }),
    outlined(SHARED, 'h', { same: 1n, other: 2n }),
  ];
  assert.deepEqual(listChanges(...hidden), []);
  assert.deepEqual(listChanges(...hidden, refer('base', 'h:same')), []);
  for (const scope of ['base', 'prod'])
    assert.deepEqual(listChanges(...hidden, refer(scope, 'h:other')), ['h db m1/db-1, m1/db-2']);
});

test('a deep merge counts only where keys collide, and so do the merge options themselves', () => {
  const deep = (scope: string) => plain(scope, MERGE_OPTIONS_PILLAR, { app: 'deep' });
  const shared = plain(SHARED, 'app', { a: 1n });
  assert.deepEqual(listChanges(deep('base'), shared, plain('db', 'app', { b: 2n })), []);
  assert.deepEqual(listChanges(deep('base'), shared, plain('db', 'app', { a: 2n })), [
    'app db m1/db-1, m1/db-2',
  ]);
  const whole = plain(SHARED, MERGE_OPTIONS_PILLAR, { app: 'whole' });
  assert.deepEqual(listChanges(deep('db'), whole, shared, plain('base', 'app', { b: 2n })), [
    `${MERGE_OPTIONS_PILLAR} db m1/db-1, m1/db-2`,
  ]);
});

test('minions with pillars of their own do not each read the secrets that nothing overrides', () => {
  let reads = 0;
  const others = Array.from({ length: 50 }, (_, index) => outlined(SHARED, `${SECRET}${index}`, 'x')).map(
    (record) =>
      new Proxy(record, {
        get(target, key) {
          reads += 1;
          return Reflect.get(target, key);
        },
      }),
  );
  const pillars = [...others, outlined('db', SECRET, 'new'), outlined(SHARED, SECRET, 'old')];
  const countReads = (...own: PillarRecord[]) => {
    reads = 0;
    assert.deepEqual(listChanges(...pillars, ...own), [`${SECRET} db m1/db-1, m1/db-2`]);
    return reads;
  };
  assert.equal(countReads(plain('minion_id:db-1;master:m1', 'own', 1n)), countReads());
});
