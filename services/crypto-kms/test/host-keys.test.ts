import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  formatHostKey,
  kmsCreateEnrollment,
  kmsEnroll,
  kmsRevokeIdentity,
  kmsSignInWithHostKey,
} from '@colonnade/contracts';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms } from './support.ts';

const workload = { kind: 'master', master: 'm1' } as const;
const secret = randomBytes(32).toString('hex');

let kms: PreparedKms;
let api: Bus;

before(async () => {
  kms = await prepareKms();
  await kms.start({ KMS_ROOT_KEY_B64: randomBytes(32).toString('base64') });
  api = await kms.bus.connectAs('pillar-api');
});
after(() => kms[Symbol.asyncDispose]());

async function createEnrollment() {
  const sid = randomUUID();
  const request = await kms.withAdminGrant(kmsCreateEnrollment, { workload, sid, lifetime_s: 600 });
  const { token } = await api.request(kmsCreateEnrollment, request, call());
  return { sid, token };
}

const enroll = (token: string) => api.request(kmsEnroll, { token, secret }, call());
const signIn = (sid: string) =>
  api.request(kmsSignInWithHostKey, { key: formatHostKey(sid, secret) }, call());
const revoke = async (message: { jti: string; unless_enrolled?: true }) =>
  api.request(kmsRevokeIdentity, await kms.withAdminGrant(kmsRevokeIdentity, message), call());

test('`unless_enrolled` spares a host that has a key, but a plain revocation does not', async () => {
  const { sid, token } = await createEnrollment();
  await enroll(token);
  await assertRejectsWithCode(revoke({ jti: sid, unless_enrolled: true }), 'conflict');
  assert.deepEqual({ ...(await signIn(sid)).workload }, workload);
  await revoke({ jti: sid });
  await assertRejectsWithCode(signIn(sid), 'unauthorized');
});

test('`unless_enrolled` revokes an enrollment that no host has used', async () => {
  const { sid, token } = await createEnrollment();
  await revoke({ jti: sid, unless_enrolled: true });
  await assertRejectsWithCode(enroll(token), 'unauthorized');
  await assertRejectsWithCode(signIn(sid), 'unauthorized');
});
