import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  BOOTSTRAP_SUB,
  ColonnadeError,
  type DecryptContext,
  encode,
  encodeTree,
  kmsCreateEnrollment,
  kmsDecryptForMerger,
  kmsDecryptForWorkload,
  kmsDeliverTaskToken,
  kmsEnroll,
  kmsIssueTaskToken,
  kmsPermitTaskTokenDelivery,
  kmsRenewWorkloadToken,
  kmsRevokeIdentity,
  kmsRotateKey,
  kmsSeal,
  kmsSetMinVersion,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
  TASK_BUCKET_HEARTBEAT_SUBJECT,
  taskStateSubject,
  taskTarget,
  taskTemplateTarget,
  type Workload,
  zEnc,
  zTaskBucketHeartbeat,
  zTaskLivenessEntry,
} from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { Value } from '@colonnade/value';
import { decodeProtectedHeader } from 'jose';
import { assertRejectsWithCode, call, type PreparedKms, prepareKms, withGrant } from './support.ts';

let kms: PreparedKms;
let api: Bus;
let merger: Bus;
let heartbeatTimer: NodeJS.Timeout | undefined;

before(async () => {
  kms = await prepareKms();
  api = await kms.bus.connectAs('pillar-api');
  merger = await kms.bus.connectAs('pillar-merger');
  startHeartbeats();
  await kms.start({
    KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'),
    KMS_IDENTITY_AUDIENCES: 'kubernetes',
  });
});
after(async () => {
  stopHeartbeats();
  await kms[Symbol.asyncDispose]();
});

/** Sends the heartbeat that pillar-api writes every second. */
function startHeartbeats(): void {
  const sendHeartbeat = () =>
    api
      .putEntry(TASK_BUCKET_HEARTBEAT_SUBJECT, encode(zTaskBucketHeartbeat, { v: 1, count: 1 }))
      .catch(() => false);
  heartbeatTimer = setInterval(() => void sendHeartbeat(), 200);
}
function stopHeartbeats(): void {
  clearInterval(heartbeatTimer);
}
const putTaskState = (task: string, live: boolean) =>
  api.putEntry(taskStateSubject(task), encode(zTaskLivenessEntry, { v: 1, live, expires_at_ms: null }));

const buildContext = (target: ResolvedTarget, name = 's'): DecryptContext => ({
  tgt_type: target.tgtType,
  tgt_id: target.tgtId,
  pillarenv: target.pillarenv,
  name,
});
async function seal(target: ResolvedTarget, value: Value) {
  const context = buildContext(target);
  const { items } = await api.request(kmsSeal, { items: [{ context, value }] }, call());
  const [item] = items;
  assert.ok(item?.ok, JSON.stringify(item));
  return { context, enc: encodeTree(zEnc, item.result) };
}
async function issue(task: string, template = 'deploy', apiToken = kms.admin.token): Promise<string> {
  const holder = { token: apiToken, sub: BOOTSTRAP_SUB };
  const request = await withGrant(holder, kmsIssueTaskToken, { task, template });
  return (await api.request(kmsIssueTaskToken, request, call())).token;
}
const open = (token: string, items: readonly { context: DecryptContext; enc: Value }[]) =>
  api.request(kmsDecryptForWorkload, { token, items: [...items] }, call());
const waitUntilTaskKnown = (token: string, item: { context: DecryptContext; enc: Value }) =>
  waitFor('the KMS to know the task', async () => {
    const reply = await open(token, [item]).catch((error: ColonnadeError) => error);
    return !(reply instanceof Error);
  });
async function createEnrollment(workload: Workload, sid: string = randomUUID()) {
  const request = await kms.withAdminGrant(kmsCreateEnrollment, { workload, sid, lifetime_s: 600 });
  return api.request(kmsCreateEnrollment, request, call());
}

describe('a task', () => {
  test("decrypts its own secrets and its owner's template defaults, and nobody else's", async () => {
    await putTaskState('t1', true);
    const token = await issue('t1');
    const taskSecret = await seal(taskTarget('t1'), 'own');
    await waitUntilTaskKnown(token, taskSecret);
    const items = [
      taskSecret,
      await seal(taskTemplateTarget('deploy', BOOTSTRAP_SUB), 'saved'),
      await seal(taskTemplateTarget('deploy', 'ann'), 'of another user'),
      await seal(taskTemplateTarget('other', BOOTSTRAP_SUB), 'of another template'),
      await seal(taskTarget('t2'), 'of another task'),
      await seal(minionTarget('web-1', 'm1'), 'of a minion'),
      await seal(rootTarget, 'of everybody'),
      // Contexts that don't belong to the task, even though their other fields match.
      { ...taskSecret, context: { ...taskSecret.context, tgt_id: 't2' } },
      { ...taskSecret, context: { ...taskSecret.context, tgt_type: 'root' as const } },
    ];
    const results = (await open(token, items)).items.map((item) => (item.ok ? item.result : item.error.code));
    assert.deepEqual(results.slice(0, 2), ['own', 'saved']);
    assert.ok(
      results.slice(2).every((code) => code === 'kms_refused' || code === 'bad_request'),
      String(results),
    );
  });

  test('has its token delivered only by a master, as its creator permitted, and only while it is active', async () => {
    const taskRef = { task: 'delivered', template: 'deploy' };
    for (const task of ['undelivered', taskRef.task]) await putTaskState(task, true);
    const taskToken = await issue(taskRef.task);
    await waitUntilTaskKnown(taskToken, await seal(taskTarget(taskRef.task), 'own'));
    const { permit } = await api.request(
      kmsPermitTaskTokenDelivery,
      await kms.withAdminGrant(kmsPermitTaskTokenDelivery, taskRef),
      call(),
    );
    const enrollment = await createEnrollment({ kind: 'master', master: 'm1' });
    const { token } = await api.request(kmsEnroll, { token: enrollment.token }, call());
    const deliver = (change = {}) =>
      api.request(kmsDeliverTaskToken, { ...taskRef, permit, token, ...change }, call());
    await deliver();
    for (const change of [
      { task: 'undelivered' },
      { template: 'other' },
      { audience: 'kubernetes' },
      { token: taskToken },
    ])
      await assertRejectsWithCode(deliver(change), 'forbidden');
    await putTaskState(taskRef.task, false);
    await waitFor('its end', async () => (await deliver().catch((error) => error)) instanceof Error);
  });

  test('that has ended or is unknown cannot decrypt or renew its token', async () => {
    await putTaskState('t3', true);
    const token = await issue('t3');
    const taskSecret = await seal(taskTarget('t3'), 'own');
    await waitUntilTaskKnown(token, taskSecret);
    await putTaskState('t3', false);
    await waitFor('its end', async () => {
      const reply = await open(token, [taskSecret]).catch((error: ColonnadeError) => error);
      return reply instanceof ColonnadeError && reply.code === 'unauthorized';
    });
    await assertRejectsWithCode(api.request(kmsRenewWorkloadToken, { token }, call()), 'unauthorized');
    await assertRejectsWithCode(
      open(await issue('never-made'), [await seal(taskTarget('never-made'), 'x')]),
      'unauthorized',
    );
  });

  test('decrypts nothing while task states are unavailable, and resumes when they are back', async () => {
    await putTaskState('t4', true);
    const token = await issue('t4');
    const taskSecret = await seal(taskTarget('t4'), 'own');
    await waitUntilTaskKnown(token, taskSecret);
    stopHeartbeats();
    await waitFor('the silence to count', async () => {
      const reply = await open(token, [taskSecret]).catch((error: ColonnadeError) => error);
      return reply instanceof ColonnadeError && reply.code === 'unavailable';
    });
    await assertRejectsWithCode(api.request(kmsRenewWorkloadToken, { token }, call()), 'unavailable');
    startHeartbeats();
    await waitUntilTaskKnown(token, taskSecret);
  });

  test('gets an identity only with a matching grant from an authorized user', async () => {
    await assertRejectsWithCode(
      api.request(kmsIssueTaskToken, { grant: 'x', task: 't1', template: 'deploy' }, call()),
      'unauthorized',
    );
    const request = await kms.withAdminGrant(kmsIssueTaskToken, { task: 't1', template: 'deploy' });
    await assertRejectsWithCode(
      api.request(kmsIssueTaskToken, { ...request, task: 't2' }, call()),
      'unauthorized',
    );
    await api.request(kmsIssueTaskToken, request, call());
    await assertRejectsWithCode(api.request(kmsIssueTaskToken, request, call()), 'unauthorized');
  });
});

describe('a master', () => {
  test('enrols once, decrypts what a master token can, and loses access when revoked', async () => {
    const sid = randomUUID();
    const { token: oneTimeToken } = await createEnrollment({ kind: 'master', master: 'm1' }, sid);
    const { token, workload } = await api.request(kmsEnroll, { token: oneTimeToken }, call());
    assert.deepEqual({ ...workload }, { kind: 'master', master: 'm1' });
    await assertRejectsWithCode(api.request(kmsEnroll, { token: oneTimeToken }, call()), 'unauthorized');
    const ownSecret = await seal(minionTarget('web-1', 'm1'), 'mine');
    const base = await seal(rootTarget, 'base');
    const foreignSecret = await seal(minionTarget('web-1', 'm2'), 'theirs');
    const merge = (master: string) =>
      merger.request(
        kmsDecryptForMerger,
        { token, master, minion_id: 'web-1', items: [ownSecret, base, foreignSecret] },
        call(),
      );
    const results = (await merge('m1')).items.map((item) => (item.ok ? item.result : item.error.code));
    assert.deepEqual(results, ['mine', 'base', 'kms_refused']);
    await assertRejectsWithCode(merge('m2'), 'unauthorized');
    const direct = (await open(token, [ownSecret, base, foreignSecret])).items.map((item) => item.ok);
    assert.deepEqual(direct, [true, false, false]);
    const { token: minion } = await api.request(kmsRenewWorkloadToken, { token, minion: 'web-1' }, call());
    assert.deepEqual(
      (await open(minion, [ownSecret, base, foreignSecret])).items.map((item) => item.ok),
      [true, false, false],
    );
    await api.request(kmsRevokeIdentity, await kms.withAdminGrant(kmsRevokeIdentity, { jti: sid }), call());
    for (const revokedToken of [token, minion])
      await assertRejectsWithCode(open(revokedToken, [ownSecret]), 'unauthorized');
    await assertRejectsWithCode(merge('m1'), 'unauthorized');
    await assertRejectsWithCode(api.request(kmsRenewWorkloadToken, { token }, call()), 'unauthorized');
  });

  test("a merge accepts only a master's identity, and a task cannot get a one-time token", async () => {
    const token = await issue('t1');
    const item = await seal(minionTarget('web-1', 'm1'), 'mine');
    await assertRejectsWithCode(
      merger.request(kmsDecryptForMerger, { token, master: 'm1', minion_id: 'web-1', items: [item] }, call()),
      'unauthorized',
    );
    const task = { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' } as const;
    await assertRejectsWithCode(createEnrollment(task), 'bad_request');
  });
});

test('explains that identities are unavailable without a root key', async () => {
  await using isolatedKms = await prepareKms();
  await isolatedKms.start();
  const bus = await isolatedKms.bus.connectAs('pillar-api');
  const request = await isolatedKms.withAdminGrant(kmsIssueTaskToken, { task: 't1', template: 'deploy' });
  await assertRejectsWithCode(bus.request(kmsIssueTaskToken, request, call()), 'key_not_configured');
});

test('rotates the key by age, publishes it before it signs, and keeps accepting older tokens', async () => {
  await using isolatedKms = await prepareKms();
  const { url } = await isolatedKms.start({
    KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'),
    KMS_KEY_PREPUBLISH_S: '4',
    KMS_IDENTITY_KEY_MAX_AGE_S: '1',
  });
  const bus = await isolatedKms.bus.connectAs('pillar-api');
  const workload = { kind: 'master', master: 'm1' } as const;
  const sid = randomUUID();
  const request = await isolatedKms.withAdminGrant(kmsCreateEnrollment, { workload, sid, lifetime_s: 600 });
  const enrollment = await bus.request(kmsCreateEnrollment, request, call());
  const { token: first } = await bus.request(kmsEnroll, { token: enrollment.token }, call());
  const renew = async () => (await bus.request(kmsRenewWorkloadToken, { token: first }, call())).token;
  const getKid = (token: string) => decodeProtectedHeader(token).kid;
  const fetchPublishedKids = async () => {
    const response = await fetch(`${url}/.well-known/jwks.json`);
    assert.match(response.headers.get('cache-control') ?? '', /max-age=\d/u);
    return ((await response.json()) as { keys: { kid: string }[] }).keys.map(({ kid }) => kid);
  };
  const seen = new Set(await fetchPublishedKids());
  const unseen: unknown[] = [];
  await waitFor('a next key to sign', async () => {
    const fetchedAtMs = performance.now();
    for (const publishedKid of await fetchPublishedKids()) seen.add(publishedKid);
    const kid = getKid(await renew());
    // A key is published only seconds before it starts signing, so ignore any check that took too long.
    if (!seen.has(kid ?? '') && performance.now() - fetchedAtMs < 500) unseen.push(kid);
    return kid !== getKid(first);
  });
  assert.deepEqual(unseen, [], 'it signs with a key nobody has seen');
  assert.ok((await fetchPublishedKids()).includes(getKid(first) ?? ''));
  assert.ok(await renew());
});

test('barring a key locks out its forged tokens, even after a newer key has renewed them', async () => {
  await using isolatedKms = await prepareKms();
  const env = { KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'), KMS_KEY_PREPUBLISH_S: '1' };
  await isolatedKms.start(env);
  const bus = await isolatedKms.bus.connectAs('pillar-api');
  const workload = { kind: 'master', master: 'm1' } as const;
  const enroll = async () => {
    const sid = randomUUID();
    const request = await isolatedKms.withAdminGrant(kmsCreateEnrollment, { workload, sid, lifetime_s: 600 });
    const enrollment = await bus.request(kmsCreateEnrollment, request, call());
    return (await bus.request(kmsEnroll, { token: enrollment.token }, call())).token;
  };
  const renew = async (token: string, minion?: string) =>
    (await bus.request(kmsRenewWorkloadToken, { token, ...(minion === undefined ? {} : { minion }) }, call()))
      .token;
  const getKid = (token: string) => decodeProtectedHeader(token).kid;
  const first = await enroll();
  await bus.request(
    kmsRotateKey,
    await isolatedKms.withAdminGrant(kmsRotateKey, { name: 'identity' }),
    call(),
  );
  const next = await waitFor('the next key to sign', async () => {
    const token = await renew(first);
    return getKid(token) === getKid(first) ? undefined : token;
  });
  const minion = await renew(next, 'web-1');
  const after = await enroll();
  // Start a second replica that isn't notified of the change.
  await isolatedKms.start(env);
  const minVersionRequest = await isolatedKms.withAdminGrant(kmsSetMinVersion, {
    name: 'identity',
    version: 2,
  });
  await bus.request(kmsSetMinVersion, minVersionRequest, call());
  for (const token of [next, minion])
    await waitFor('both replicas to refuse', async () => {
      const codes = await Promise.all(
        Array.from({ length: 20 }, () =>
          renew(token).then(
            () => 'ok',
            ({ code }: ColonnadeError) => code,
          ),
        ),
      );
      return codes.every((code) => code === 'unauthorized');
    });
  const items = [await seal(minionTarget('web-1', 'm1'), 'mine')];
  await assertRejectsWithCode(
    bus.request(kmsDecryptForWorkload, { token: minion, items }, call()),
    'unauthorized',
  );
  assert.equal(getKid(await renew(after)), getKid(next));
});

test('audits workload requests without recording any token', async () => {
  const text = JSON.stringify(await kms.readAuditRecords(), (_, value) =>
    typeof value === 'bigint' ? String(value) : value,
  );
  for (const name of ['open', 'renew', 'enrol', 'enrolment.make', 'task.issue'])
    assert.ok(text.includes(`"${name}"`), name);
  assert.ok(text.includes('"colonnade:tasks"') && text.includes('"colonnade:masters"'));
  assert.ok(!/eyJ[\w-]{20,}/u.test(text) && !text.includes('cole_'));
});
