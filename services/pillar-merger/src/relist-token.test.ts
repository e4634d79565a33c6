import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { requireAuthorizedMaster } from '@colonnade/merge';
import { createTokenRelister } from './relist-token.ts';

test('while pillar-api is down, a listed token is served, and a revoked one is refused after one attempt', async (t) => {
  const ask = t.mock.fn(() => Promise.reject(new ColonnadeError('unavailable', 'no pillar-api answers')));
  const withRelisting = createTokenRelister(ask);
  const request = (token: string) =>
    withRelisting({ master: 'east', token }, startCall(60_000), async () => {
      requireAuthorizedMaster({ tokenIds: ['listed'] }, token);
      return 'pillar';
    });
  assert.equal(await request('listed'), 'pillar');
  assert.equal(ask.mock.callCount(), 0);
  await Promise.all([1, 2].map(() => assert.rejects(request('revoked'), { code: 'unauthorized' })));
  assert.equal(ask.mock.callCount(), 1);
});
