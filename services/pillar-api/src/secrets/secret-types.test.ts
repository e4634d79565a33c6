import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { fetchSecretTypes } from './secret-types.ts';

test('leaves the type unknown instead of failing when crypto-kms does not answer', async () => {
  const kms = { types: () => Promise.reject(new ColonnadeError('kms_unavailable', 'no responder')) };
  const context = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'db' } as const;
  assert.deepEqual(await fetchSecretTypes(kms, [{ context, value: { $enc: {} } }], startCall(5000)), [
    undefined,
  ]);
});
