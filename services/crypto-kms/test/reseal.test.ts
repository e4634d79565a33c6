import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  BOOTSTRAP_SUB,
  collectionTarget,
  computeGrantRequestDigest,
  type DecryptContext,
  deriveGrantKey,
  type Enc,
  encodeText,
  encodeTree,
  kmsCheckDecryptable,
  kmsRegisterGrantKey,
  kmsResealMovedSecrets,
  kmsRevealSecret,
  kmsRewrap,
  kmsSeal,
  minionTarget,
  pillarAad,
  type ResolvedTarget,
  rootTarget,
  zAuditEvent,
  zEnc,
} from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, type Value, valuesEqual } from '@colonnade/value';
import {
  assertRejectsWithCode,
  call,
  makeApiToken,
  type PreparedKms,
  prepareKms,
  signGrant,
  withGrant,
} from './support.ts';

let kms: PreparedKms;
let api: Bus;

before(async () => {
  kms = await prepareKms();
  await kms.start();
  api = await kms.bus.connectAs('pillar-api');
});
after(() => kms[Symbol.asyncDispose]());

const buildContext = (target: ResolvedTarget, name: string): DecryptContext => ({
  tgt_type: target.tgtType,
  tgt_id: target.tgtId,
  pillarenv: target.pillarenv,
  name,
});
const buildAad = (context: DecryptContext) =>
  pillarAad({
    tgtType: context.tgt_type,
    tgtId: context.tgt_id,
    pillarenv: context.pillarenv,
    name: context.name,
  });

const SECRET = fromPlain({ password: 'hunter2', port: 5432, ratio: 0.5 });
const minionContext = buildContext(minionTarget('web1', 'm1'), 'db');
const base = buildContext(rootTarget, 'db');
const shared = buildContext(collectionTarget('c1', 'alice'), 'db');

async function seal(context: DecryptContext, value: Value): Promise<Value> {
  const { items } = await api.request(kmsSeal, { items: [{ context, value }] }, call());
  assert.ok(items[0]?.ok, JSON.stringify(items));
  return encodeTree(zEnc, items[0].result);
}

async function reveal(context: DecryptContext, enc: Value): Promise<Value> {
  return (
    await api.request(kmsRevealSecret, await kms.withAdminGrant(kmsRevealSecret, { context, enc }), call())
  ).value;
}

type Move = { from: DecryptContext; to: DecryptContext; enc: Value };

async function reseal(items: Move[], overrides: { grantFor?: Move[]; token?: string; sub?: string } = {}) {
  const { grantFor = items, token = kms.admin.token, sub = BOOTSTRAP_SUB } = overrides;
  const { grant } = await withGrant({ token, sub }, kmsResealMovedSecrets, { items: grantFor });
  return (await api.request(kmsResealMovedSecrets, { grant, items }, call())).items;
}

const listRecords = async (verb: string, failed = false) =>
  (await kms.readAuditRecords()).filter(
    (record) => record.verb === verb && (record.responseStatus?.status === 'Failure') === failed,
  );

test('re-encrypts a value with a new DEK so that it decrypts only in its new context', async () => {
  const enc = await seal(minionContext, SECRET);
  const [item] = await reseal([{ from: minionContext, to: base, enc }]);
  assert.ok(item?.ok, JSON.stringify(item));
  const moved = encodeTree(zEnc, item.result);
  assert.ok(valuesEqual(await reveal(base, moved), SECRET));
  await assertRejectsWithCode(reveal(minionContext, moved), 'decrypt_failed');
  const { $enc: before } = enc as { $enc: Record<string, unknown> };
  const { $enc: after } = moved as { $enc: Record<string, unknown> };
  for (const field of ['nonce_b64', 'ct_b64', 'dek_wrap_nonce_b64', 'dek_wrapped_b64'])
    assert.notEqual(after[field], before[field], field);
  const record = (await listRecords('reseal')).at(-1);
  assert.deepEqual(
    [record?.user.username, record?.objectRef?.name, record?.annotations?.['colonnade/to-0']],
    [BOOTSTRAP_SUB, 'db', buildAad(base)],
  );
});

test('a stolen pillar-api credential moves nothing without a grant for that exact request', async () => {
  const enc = await seal(minionContext, SECRET);
  const move = { from: minionContext, to: base, enc };
  await assertRejectsWithCode(
    api.request(kmsResealMovedSecrets, { grant: 'x.y.z', items: [move] }, call()),
    'unauthorized',
  );
  const others = {
    'another place to go': [{ ...move, to: shared }],
    'the way back': [{ ...move, from: base, to: minionContext }],
    'a longer list': [move, move],
    'another sealed value': [{ ...move, enc: await seal(minionContext, SECRET) }],
  };
  for (const [label, grantFor] of Object.entries(others))
    await assert.rejects(reseal([move], { grantFor }), { code: 'unauthorized' }, label);
  const res = computeGrantRequestDigest(kmsResealMovedSecrets, { items: [move] });
  const revealGrant = await signGrant(kms.admin.token, { sub: BOOTSTRAP_SUB, act: 'reveal', res });
  await assertRejectsWithCode(
    api.request(kmsResealMovedSecrets, { grant: revealGrant, items: [move] }, call()),
    'unauthorized',
  );
  const request = await kms.withAdminGrant(kmsResealMovedSecrets, { items: [move] });
  await api.request(kmsResealMovedSecrets, request, call());
  await assertRejectsWithCode(api.request(kmsResealMovedSecrets, request, call()), 'unauthorized');
  assert.ok((await listRecords('reseal', true)).length >= 7);
});

test('a user who may not read secrets cannot move them, even as an admin', async () => {
  const { token, id } = makeApiToken();
  const grant_key_hex = deriveGrantKey(token).toString('hex');
  const reader = { token_id: id, sub: 'ann', rights: ['admin' as const], grant_key_hex, expires_at_ms: null };
  await api.request(kmsRegisterGrantKey, await kms.withAdminGrant(kmsRegisterGrantKey, reader), call());
  const move = { from: minionContext, to: base, enc: await seal(minionContext, SECRET) };
  await assertRejectsWithCode(reseal([move], { token, sub: 'ann' }), 'forbidden');
});

test('each bad item in a batch gets its own error, and an oversized batch is refused entirely', async () => {
  const enc = await seal(minionContext, SECRET);
  const results = await reseal([
    { from: minionContext, to: base, enc },
    { from: base, to: minionContext, enc },
    { from: minionContext, to: { ...base, pillarenv: 'task:prod' }, enc },
    { from: minionContext, to: { ...base, name: '_errors' }, enc },
    { from: { ...minionContext, tgt_type: 'root' }, to: base, enc },
    { from: minionContext, to: base, enc: 'plain' },
    { from: minionContext, to: shared, enc },
  ]);
  assert.deepEqual(
    results.map((item) => (item.ok ? 'ok' : item.error.code)),
    ['ok', 'decrypt_failed', 'bad_request', 'bad_request', 'bad_request', 'value_invalid', 'ok'],
  );
  const large = await seal(minionContext, 'x'.repeat(250 * 1024));
  const items = Array.from({ length: 10 }, () => ({ from: minionContext, to: base, enc: large }));
  await assertRejectsWithCode(reseal(items), 'too_large');
});

test('a check reports whether each stored value decrypts in its context, without revealing it', async () => {
  const enc = (await seal(minionContext, SECRET)) as { $enc: { [key: string]: Value } };
  const old = { $enc: { ...enc.$enc, kid: 'old' } };
  const items = [
    { context: minionContext, enc },
    { context: base, enc },
    { context: minionContext, enc: old },
    { context: minionContext, enc: 'plain' },
  ];
  const reply = await api.request(kmsCheckDecryptable, { items }, call());
  assert.deepEqual(
    reply.items.map((item) => (item.ok ? { ...item.result } : item.error.code)),
    [{}, 'decrypt_failed', 'kid_unknown', 'value_invalid'],
  );
});

test('the records of a check and a rewrap name the secrets of their batch', async () => {
  const enc = await seal(shared, SECRET);
  const { kid, dek_wrap_nonce_b64, dek_wrapped_b64 } = (enc as Enc).$enc;
  const contexts = [shared, base];
  const wrappings = contexts.map((context) => ({ context, kid, dek_wrap_nonce_b64, dek_wrapped_b64 }));
  await api.request(kmsCheckDecryptable, { items: contexts.map((context) => ({ context, enc })) }, call());
  await api.request(kmsRewrap, { items: wrappings }, call());
  const expected = JSON.stringify(contexts.map(buildAad));
  for (const verb of ['check', 'rewrap'])
    await waitFor(`the names in the ${verb}`, async () =>
      (await listRecords(verb)).find(({ annotations }) => annotations?.['colonnade/contexts'] === expected),
    );
});

test('the plaintext appears in neither logs nor audit records', async () => {
  assert.ok(!kms.logLines.join('').includes('hunter2'));
  const records = (await kms.readAuditRecords()).map((record) => encodeText(zAuditEvent, record)).join('');
  assert.ok(!records.includes('hunter2'));
});
