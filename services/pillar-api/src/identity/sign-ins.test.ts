import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTree, kmsSignIn, startCall } from '@colonnade/contracts';
import { signIn } from './sign-ins.ts';

test('asks for an upgrade if crypto-kms does not know access tokens yet', async () => {
  const olderRequest = kmsSignIn.request.omit({ access_token: true });
  const identity = { kind: 'person', issuer: 'https://id.example', subject: 'ann' };
  const signedIn = {
    sub: 'ann',
    identity,
    roles: ['viewer'],
    scopedRoles: [],
    expiresAtMs: Date.now() + 1000,
  };
  const deps = {
    estate: { store: { listTokens: async () => [] } },
    checkSignIn: async () => ({ ...signedIn, usedUserInfo: true }),
    kms: { signIn: async (message: object) => decodeTree(olderRequest, message) },
  } as unknown as Parameters<typeof signIn>[0];
  await assert.rejects(signIn(deps, { token: 'id', accessToken: 'access' }, null, startCall(1000)), {
    code: 'kms_unavailable',
    message: /upgrade crypto-kms/u,
  });
});
