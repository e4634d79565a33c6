import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasPreference } from './prefer.ts';

test('a preference is found in any position and case, but not inside another', () => {
  const headers = ['wait', 'outcome; affected=omit , Wait; x', 'no-wait', 'outcome; wait', ''];
  assert.deepEqual(
    headers.map((header) => hasPreference(header, 'wait')),
    [true, true, false, false, false],
  );
});

test('a parameter belongs to its own preference', () => {
  assert.equal(hasPreference('wait, outcome ; affected=omit', 'outcome', 'affected=omit'), true);
  assert.equal(hasPreference('outcome, wait; affected=omit', 'outcome', 'affected=omit'), false);
});
