import assert from 'node:assert/strict';
import { createSecretKey } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import type { Bus } from '@colonnade/bus';
import {
  BOOTSTRAP_SUB,
  collectionTarget,
  type DecryptContext,
  encodeText,
  encodeTree,
  kmsDecryptForMerger,
  kmsIssueMasterToken,
  kmsRevealSecret,
  kmsSeal,
  kmsVerifySuppliedCiphertext,
  minionTarget,
  pillarAad,
  type ResolvedTarget,
  rootTarget,
  zAuditEvent,
  zEnc,
} from '@colonnade/contracts';
import { sealValue } from '@colonnade/keyring';
import { fromPlain, type Value, valuesEqual } from '@colonnade/value';
import { assertRejectsWithCode, call, KEK_B64, type PreparedKms, prepareKms } from './support.ts';

let kms: PreparedKms;
let api: Bus;
let merger: Bus;
let token: string;

before(async () => {
  kms = await prepareKms();
  await kms.start();
  api = await kms.bus.connectAs('pillar-api');
  merger = await kms.bus.connectAs('pillar-merger');
  token = await issueToken('m1');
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

async function issueToken(master: string): Promise<string> {
  const request = await kms.withAdminGrant(kmsIssueMasterToken, { master, lifetime_s: 3600 });
  return (await api.request(kmsIssueMasterToken, request, call())).token;
}

async function seal(context: DecryptContext, value: Value): Promise<Value> {
  const { items } = await api.request(kmsSeal, { items: [{ context, value }] }, call());
  const [item] = items;
  assert.ok(item?.ok, JSON.stringify(item));
  return encodeTree(zEnc, item.result);
}

async function open(
  items: { context: DecryptContext; enc: Value }[],
  overrides: { token?: string; master?: string; minion_id?: string } = {},
) {
  const request = { token, master: 'm1', minion_id: 'web1', items, ...overrides };
  return (await merger.request(kmsDecryptForMerger, request, call())).items.map((item) =>
    item.ok ? item.result : item.error.code,
  );
}

/** Returns the successful audit records for this verb, or the failed ones. */
const listRecords = async (verb: string, failed = false) =>
  (await kms.readAuditRecords()).filter(
    (record) => record.verb === verb && (record.responseStatus?.status === 'Failure') === failed,
  );

const SECRET = fromPlain({ password: 'hunter2', port: 5432, ratio: 0.5 });
const minionContext = buildContext(minionTarget('web1', 'm1'), 'db');
const base = buildContext(rootTarget, 'db');
const shared = buildContext(collectionTarget('c1', 'alice'), 'db');

test('decrypts a value for a merge of its own master and minion', async () => {
  const items = [];
  for (const context of [minionContext, base, shared])
    items.push({ context, enc: await seal(context, SECRET) });
  const opened = await open(items);
  assert.equal(opened.length, 3);
  for (const value of opened) assert.ok(valuesEqual(value, SECRET));
});

test('each bad item in a batch gets its own error, and the good ones decrypt', async () => {
  const enc = (await seal(minionContext, SECRET)) as { $enc: { [key: string]: Value } };
  const change = (fields: { [key: string]: Value }) => ({ $enc: { ...enc.$enc, ...fields } });
  const template: DecryptContext = {
    tgt_type: 'task_tpl',
    tgt_id: 't1',
    pillarenv: 'task_tpl:t1;user:alice',
    name: 'db',
  };
  const opened = await open([
    { context: minionContext, enc },
    { context: buildContext(minionTarget('web2', 'm1'), 'db'), enc },
    { context: buildContext(minionTarget('web1', 'm2'), 'db'), enc },
    { context: template, enc },
    { context: minionContext, enc: 'plain' },
    { context: minionContext, enc: change({ v: 2n }) },
    { context: minionContext, enc: change({ kid: 'old' }) },
    { context: minionContext, enc: change({ extra: 1n }) },
    { context: { ...minionContext, name: 'other' }, enc },
    { context: minionContext, enc },
  ]);
  assert.deepEqual(opened.slice(1, -1), [
    'kms_refused',
    'kms_refused',
    'kms_refused',
    'value_invalid',
    'value_invalid',
    'kid_unknown',
    'value_invalid',
    'decrypt_failed',
  ]);
  for (const index of [0, -1]) assert.ok(valuesEqual(opened.at(index) ?? null, SECRET));
});

test('audits a refused scope before replying, including what was attempted', async () => {
  const enc = await seal(minionContext, SECRET);
  await open([{ context: buildContext(minionTarget('web2', 'm1'), 'db'), enc }]);
  const record = (await listRecords('open', true)).at(-1);
  assert.equal(record?.responseStatus?.reason, 'kms_refused');
  assert.equal(record?.annotations?.['colonnade/refused-0'], 'minion:web2:minion_id:web2;master:m1:db');
  assert.equal(record?.user.username, 'master:m1');
});

test("trusts the master's token rather than what the request claims", async () => {
  const enc = await seal(minionContext, SECRET);
  const before = (await listRecords('open', true)).length;
  await assertRejectsWithCode(open([{ context: minionContext, enc }], { token: 'x.y.z' }), 'unauthorized');
  await assertRejectsWithCode(
    open([{ context: minionContext, enc }], { token: await issueToken('m2') }),
    'unauthorized',
  );
  await assertRejectsWithCode(
    open([{ context: minionContext, enc }], { token: `${token}${token}` }),
    'unauthorized',
  );
  const refusals = (await listRecords('open', true)).slice(before);
  assert.deepEqual(
    refusals.map((record) => [record.user.username, record.responseStatus?.code]),
    Array(3).fill(['system:anonymous', 401]),
  );
});

describe('encryption rejects bad items individually', () => {
  const deep = Array.from({ length: 40 }).reduce<Value>((inner) => [inner], null);
  const table: [string, DecryptContext, Value, string][] = [
    ['a root pillar outside a plain environment', { ...base, pillarenv: 'task:prod' }, 1n, 'bad_request'],
    ['another tgt_id for root', { ...base, tgt_id: 'x' }, 1n, 'bad_request'],
    ['a minion that is not in its pillarenv', { ...minionContext, tgt_id: 'web2' }, 1n, 'bad_request'],
    [
      'a separator in an id',
      { ...minionContext, tgt_id: 'a:b', pillarenv: 'minion_id:a:b;master:m1' },
      1n,
      'bad_request',
    ],
    ['a collection without its owner', { ...shared, pillarenv: 'collection:c1' }, 1n, 'bad_request'],
    ['a collection under a task', { ...shared, tgt_type: 'task' }, 1n, 'bad_request'],
    ['a reserved name', { ...base, name: '_errors' }, 1n, 'bad_request'],
    ['a control character in the name', { ...base, name: 'a\u0000' }, 1n, 'bad_request'],
    ['what is sealed already', base, { $enc: {} }, 'value_invalid'],
    ['a marker deeper down', base, { a: [{ $enc: 1n }] }, 'value_invalid'],
    ['a value too deep', base, deep, 'value_invalid'],
    ['a value too large', base, 'x'.repeat(256 * 1024), 'too_large'],
  ];
  for (const [name, context, value, code] of table) {
    test(name, async () => {
      const items = [
        { context: base, value: 1n },
        { context, value },
        { context: minionContext, value: SECRET },
      ];
      const reply = await api.request(kmsSeal, { items }, call());
      assert.deepEqual(
        reply.items.map((item) => (item.ok ? 'ok' : item.error.code)),
        ['ok', code, 'ok'],
      );
    });
  }
  test('encrypts and decrypts a value of the maximum size', async () => {
    const value = 'x'.repeat(256 * 1024 - 2);
    assert.deepEqual(await open([{ context: base, enc: await seal(base, value) }]), [value]);
  });
});

test('refuses an entire batch that exceeds the limits', async () => {
  const value = 'x'.repeat(250 * 1024);
  const items = Array.from({ length: 10 }, () => ({ context: base, value }));
  await assertRejectsWithCode(api.request(kmsSeal, { items }, call()), 'too_large');
  const enc = await seal(base, value);
  await assertRejectsWithCode(open(Array.from({ length: 10 }, () => ({ context: base, enc }))), 'too_large');
});

describe('reveal', () => {
  test('needs a grant for exactly this pillar, and is audited', async () => {
    const enc = await seal(minionContext, SECRET);
    const before = (await listRecords('reveal')).length;
    const request = await kms.withAdminGrant(kmsRevealSecret, { context: minionContext, enc });
    const { value } = await api.request(kmsRevealSecret, request, call());
    assert.ok(valuesEqual(value, SECRET));
    const records = (await listRecords('reveal')).slice(before);
    assert.equal(records.length, 1);
    assert.deepEqual(
      { ...records[0]?.objectRef },
      {
        resource: 'pillars',
        namespace: minionContext.tgt_type,
        name: 'db',
        apiGroup: 'colonnade',
        apiVersion: 'v1',
      },
    );
    assert.equal(records[0]?.user.username, BOOTSTRAP_SUB);
  });

  test('a grant works once, and for nothing else', async () => {
    const enc = await seal(minionContext, SECRET);
    const request = { context: minionContext, enc };
    const grantedRequest = await kms.withAdminGrant(kmsRevealSecret, request);
    await api.request(kmsRevealSecret, grantedRequest, call());
    await assertRejectsWithCode(api.request(kmsRevealSecret, grantedRequest, call()), 'unauthorized');
    for (const { grant } of [
      await kms.withAdminGrant(kmsRevealSecret, { ...request, context: base }),
      await kms.withAdminGrant(kmsRevealSecret, { ...request, enc: await seal(minionContext, SECRET) }),
      await kms.withAdminGrant(kmsVerifySuppliedCiphertext, request),
      await kms.withAdminGrant(kmsIssueMasterToken, { master: 'm1', lifetime_s: 60 }),
    ])
      await assertRejectsWithCode(
        api.request(kmsRevealSecret, { ...request, grant }, call()),
        'unauthorized',
      );
    assert.ok((await listRecords('reveal', true)).length >= 5);
  });

  test('verify reports whether a value decrypts, without revealing it', async () => {
    const enc = await seal(minionContext, SECRET);
    const verify = async (context: DecryptContext, value: Value) =>
      api.request(
        kmsVerifySuppliedCiphertext,
        await kms.withAdminGrant(kmsVerifySuppliedCiphertext, { context, enc: value }),
        call(),
      );
    assert.deepEqual({ ...(await verify(minionContext, enc)) }, {});
    await assertRejectsWithCode(verify(base, enc), 'decrypt_failed');
    await assertRejectsWithCode(verify(minionContext, { $enc: null }), 'value_invalid');
    await assertRejectsWithCode(verify({ ...minionContext, tgt_type: 'root' }, enc), 'bad_request');
    assert.equal((await listRecords('verify')).length, 1);
    assert.equal((await listRecords('verify', true)).length, 3);
  });

  test('decrypts a legacy record with a different form of tgt_id', async () => {
    const old: DecryptContext = { ...minionContext, tgt_id: '65f0c0ffee', name: ' name:with:anything ' };
    const kek = { kid: 'core-kek-v1', key: createSecretKey(KEK_B64, 'base64') };
    const enc = encodeTree(zEnc, sealValue({ active: () => kek }, buildAad(old), SECRET));
    const request = await kms.withAdminGrant(kmsRevealSecret, { context: old, enc });
    assert.ok(valuesEqual((await api.request(kmsRevealSecret, request, call())).value, SECRET));
    for (const value of await open([{ context: old, enc }])) assert.ok(valuesEqual(value, SECRET));
    assert.deepEqual(await open([{ context: { ...old, tgt_id: 'a:b' }, enc }]), ['kms_refused']);
  });
});

test('the plaintext never appears in logs or audit records', async () => {
  assert.ok(kms.logLines.length > 0);
  assert.ok(!kms.logLines.join('').includes('hunter2'));
  const records = (await kms.readAuditRecords()).map((record) => encodeText(zAuditEvent, record)).join('');
  assert.ok(!records.includes('hunter2') && !records.includes(token));
});
