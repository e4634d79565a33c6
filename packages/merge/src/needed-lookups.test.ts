import assert from 'node:assert/strict';
import { test } from 'node:test';
import { joinOutline } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/contracts/records';
import { mergeWithUsedLookups } from './needed-lookups.ts';

function buildPillar(name: string, hidden: boolean, refersTo?: string): PillarRecord {
  const value = refersTo === undefined ? 'text' : { '!secret-ref': `colonnade_secret/${refersTo}` };
  return { pid: name, name, value: joinOutline({}, { value, hidden }), isSecret: true } as PillarRecord;
}

const buildSecret = (name: string, refersTo?: string) =>
  buildPillar(`colonnade_secret/${name}`, true, refersTo);
const buildSecrets = (count: number) => Array.from({ length: count }, (_, index) => buildSecret(`${index}`));

function merge(scopes: readonly PillarRecord[][], used: readonly string[]) {
  const pillarenvs = scopes.map((_, index) => String(index));
  const { merged, omitted } = mergeWithUsedLookups(pillarenvs, (name) => scopes[Number(name)] ?? [], used);
  return { names: [...merged.keys()].map((name) => name.replace('colonnade_secret/', '')).sort(), omitted };
}

test('keeps the used secrets and all that any value refers to, and counts each other name once', () => {
  const scopes = [
    [...buildSecrets(30), buildSecret('1;env=stage', '2'), buildSecret('9;env=stage', '8')],
    [buildPillar('dsn', false, '3'), buildSecret('3', '4'), buildSecret('7'), buildSecret('own')],
  ];
  assert.deepEqual(merge(scopes, ['1', 'deleted']), {
    names: ['1', '1;env=stage', '2', '3', '4', 'dsn'],
    omitted: 27,
  });
});

test('keeps the unused secrets if they are few', () => {
  assert.equal(merge([buildSecrets(21)], ['0']).names.length, 21);
  assert.deepEqual(merge([buildSecrets(22)], ['0']), { names: ['0'], omitted: 21 });
});

test('once a scope is indexed, reads no secret that it leaves out', () => {
  const touched = new Set<string>();
  const secrets = buildSecrets(2000).map(
    (record) =>
      new Proxy(record, {
        get(target, key) {
          touched.add(target.name);
          return Reflect.get(target, key);
        },
      }),
  );
  merge([secrets], ['1']);
  touched.clear();
  assert.deepEqual(merge([secrets, [buildPillar('dsn', false)]], ['2']), {
    names: ['2', 'dsn'],
    omitted: 1999,
  });
  assert.deepEqual([...touched], ['colonnade_secret/2']);
});
