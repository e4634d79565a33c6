import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  BOOTSTRAP_SUB,
  collectionTarget,
  deriveGrantKey,
  encode,
  encodeTree,
  kmsCreateEnrollment,
  kmsDecryptForWorkload,
  kmsDeleteGrantKey,
  kmsDestroyKey,
  kmsIssueMasterToken,
  kmsIssueTaskToken,
  kmsRegisterGrantKey,
  kmsRenewWorkloadToken,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRevokeIdentity,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  kmsUndestroyKey,
  kmsVerifySuppliedCiphertext,
  type ResolvedTarget,
  type RoleScope,
  rootTarget,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  taskStateSubject,
  taskTarget,
  zEnc,
  zTaskBucketHeartbeat,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';
import {
  assertRejectsWithCode,
  call,
  makeApiToken,
  type PreparedKms,
  prepareKms,
  signGrant,
  withGrant,
} from './support.ts';

/**
 * The limits on an attacker who has pillar-api's NATS nkey, assuming that the other services are honest. See
 * docs/reference/compromise.md.
 */
describe('a stolen pillar-api nkey', () => {
  let kms: PreparedKms;
  let thief: Bus;
  let heartbeatTimer: NodeJS.Timeout;
  before(async () => {
    kms = await prepareKms();
    thief = await kms.bus.connectAs('pillar-api');
    // Send heartbeats as pillar-api would, which the attacker can do too.
    const heartbeat = encode(zTaskBucketHeartbeat, { v: 1, count: 1 });
    heartbeatTimer = setInterval(
      () => void thief.putEntry(TASK_BUCKET_HEARTBEAT_SUBJECT, heartbeat).catch(() => false),
      200,
    );
    await kms.start({ KMS_ROOT_KEY_B64: randomBytes(32).toString('base64') });
  });
  after(async () => {
    clearInterval(heartbeatTimer);
    await kms[Symbol.asyncDispose]();
  });

  const putTaskState = (task: string, live: boolean) =>
    thief.putEntry(taskStateSubject(task), encode(zTaskLivenessEntry, { v: 1, live, expires_at_ms: null }));
  async function seal(target: ResolvedTarget, name = 's') {
    const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = target;
    const context = { tgt_type, tgt_id, pillarenv, name };
    const { items } = await thief.request(kmsSeal, { items: [{ context, value: `of ${name}` }] }, call());
    assert.ok(items[0]?.ok, 'it seals what it likes');
    return { context, enc: encodeTree(zEnc, items[0].result) };
  }
  type Sealed = { context: Awaited<ReturnType<typeof seal>>['context']; enc: Value };
  const revealWith = async (token: string, sub: string, sealed: Sealed) =>
    (await thief.request(kmsRevealSecret, await withGrant({ token, sub }, kmsRevealSecret, sealed), call()))
      .value;
  const issueWith = async (token: string, sub: string, task: string) => {
    const request = await withGrant({ token, sub }, kmsIssueTaskToken, { task, template: 'deploy' });
    return (await thief.request(kmsIssueTaskToken, request, call())).token;
  };
  const openWith = async (token: string, sealed: Sealed) => {
    const { items } = await thief.request(kmsDecryptForWorkload, { token, items: [sealed] }, call());
    return items[0]?.ok ? items[0].result : items[0]?.error.code;
  };
  /** Creates a user's API token and has the admin register it. */
  async function registerToken(sub: string, rights: ('reveal' | 'task')[], reveal_scopes?: RoleScope[]) {
    const { token, id: token_id } = makeApiToken();
    const message = {
      token_id,
      sub,
      rights,
      grant_key_hex: deriveGrantKey(token).toString('hex'),
      expires_at_ms: null,
      ...(reveal_scopes === undefined ? {} : { reveal_scopes }),
    };
    await thief.request(kmsRegisterGrantKey, await kms.withAdminGrant(kmsRegisterGrantKey, message), call());
    return token;
  }

  test('cannot reveal, move, create, register or change anything without a grant', async () => {
    const { context, enc } = await seal(rootTarget);
    const forged = await signGrant(makeApiToken().token, { sub: BOOTSTRAP_SUB, act: 'reveal', res: 'x' });
    const version = { name: 'pillars', version: 1 };
    const reader = { token_id: 'a'.repeat(16), sub: 'eve', rights: ['reveal' as const], expires_at_ms: null };
    for (const grant of ['x', forged]) {
      const attempts = [
        () => thief.request(kmsRevealSecret, { grant, context, enc }, call()),
        () => thief.request(kmsVerifySuppliedCiphertext, { grant, context, enc }, call()),
        () =>
          thief.request(
            kmsResealMovedSecrets,
            { grant, items: [{ from: context, to: context, enc }] },
            call(),
          ),
        () => thief.request(kmsIssueMasterToken, { grant, master: 'm1', lifetime_s: 600 }, call()),
        () => thief.request(kmsRevokeIdentity, { grant, jti: 'x'.repeat(16) }, call()),
        () => thief.request(kmsRegisterGrantKey, { grant, ...reader, grant_key_hex: '0'.repeat(64) }, call()),
        () => thief.request(kmsDeleteGrantKey, { grant, token_id: 'x' }, call()),
        () => thief.request(kmsRotateKey, { grant, name: 'pillars' }, call()),
        () => thief.request(kmsSetMinVersion, { grant, ...version }, call()),
        () => thief.request(kmsDestroyKey, { grant, ...version }, call()),
        () => thief.request(kmsUndestroyKey, { grant, ...version }, call()),
        () => thief.request(kmsIssueTaskToken, { grant, task: 't1', template: 'deploy' }, call()),
        () =>
          thief.request(
            kmsCreateEnrollment,
            { grant, workload: { kind: 'master', master: 'm1' }, sid: randomUUID(), lifetime_s: 60 },
            call(),
          ),
      ];
      for (const attempt of attempts) await assertRejectsWithCode(attempt(), 'unauthorized');
    }
  });

  test("cannot decrypt a task's secrets without its token, whichever tasks it marks as live", async () => {
    await putTaskState('t1', true);
    const sealed = await seal(taskTarget('t1'));
    for (const token of ['x', 'a.b.c']) {
      await assertRejectsWithCode(openWith(token, sealed), 'unauthorized');
      await assertRejectsWithCode(thief.request(kmsRenewWorkloadToken, { token }, call()), 'unauthorized');
    }
  });

  test("with an ended task's token, can decrypt only that task's secrets, by marking it as live", async () => {
    await putTaskState('ended', true);
    const token = await issueWith(kms.admin.token, BOOTSTRAP_SUB, 'ended');
    const ownSecret = await seal(taskTarget('ended'));
    const otherSecret = await seal(taskTarget('t1'));
    const tryOpen = (sealed: Sealed) => openWith(token, sealed).catch(({ code }: { code: string }) => code);
    await waitFor('it to open', async () => (await tryOpen(ownSecret)) === 'of s');
    await putTaskState('ended', false);
    await waitFor('its end', async () => (await tryOpen(ownSecret)) === 'unauthorized');
    await putTaskState('ended', true);
    await waitFor('the lie to be believed', async () => (await tryOpen(ownSecret)) === 'of s');
    assert.equal(await tryOpen(otherSecret), 'kms_refused');
    const { token: next } = await thief.request(kmsRenewWorkloadToken, { token }, call());
    assert.equal(await openWith(next, ownSecret), 'of s');
    await putTaskState('ended', false);
    await waitFor('its end', async () => (await tryOpen(ownSecret)) === 'unauthorized');
    await assertRejectsWithCode(
      thief.request(kmsRenewWorkloadToken, { token: next }, call()),
      'unauthorized',
    );
  });

  test("with a scoped secret-reader's token, can decrypt whatever its scopes allow without checking the estate", async () => {
    const scopes = [{ tgt_types: ['root' as const], name_prefixes: ['db-'] }, { collections: ['c1'] }];
    const token = await registerToken('sam', ['reveal'], scopes);
    assert.equal(await revealWith(token, 'sam', await seal(rootTarget, 'db-a')), 'of db-a');
    await assertRejectsWithCode(revealWith(token, 'sam', await seal(rootTarget, 'other')), 'forbidden');
    await assertRejectsWithCode(revealWith(token, 'sam', await seal(taskTarget('t1'), 'db-a')), 'forbidden');
    // crypto-kms doesn't know which collections are under c1, so here a collection scope covers all of them.
    for (const id of ['c1', 'c2'])
      assert.equal(await revealWith(token, 'sam', await seal(collectionTarget(id, 'ann'))), 'of s');
  });

  test("with a user's token, which pillar-api sees in use, can reveal everything in its scopes until it is deleted", async () => {
    const token = await registerToken('rita', ['reveal']);
    const secrets = [
      await seal(rootTarget),
      await seal(taskTarget('t1')),
      await seal(collectionTarget('c1', 'ann')),
    ];
    for (const sealed of secrets) assert.equal(await revealWith(token, 'rita', sealed), 'of s');
    const id = token.split('_')[1] ?? '';
    await thief.request(
      kmsDeleteGrantKey,
      await kms.withAdminGrant(kmsDeleteGrantKey, { token_id: id }),
      call(),
    );
    for (const sealed of secrets)
      await assertRejectsWithCode(revealWith(token, 'rita', sealed), 'unauthorized');
    // With an admin's token, the attacker can register a reader that outlives that admin.
    const attackerToken = await registerToken('mallory', ['reveal']);
    for (const sealed of secrets) assert.equal(await revealWith(attackerToken, 'mallory', sealed), 'of s');
  });

  test("cannot issue a task identity with an editor's token, or with one that may not reveal tasks", async () => {
    await assertRejectsWithCode(issueWith(await registerToken('eve', ['task']), 'eve', 't1'), 'forbidden');
    const scoped = await registerToken('sue', ['reveal', 'task'], [{ tgt_types: ['root'] }]);
    await assertRejectsWithCode(issueWith(scoped, 'sue', 't1'), 'forbidden');
    const tasks = await registerToken('tim', ['reveal', 'task'], [{ tgt_types: ['task'] }]);
    assert.match(await issueWith(tasks, 'tim', 't1'), /^eyJ/u);
  });
});
