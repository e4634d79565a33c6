import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { retryStart } from './retry-start.ts';

const POD_ENV = { COLONNADE_WAIT_FOR_SETUP: 'true' };

function startAfter(error: Error, env: NodeJS.ProcessEnv): Promise<string | undefined> {
  const errors = [error];
  const start = async () => (errors.length > 0 ? Promise.reject(errors.pop()) : 'started');
  return retryStart(start, new Promise(() => {}), { warn() {} }, env);
}

test('only a pod waits for its servers to be set up, and other mistakes still stop it', async () => {
  const notSetUpError = new ColonnadeError('misconfigured', 'no user yet', { reason: 'not_set_up' });
  assert.equal(await startAfter(notSetUpError, POD_ENV), 'started');
  await assert.rejects(startAfter(notSetUpError, {}), notSetUpError);
  await assert.rejects(startAfter(new ColonnadeError('misconfigured', 'wrong PIN'), POD_ENV), /wrong PIN/u);
});
