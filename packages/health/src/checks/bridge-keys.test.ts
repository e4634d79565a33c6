import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BridgeKeyUse } from '@colonnade/contracts';
import { checkOutdatedBridgeKeys } from './bridge-keys.ts';

/** The vitals of a merger that has seen one request. */
const buildVitals = (
  state: BridgeKeyUse['state'],
  at_ms: number,
  key_id: string = state,
  master = 'east',
) => ({
  bridge_keys: [{ master, key_id, state, at_ms }],
});
const check = (...vitals: Parameters<typeof checkOutdatedBridgeKeys>[0]) =>
  checkOutdatedBridgeKeys(vitals).map(({ about, problem }) => `${about} ${problem?.urgency}`);

test('a problem ends once any merger sees that master use a better key', () => {
  assert.deepEqual(
    check(buildVitals('old', 1), buildVitals('unknown', 2), buildVitals('current', 3), {}),
    [],
  );
  assert.deepEqual(check(buildVitals('unknown', 1), buildVitals('old', 2)), ['east soon']);
  assert.deepEqual(check(buildVitals('old', 1), buildVitals('current', 2, 'current', 'west')), ['east soon']);
});

test('a forgotten host of a failover group is reported, and only the worst key counts', () => {
  assert.deepEqual(check(buildVitals('current', 1), buildVitals('old', 2), buildVitals('old', 3)), [
    'east soon',
  ]);
  assert.deepEqual(check(buildVitals('old', 1), buildVitals('unknown', 2)), ['east now']);
});

test('a key that one merger lacks is a problem even if the others have it', () => {
  assert.deepEqual(check(buildVitals('unknown', 1, 'new'), buildVitals('current', 2, 'new')), ['east now']);
});
