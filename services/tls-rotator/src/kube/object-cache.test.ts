import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from './client.ts';
import { createObjectCache } from './object-cache.ts';

const buildObject = (version: number, name = 'a'): KubeObject => ({
  metadata: { name, uid: 'u', resourceVersion: String(version) },
});
const createTestCache = () => {
  const changedKeys: string[] = [];
  const cache = createObjectCache<string>({
    transform: ({ metadata }) => metadata.resourceVersion,
    onChange: (key) => void changedKeys.push(key),
  });
  return { ...cache, changedKeys };
};

test('a late write response does not undo a newer change from the watch', () => {
  const { put, advanceTo, recordWrite, get } = createTestCache();
  put(buildObject(101));
  advanceTo('101');
  recordWrite(buildObject(100));
  assert.equal(get('a'), '101');
});

test('a late write response does not bring back a deleted object', () => {
  const { put, drop, advanceTo, recordWrite, get } = createTestCache();
  put(buildObject(9));
  drop(buildObject(101));
  advanceTo('101');
  recordWrite(buildObject(100));
  assert.equal(get('a'), undefined);
});

test('a write response that is ahead of the watch is kept until the watch catches up', () => {
  const { put, drop, advanceTo, recordWrite, get, changedKeys } = createTestCache();
  put(buildObject(98));
  advanceTo('98');
  recordWrite(buildObject(100));
  const changeCount = changedKeys.length;
  put(buildObject(99));
  drop(buildObject(99));
  assert.equal(get('a'), '100');
  assert.equal(changedKeys.length, changeCount);
  put(buildObject(101));
  assert.equal(get('a'), '101');
  drop(buildObject(102));
  assert.equal(get('a'), undefined);
});

test('a list removes deleted objects, but not ones created after it', () => {
  const { replace, recordWrite, entries } = createTestCache();
  replace([buildObject(1, 'old'), buildObject(2, 'stays')], '10');
  recordWrite(buildObject(21, 'made'));
  recordWrite(buildObject(22, 'stays'));
  replace([buildObject(2, 'stays')], '20');
  assert.deepEqual([...entries()].sort(), [
    ['made', '21'],
    ['stays', '22'],
  ]);
});

test('a list with lower versions is accepted after the store is restored from a backup', () => {
  const { put, advanceTo, replace, entries } = createTestCache();
  put(buildObject(500));
  advanceTo('500');
  replace([buildObject(3)], '100');
  assert.deepEqual([...entries()], [['a', '3']]);
});
