import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { createCollectionTree, type EstateLookup } from '@colonnade/merge';
import { digestLookupSecrets } from './digest.ts';
import { planLookup, planPillar } from './plan.ts';

test('once a scope is indexed, no request reads the secrets that it does not use', () => {
  const touched = new Set<string>();
  const value = joinOutline({}, { value: 'text', hidden: true });
  const secrets = Array.from({ length: 2000 }, (_, index) => {
    const record = { pid: String(index), name: `colonnade_secret/${index}`, value, isSecret: true };
    return new Proxy(record as PillarRecord, {
      get(target, key) {
        touched.add(target.name);
        return Reflect.get(target, key);
      },
    });
  });
  const view = {
    master: () => ({ envs: [] }),
    minion: () => ({ master: 'm1', id: 'web-1', collections: [] }),
    tree: () => createCollectionTree([]),
    scope: (pillarenv: string) => (pillarenv === 'base' ? secrets : []),
  } as unknown as EstateLookup;
  const request = { master: 'm1', minionId: 'web-1', pillarenv: 'auto', tokenId: undefined };
  for (const name of ['1', '2']) {
    touched.clear();
    planLookup(view, request, 'entitled', [name]);
    planPillar(view, request, 'entitled');
    digestLookupSecrets(view, request, ['base']);
  }
  assert.deepEqual([...touched], ['colonnade_secret/2']);
});

test('until the store is migrated, a name that contains ";env=" is a secret like any other', () => {
  const value = joinOutline({}, { value: 'text', hidden: true });
  const names = ['db', 'db;env=stage'];
  const secrets = names.map((pid) => ({ pid, name: `colonnade_secret/${pid}`, value, isSecret: true }));
  const findWinners = (isUnmigrated: boolean, saltenv?: string) => {
    const view = {
      master: () => ({ envs: ['stage'] }),
      minion: () => ({ master: 'm1', id: 'web-1', collections: [] }),
      tree: () => createCollectionTree([]),
      scope: (pillarenv: string) => (pillarenv === 'base' ? secrets : []),
      isUnmigrated: () => isUnmigrated,
    } as unknown as EstateLookup;
    const request = { master: 'm1', minionId: 'web-1', pillarenv: 'auto', tokenId: undefined, saltenv };
    return names.map((name) => planLookup(view, request, 'entitled', [name]).winner?.pid);
  };
  assert.deepEqual(findWinners(true), names);
  assert.deepEqual(findWinners(true, 'stage'), names);
  assert.deepEqual(findWinners(false, 'stage'), ['db;env=stage', undefined]);
});
