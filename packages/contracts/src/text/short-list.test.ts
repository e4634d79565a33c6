import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatShortList, shortenList } from './short-list.ts';

test('a list that fits is shown whole', () => {
  assert.equal(formatShortList([], 2), '');
  assert.equal(formatShortList(['a', 'b'], 2), 'a, b');
  assert.deepEqual(shortenList(['a', 'b'], 2), ['a', 'b']);
});

test('a longer list counts what it leaves out', () => {
  assert.equal(formatShortList(['a', 'b', 'c'], 2), 'a, b and 1 more');
  assert.deepEqual(shortenList(['a', 'b', 'c'], 2), ['a', 'b', 'and 1 more']);
});

test('the count includes items that the caller has already dropped', () => {
  assert.equal(formatShortList(['a'], 2, 5), 'a and 4 more');
  assert.deepEqual(shortenList(['a'], 2, 5), ['a', 'and 4 more']);
});
