import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import { arbitraryValue } from '@colonnade/test-support/arbitrary-value';
import { fc } from '@colonnade/test-support/property';
import { parseValue, type Value, valuesEqualWithKeyOrder } from '@colonnade/value';
import { diffValues } from './diff.ts';

const diff = (before: string, after: string) => diffValues(parseValue(before), parseValue(after));

test('reports additions, removals and changes by path', () => {
  assert.deepEqual(diff('{"a":{"b":[1,2,3]},"gone":null,"~/":1}', '{"a":{"b":[1,5]},"new":{},"~/":1.0}'), {
    changes: [
      { path: '/a/b/1', before: 2n, after: 5n },
      { path: '/a/b/2', before: 3n },
      { path: '/gone', before: null },
      { path: '/~0~1', before: 1n, after: 1 },
      { path: '/new', after: parseValue('{}') },
    ],
    more: false,
  });
});

test('inserting or removing a list item is a single change', () => {
  assert.deepEqual(diff('["a","b","c","d",{"x":1}]', '["a","new","b","d",{"x":2}]').changes, [
    { path: '/1', after: 'new' },
    { path: '/2', before: 'c' },
    { path: '/4/x', before: 1n, after: 2n },
  ]);
});

test('a different type replaces the whole value, and an identical value is no change', () => {
  assert.deepEqual(diff('[]', '{}').changes, [{ path: '', before: [], after: parseValue('{}') }]);
  assert.deepEqual(diff('"1"', '1').changes, [{ path: '', before: '1', after: 1n }]);
  const before = '{"a":1,"b":2}';
  const after = '{"b":2,"a":1}';
  assert.deepEqual(diff(before, before).changes, []);
  assert.deepEqual(diff(`{"x":${before}}`, `{"x":${after}}`).changes, [
    { path: '/x', before: parseValue(before), after: parseValue(after) },
  ]);
  assert.deepEqual(diff('{"__proto__":1}', '{}').changes, [{ path: '/__proto__', before: 1n }]);
});

test('truncates a diff that would be too long', () => {
  const zeros: Value = Array.from({ length: 5000 }, () => 0n);
  const longDiff = diffValues([], zeros);
  assert.deepEqual([longDiff.changes.length, longDiff.more], [LIMITS.diffChanges, true]);
  const long = Object.fromEntries(Array.from({ length: 900 }, (_, i) => [String(i), i]));
  const key = 'k'.repeat(200 * 1024);
  const wideDiff = diffValues(
    parseValue(JSON.stringify({ [key]: {} })),
    parseValue(JSON.stringify({ [key]: long })),
  );
  assert.ok(wideDiff.more && wideDiff.changes.length < 10);
});

test('there is a change exactly when the values differ', async () => {
  await fc.assert(
    fc.property(arbitraryValue(), arbitraryValue(), (a, b) => {
      assert.equal(diffValues(a, b).changes.length > 0, !valuesEqualWithKeyOrder(a, b));
      assert.deepEqual(diffValues(a, a).changes, []);
    }),
  );
});
