import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@colonnade/contracts/time';
import { createExtendedTokenCheck, selectExtendedTokens } from './extended-tokens.ts';

const NOW_MS = 1000 * DAY_MS;

/** @param daysAgo each token's last use, from the oldest token to the newest. Null means that it has no note */
function select(daysAgo: Record<string, number | 'never' | null>, hasMinions = true): string[] {
  const notes = Object.entries(daysAgo).flatMap(([id, days]) =>
    days === null ? [] : [[id, days === 'never' ? 0 : NOW_MS - days * DAY_MS] as const],
  );
  const text = selectExtendedTokens([{ tokenIds: Object.keys(daysAgo), hasMinions }], new Map(notes), [
    NOW_MS,
  ]);
  return JSON.parse(text ?? '{"ids": []}').ids;
}

test('only the tokens in use are extended', () => {
  assert.deepEqual(select({ replaced: 0.001, current: 0, unused: 'never' }), ['current']);
  assert.deepEqual(select({ current: 0, tried: 2 }), ['current']);
  assert.deepEqual(select({ first_host: 0, second_host: 0.5 }), ['first_host', 'second_host']);
  assert.deepEqual(select({ retired: 31 }), []);
  assert.deepEqual(select({ unused: 'never' }), []);
});

test('without notes, as in a backup, only the single token of a master with minions is extended', () => {
  assert.deepEqual(select({ only: null }), ['only']);
  assert.deepEqual(select({ only: null }, false), []);
  assert.deepEqual(select({ older: null, newer: null }), []);
});

test('a token that had expired before the upgrade stays expired', async () => {
  const isExtended = createExtendedTokenCheck({ readMetadata: async () => '{"at_ms": 10, "ids": ["a"]}' });
  assert.deepEqual(await Promise.all([isExtended('a', 11), isExtended('a', 9), isExtended('b', 11)]), [
    true,
    false,
    false,
  ]);
});
