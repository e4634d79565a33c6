import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JetStreamApiError } from '@nats-io/jetstream';
import { errors } from '@nats-io/transport-node';
import { retryWhileLeaderless } from './retry-while-leaderless.ts';

const createApiError = (err_code: number) =>
  new JetStreamApiError({ code: 503, err_code, description: 'no' });

/** Throws one of these errors per call, and then succeeds. */
const createFailingRequest =
  (...pendingErrors: Error[]) =>
  async () => {
    const error = pendingErrors.shift();
    if (error) throw error;
    return 'answered';
  };

test('retries a request that a cluster drops or defers', async () => {
  assert.equal(
    await retryWhileLeaderless(createFailingRequest(new errors.TimeoutError(), createApiError(10008))),
    'answered',
  );
});

test('gives up on any other error, or on a timeout once the budget is spent', async () => {
  await assert.rejects(retryWhileLeaderless(createFailingRequest(createApiError(10047))), { code: 10047 });
  await assert.rejects(
    retryWhileLeaderless(createFailingRequest(new errors.TimeoutError()), 0),
    errors.TimeoutError,
  );
});
