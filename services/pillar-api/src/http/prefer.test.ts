import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasPreference } from './prefer.ts';

test('a preference is found in any position and case, but not inside another', () => {
  const headers = ['details', 'outcome; affected=omit , Details; x', 'no-details', 'outcome; details', ''];
  assert.deepEqual(
    headers.map((header) => hasPreference(header, 'details')),
    [true, true, false, false, false],
  );
});

test('a parameter belongs to its own preference', () => {
  assert.equal(hasPreference('details, outcome ; affected=omit', 'outcome', 'affected=omit'), true);
  assert.equal(hasPreference('outcome, details; affected=omit', 'outcome', 'affected=omit'), false);
});
