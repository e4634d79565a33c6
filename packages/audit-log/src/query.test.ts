import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedEvent } from './parse-message.ts';
import { createEventMatcher } from './query.ts';

test('searching by user finds their own requests and requests that impersonate them', () => {
  const events = [
    { user: { username: 'jane' } },
    { user: { username: 'admin' }, impersonatedUser: { username: 'jane' } },
    { user: { username: 'admin' } },
    {},
  ] as unknown as ParsedEvent[];
  const matchUser = (user: string) => events.map(createEventMatcher({ user }));
  assert.deepEqual(matchUser('jane'), [true, true, false, false]);
  assert.deepEqual(matchUser('admin'), [false, true, true, false]);
});
