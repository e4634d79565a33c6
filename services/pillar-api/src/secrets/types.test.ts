import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, startCall } from '@colonnade/contracts';
import { findTypes } from './types.ts';

test('a crypto-kms that does not answer leaves the type unknown, and refuses nothing', async () => {
  const kms = { types: () => Promise.reject(new ColonnadeError('kms_unavailable', 'no responder')) };
  const context = { tgtType: 'root', tgtId: 'root', pillarenv: 'base', name: 'db' } as const;
  assert.deepEqual(await findTypes(kms, [{ context, value: { $enc: {} } }], startCall(5000)), [undefined]);
});
