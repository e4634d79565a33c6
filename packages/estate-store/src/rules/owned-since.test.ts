import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findOwnedSince } from './owned-since.ts';

const WEB = { kind: 'collection', id: 'web' } as const;
const scopeTicks = [{ ...WEB, since: 3 }];

test('a scope keeps its own tick, which the same ID of another kind does not share', () => {
  const repository = { scopeTicks };
  assert.equal(findOwnedSince(repository, WEB), 3);
  assert.equal(findOwnedSince(repository, { kind: 'master', id: 'web' }), undefined);
});

test('the whole estate includes every scope', () => {
  assert.equal(findOwnedSince({ scopeTicks: [{ kind: 'all', since: 5 }] }, WEB), 5);
});
