import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findOwnedSince } from './owned-since.ts';

const WEB = { kind: 'collection', id: 'web' } as const;
const scopeTicks = { asOf: 9, scopes: [{ ...WEB, since: 3 }] };

test('a scope keeps its own tick, which the same ID of another kind does not share', () => {
  const repository = { owns: [WEB], ownsSince: 9, scopeTicks };
  assert.equal(findOwnedSince(repository, WEB), 3);
  assert.equal(findOwnedSince(repository, { kind: 'master', id: 'web' }), undefined);
});

test('ticks that an earlier release has left outdated, or never wrote, give way to the last change', () => {
  assert.equal(findOwnedSince({ owns: [WEB], ownsSince: 12, scopeTicks }, WEB), 12);
  assert.equal(findOwnedSince({ owns: [], ownsSince: 12, scopeTicks }, WEB), undefined);
  assert.equal(findOwnedSince({ owns: [WEB], ownsSince: 12 }, WEB), 12);
});

test('the whole estate includes every scope', () => {
  assert.equal(findOwnedSince({ owns: [{ kind: 'all' }], ownsSince: 5 }, WEB), 5);
});
