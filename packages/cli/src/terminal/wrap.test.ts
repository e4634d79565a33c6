import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrap } from './wrap.ts';

test('text wraps at spaces, but not within a word, quotes or a command', () => {
  assert.deepEqual(wrap('one  two three four', 10), ['one  two', 'three four']);
  assert.deepEqual(wrap('run "colonnade key list", then unbreakable', 10), [
    'run',
    '"colonnade key list",',
    'then',
    'unbreakable',
  ]);
  assert.deepEqual(wrap('Run: colonnade key list. Wait', 10), ['Run:', 'colonnade key list.', 'Wait']);
  assert.deepEqual(wrap('a lone " is kept', 10), ['a lone "', 'is kept']);
  assert.deepEqual(wrap('日本語 日本語', 10), ['日本語', '日本語']);
});
