import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { WORKLOAD_AUDIENCE, WORKLOAD_SKEW_S, WORKLOAD_TOKEN_TYP } from '@colonnade/contracts';
import { SignJWT } from 'jose';
import { createWorkloadAuthenticator } from './workload.ts';

test('a token is refused if its task was imported after it was issued, allowing for clock skew', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const iss = 'https://colonnade.example';
  const keys = { getIssuer: async () => iss, find: async () => ({ alg: 'EdDSA', publicKey }) };
  const iat = Math.floor(Date.now() / 1000) - 60;
  const colonnade = { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' };
  const times = { iat, nbf: iat, exp: iat + 600 };
  const token = await new SignJWT({ iss, sub: 'task:t1', aud: WORKLOAD_AUDIENCE, ...times, colonnade })
    .setJti(randomUUID())
    .setProtectedHeader({ alg: 'EdDSA', kid: 'e1', typ: WORKLOAD_TOKEN_TYP })
    .sign(privateKey);
  const authenticate = (createdAtS: number) => {
    const getTask = async () => ({ templateId: 'deploy', state: 'running', createdAtMs: createdAtS * 1000 });
    return createWorkloadAuthenticator({ getTask } as never, keys as never).authenticate(token, Date.now());
  };
  for (const createdAtS of [iat - 600, iat + WORKLOAD_SKEW_S + 0.9])
    assert.equal((await authenticate(createdAtS))?.kind, 'identity');
  await assert.rejects(authenticate(iat + WORKLOAD_SKEW_S + 1), { code: 'unauthorized' });
});
