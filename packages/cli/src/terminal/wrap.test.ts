import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapText } from './wrap.ts';

test('text wraps at spaces, but not within a word, quotes or a command', () => {
  assert.deepEqual(wrapText('one  two three four', 10), ['one  two', 'three four']);
  assert.deepEqual(wrapText('run "colonnade key list", then unbreakable', 10), [
    'run',
    '"colonnade key list",',
    'then',
    'unbreakable',
  ]);
  assert.deepEqual(wrapText('Run: colonnade key list. Wait', 10), ['Run:', 'colonnade key list.', 'Wait']);
  assert.deepEqual(wrapText('a lone " is kept', 10), ['a lone "', 'is kept']);
  assert.deepEqual(wrapText('日本語 日本語', 10), ['日本語', '日本語']);
});
