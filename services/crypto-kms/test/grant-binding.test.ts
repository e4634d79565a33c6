import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  ENDPOINTS,
  type GrantedEndpoint,
  kmsCreateAuthority,
  kmsCreateEnrollment,
  kmsDeleteGrantKey,
  kmsDestroyKey,
  kmsIssueMasterToken,
  kmsIssueTaskToken,
  kmsPermitTaskTokenDelivery,
  kmsRegisterGrantKey,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRevokeIdentity,
  kmsRotateAuthority,
  kmsRotateKey,
  kmsSetMinVersion,
  kmsTradeTokenForSignIn,
  kmsUndestroyKey,
  kmsVerifySuppliedCiphertext,
  rootTarget,
} from '@colonnade/contracts';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms } from './support.ts';

const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = rootTarget;
const context = { tgt_type, tgt_id, pillarenv, name: 'x' };
const other = { ...context, name: 'y' };
const workload = { kind: 'master', master: 'm1' } as const;
const reader = {
  token_id: 'a'.repeat(16),
  sub: 'ann',
  rights: ['reveal'] as const,
  reveal_scopes: [{ tgt_types: ['root'] as const }],
  grant_key_hex: '0'.repeat(64),
  expires_at_ms: 1_900_000_000_000,
};
const version = { name: 'pillars', version: 1 };
const versionChanges = [{ name: 'identity' }, { version: 2 }];

/** A request for each endpoint, plus other values that an attacker might try with its grant. Every field is covered. */
const REQUESTS: readonly (readonly [GrantedEndpoint, Record<string, unknown>, readonly object[]])[] = [
  [kmsRevealSecret, { context, enc: 'a' }, [{ context: other }, { enc: 'b' }]],
  [kmsVerifySuppliedCiphertext, { context, enc: 'a' }, [{ context: other }, { enc: 'b' }]],
  [
    kmsResealMovedSecrets,
    { items: [{ from: context, to: other, enc: 'a' }] },
    [
      { items: [{ from: context, to: { ...other, name: 'z' }, enc: 'a' }] },
      { items: [{ from: other, to: context, enc: 'a' }] },
      { items: [{ from: context, to: other, enc: 'b' }] },
    ],
  ],
  [kmsIssueMasterToken, { master: 'm1', lifetime_s: 600 }, [{ master: 'm2' }, { lifetime_s: 601 }]],
  [
    kmsRevokeIdentity,
    { jti: 'x'.repeat(16), unless_enrolled: true },
    [{ jti: 'y'.repeat(16) }, { unless_enrolled: undefined }],
  ],
  [
    kmsRegisterGrantKey,
    reader,
    [
      { token_id: 'b'.repeat(16) },
      { sub: 'eve' },
      { rights: ['reveal', 'admin'] },
      { reveal_scopes: [{ tgt_types: ['root', 'task'] }] },
      { reveal_scopes: undefined },
      { grant_key_hex: '1'.repeat(64) },
      { expires_at_ms: null },
    ],
  ],
  [kmsDeleteGrantKey, { token_id: 'a'.repeat(16) }, [{ token_id: 'b'.repeat(16) }]],
  [
    kmsTradeTokenForSignIn,
    { token_id: 'a'.repeat(32), grant_key_hex: '0'.repeat(64) },
    [{ token_id: 'b'.repeat(32) }, { grant_key_hex: '1'.repeat(64) }],
  ],
  [kmsRotateKey, { name: 'pillars' }, [{ name: 'identity' }]],
  [kmsSetMinVersion, version, versionChanges],
  [kmsDestroyKey, version, versionChanges],
  [kmsUndestroyKey, version, versionChanges],
  [
    kmsCreateAuthority,
    { name: 'internal', hosts: [], names: ['a.example'] },
    [{ name: 'other' }, { hosts: ['m1/*'] }, { names: ['*'] }],
  ],
  [kmsRotateAuthority, { name: 'internal', step: 1 }, [{ name: 'other' }, { step: 2 }]],
  [
    kmsPermitTaskTokenDelivery,
    { task: 't1', template: 'deploy', algorithm: 'ES256' },
    [{ task: 't2' }, { template: 'other' }, { algorithm: 'EdDSA' }],
  ],
  [kmsIssueTaskToken, { task: 't1', template: 'deploy' }, [{ task: 't2' }, { template: 'other' }]],
  [
    kmsCreateEnrollment,
    { workload, sid: randomUUID(), lifetime_s: 60 },
    [{ workload: { ...workload, master: 'm2' } }, { sid: randomUUID() }, { lifetime_s: 61 }],
  ],
];

/** An intercepted grant can't be used for any other request, even with pillar-api's nkey. */
describe('a grant', () => {
  let kms: PreparedKms;
  let thief: Bus;
  before(async () => {
    kms = await prepareKms();
    await kms.start({ KMS_ROOT_KEY_B64: randomBytes(32).toString('base64') });
    thief = await kms.bus.connectAs('pillar-api');
  });
  after(() => kms[Symbol.asyncDispose]());

  test('is required by exactly the endpoints in the table', () => {
    const grantedSubjects = ENDPOINTS.filter((endpoint) => endpoint.grant !== undefined).map(
      ({ subject }) => subject,
    );
    assert.deepEqual(REQUESTS.map(([{ subject }]) => subject).sort(), grantedSubjects.sort());
    for (const [{ subject }, message, changes] of REQUESTS) {
      const changed = new Set(changes.flatMap((change) => Object.keys(change)));
      assert.deepEqual([...changed].sort(), Object.keys(message).sort(), subject);
    }
  });

  for (const [endpoint, message, changes] of REQUESTS)
    test(`for ${endpoint.subject} is valid only for that exact request`, async () => {
      const { grant } = (await kms.withAdminGrant(endpoint, message)) as { grant: string };
      for (const change of changes)
        await assertRejectsWithCode(
          thief.request(endpoint, { ...message, ...change, grant }, call()),
          'unauthorized',
        );
      for (const [otherEndpoint, otherMessage] of REQUESTS)
        if (otherEndpoint !== endpoint)
          await assertRejectsWithCode(
            thief.request(otherEndpoint, { ...otherMessage, grant }, call()),
            'unauthorized',
          );
    });

  test('changes nothing when it is refused', async () => {
    for (const [folder, count] of [
      ['readers', 1],
      ['revoked', 0],
      ['enrolments', 0],
      ['keyring/pillars', 1],
    ] as const)
      assert.equal((await readdir(path.join(kms.stateDir, folder))).length, count, folder);
  });
});
