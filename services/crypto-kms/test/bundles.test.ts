import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import {
  encodeTree,
  kmsBundleSecrets,
  kmsIssueMasterToken,
  kmsReleaseBundleKeys,
  kmsSeal,
  minionTarget,
  type ResolvedTarget,
  rootTarget,
  type SecretBundleLabel,
  zEnc,
} from '@colonnade/contracts';
import { decrypt, type KekProvider } from '@colonnade/keyring';
import { deriveBundleKey } from '../src/bundles.ts';
import { call, prepareKms } from './support.ts';

const kms = await prepareKms();
after(() => kms[Symbol.asyncDispose]());
await kms.start();
const api = await kms.bus.connectAs('pillar-api');
const merger = await kms.bus.connectAs('pillar-merger');

async function issueMasterToken(master: string) {
  const { token } = await api.request(
    kmsIssueMasterToken,
    await kms.withAdminGrant(kmsIssueMasterToken, { master, lifetime_s: 3600 }),
    call(),
  );
  return { token, master };
}

async function seal({ tgtType, tgtId, pillarenv }: ResolvedTarget, name: string) {
  const context = { tgt_type: tgtType, tgt_id: tgtId, pillarenv, name };
  const [item] = (
    await api.request(kmsSeal, { items: [{ context, value: `${name} of ${tgtType}` }] }, call())
  ).items;
  assert.ok(item?.ok);
  return { context, enc: encodeTree(zEnc, item.result) };
}

const m1 = await issueMasterToken('m1');
const m2 = await issueMasterToken('m2');
const items = [await seal(minionTarget('db', 'm2'), 'a'), await seal(minionTarget('db', 'm2'), 'b')];
const rootItem = await seal(rootTarget, 'a');
const { label, sealed_b64 } = await merger.request(
  kmsBundleSecrets,
  { ...m2, minion_id: 'db', items },
  call(),
);
const merge = { asker: 0, bundles: [0], minion_id: 'db', pillarenv: 'auto', clock: 7 };

function open(key: string | null | undefined): string {
  const sealed = Buffer.from(sealed_b64, 'base64');
  return decrypt(
    Buffer.from(key ?? '', 'base64'),
    sealed.subarray(0, 12),
    '',
    sealed.subarray(12),
  ).toString();
}

const release = (caller: typeof m1, bundle: SecretBundleLabel, minion_id = 'db') =>
  merger.request(
    kmsReleaseBundleKeys,
    { askers: [caller], bundles: [bundle], merges: [{ ...merge, minion_id }] },
    call(),
  );
const getCodes = ({ merges }: Awaited<ReturnType<typeof release>>) =>
  merges.map((result) => (result.ok ? 'ok' : result.error.code));

test('a key decrypts its bundle, and the merge is audited before the key is returned', async () => {
  assert.equal(open((await release(m2, label)).keys[0]), '["a of minion","b of minion"]');
  const records = (await kms.readAuditRecords()).filter(({ objectRef }) => objectRef?.name === 'db');
  assert.deepEqual(
    records.map(({ verb, requestURI, user, annotations }) => [
      verb,
      requestURI,
      user.username,
      annotations?.['colonnade/secrets'],
    ]),
    [['get', '/bridge/m2/db', 'master:m2', '2']],
  );
});

test("a compromised merger gets no key for a cached bundle without the master's token", async () => {
  const countRefusals = async () =>
    (await kms.readAuditRecords()).filter(({ responseStatus }) => responseStatus?.status === 'Failure')
      .length;
  const before = await countRefusals();
  for (const [caller, minion, code] of [
    [m1, 'db', 'kms_refused'],
    [m2, 'web', 'kms_refused'],
    [{ ...m1, master: 'm2' }, 'db', 'unauthorized'],
    [{ ...m2, token: 'x' }, 'db', 'unauthorized'],
  ] as const) {
    const reply = await release(caller, label, minion);
    assert.deepEqual([getCodes(reply), reply.keys], [[code], [null]]);
    await assert.rejects(merger.request(kmsBundleSecrets, { ...caller, minion_id: minion, items }, call()), {
      code,
    });
  }
  assert.equal(await countRefusals(), before + 8);
});

test('a forged label gets a key that decrypts nothing', async () => {
  const { name: _, ...root } = rootItem.context;
  for (const [caller, forgedFields] of [
    [m1, root],
    [m1, { pillarenv: minionTarget('db', 'm1').pillarenv }],
    [m2, { secrets: 1 }],
    [m2, { id: 'other' }],
  ] as const) {
    const { keys } = await release(caller, { ...label, ...forgedFields });
    assert.throws(() => open(keys[0]), { code: 'decrypt_failed' });
  }
});

test("a minion's secret cannot be put in a bundle for all minions", async () => {
  await assert.rejects(
    merger.request(kmsBundleSecrets, { ...m2, minion_id: 'db', items: [rootItem, ...items] }, call()),
    { code: 'bad_request' },
  );
});

test('a refused merge neither affects the others in its group nor benefits from them', async () => {
  const shared = await merger.request(
    kmsBundleSecrets,
    { ...m1, minion_id: 'db', items: [rootItem] },
    call(),
  );
  const merges = [merge, { ...merge, bundles: [0, 1] }, { ...merge, bundles: [9] }];
  const reply = await merger.request(
    kmsReleaseBundleKeys,
    { askers: [m1], bundles: [shared.label, label], merges },
    call(),
  );
  assert.deepEqual(getCodes(reply), ['ok', 'kms_refused', 'bad_request']);
  assert.deepEqual(
    reply.keys.map((key) => key !== null),
    [true, false],
  );
});

test("a bundle's key depends only on the key version, and is lost with it", () => {
  const fakeKeys = (bytes?: Buffer) =>
    ({ find: (kid) => bytes && { kid, key: createSecretKey(bytes) } }) as KekProvider;
  const bytes = randomBytes(32);
  assert.deepEqual(deriveBundleKey(fakeKeys(bytes), label), deriveBundleKey(fakeKeys(bytes), label));
  assert.notDeepEqual(
    deriveBundleKey(fakeKeys(bytes), label),
    deriveBundleKey(fakeKeys(randomBytes(32)), label),
  );
  assert.throws(() => deriveBundleKey(fakeKeys(), label), { code: 'kid_unknown' });
});
