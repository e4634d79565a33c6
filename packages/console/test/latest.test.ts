import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLatestChangePredicate } from '../app/screens/minion/latest-change.ts';

const CHANGE = { clock: 10, name: 'workers', previous: { name: 'workers' } };

const isLatestAmong = (...others: Parameters<typeof createLatestChangePredicate>[0]) =>
  createLatestChangePredicate([CHANGE, ...others])(CHANGE, 'workers');

test('a change is still the latest after earlier changes and changes to other names', () => {
  assert.equal(isLatestAmong(), true);
  assert.equal(isLatestAmong({ clock: 9, name: 'workers' }, { clock: 11, name: 'threads' }), true);
});

test('a change is not the latest if its name changed at the same time or later, including by a rename', () => {
  assert.equal(isLatestAmong({ clock: 10, name: 'workers' }), false);
  assert.equal(isLatestAmong({ clock: 11, name: 'workers' }), false);
  assert.equal(isLatestAmong({ clock: 11, name: 'threads', previous: { name: 'workers' } }), false);
});
