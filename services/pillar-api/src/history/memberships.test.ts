import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toMembershipHistory } from './memberships.ts';

const buildState = (tick: number, until?: number, isDeleted = false) => ({
  record: { master: 'm', id: 'web', collections: [], registeredBy: 'ada', tick },
  end: until === undefined ? undefined : { tick: until, by: 'bob', atMs: 0, isDeleted },
});

test('a state that does not begin where the last one ended is a gap, unless the minion was deleted', () => {
  const states = [buildState(1, 2), buildState(2, 3), buildState(5, 6, true), buildState(8, 9)];
  assert.deepEqual(
    toMembershipHistory(states).map(({ clock, op }) => `${clock} ${op}`),
    ['1 known', '2 update', '5 gap', '6 delete', '8 known', '9 gap'],
  );
});
