import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import {
  ColonnadeError,
  kmsCheckDecryptable,
  kmsResealMovedSecrets,
  kmsRewrap,
  kmsSeal,
  type PillarContext,
  rootTarget,
  startCall,
} from '@colonnade/contracts';
import { openSqliteStore, type SealedRow } from '@colonnade/estate-store';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Value, valuesEqual } from '@colonnade/value';
import { createGrantSigner } from '../src/auth/authenticate.ts';
import { createKmsClient, type KmsClient } from '../src/kms/kms.ts';
import { rewrapRows } from '../src/secrets/rewrap/step.ts';

type Fault = (items: Item[]) => Item[];
type Item = { ok: boolean; result?: Record<string, unknown> };

/** Well-formed responses that a correct KMS would never send. */
const FAULTS: Readonly<Record<string, Fault>> = {
  'a bit of the wrapped DEK': (items) => items.map((item) => corruptField(item, 'dek_wrapped_b64')),
  'two items in each other’s place': (items) => items.toReversed(),
  'one item for all': (items) => items.map(() => items[0] as Item),
  'another key’s id': (items) => items.map((item) => changeField(item, 'kid', () => 'core-kek-v1x')),
};
const SEALED_FAULTS: Readonly<Record<string, Fault>> = {
  ...FAULTS,
  'a bit of the ciphertext': (items) => items.map((item) => corruptField(item, 'ct_b64')),
};

function changeField(item: Item, field: string, transform: (text: string) => string): Item {
  const { $enc } = item.result as { $enc?: Record<string, unknown> };
  const fields = $enc ?? item.result ?? {};
  const changedFields = { ...fields, [field]: transform(String(fields[field])) };
  return { ...item, result: $enc === undefined ? changedFields : { $enc: changedFields } };
}

function corruptField(item: Item, field: string): Item {
  return changeField(item, field, (text) => (text.startsWith('A') ? 'B' : 'A') + text.slice(1));
}

/**
 * Responses from the key service are verified before they replace anything, so stored values can always be decrypted.
 */
describe('a key service that returns wrong responses', () => {
  let world: ApiWorld;
  let healthyKms: KmsClient;
  let createFaultyKms: (subject: string, fault: Fault) => KmsClient;
  before(async () => {
    world = await startApiWorld({ env: { REWRAP_RUN_MS: '0' }, kmsEnv: { KMS_KEY_PREPUBLISH_S: '1' } });
    const bus = await world.bus.connectAs('pillar-api');
    healthyKms = createKmsClient(bus);
    createFaultyKms = (subject, fault) =>
      createKmsClient({
        request: async (endpoint, message, call) => {
          const reply = await bus.request(endpoint, message, call);
          if (endpoint.subject !== subject) return reply;
          return { items: fault((reply as { items: Item[] }).items) } as typeof reply;
        },
      });
  });
  after(() => world[Symbol.asyncDispose]());

  const newCall = () => startCall(10_000);
  const buildPrincipal = () => ({
    withGrant: createGrantSigner({
      token: world.adminToken,
      sub: 'bootstrap-admin',
      tokenId: world.adminToken.split('_')[1] ?? '',
    }),
  });
  const buildContext = (name: string): PillarContext => ({ ...rootTarget, name });
  const assertRefuses = (work: Promise<unknown>) =>
    assert.rejects(work, (error: unknown) => {
      assert.ok(error instanceof ColonnadeError, String(error));
      assert.equal(error.code, 'kms_unavailable');
      return true;
    });

  for (const [description, fault] of Object.entries(SEALED_FAULTS))
    test(`nothing is stored when encryption returns ${description}`, async () => {
      const values = ['a', 'b'].map((name) => ({ context: buildContext(name), value: `of ${name}` }));
      await assertRefuses(createFaultyKms(kmsSeal.subject, fault).sealAll(values, newCall()));
    });

  for (const [description, fault] of Object.entries(SEALED_FAULTS))
    test(`nothing is stored when re-encryption for a move returns ${description}`, async () => {
      const values = ['a', 'b'].map((name) => ({ context: buildContext(name), value: `of ${name}` }));
      const sealed = await healthyKms.sealAll(values, newCall());
      const moves = values.map(({ context }, i) => ({
        from: context,
        to: buildContext(`${context.name}2`),
        value: sealed[i] as Value,
      }));
      await assertRefuses(
        createFaultyKms(kmsResealMovedSecrets.subject, fault).reseal(buildPrincipal(), moves, newCall()),
      );
    });

  test('a second request checks a value unless it is new, and has the key that the store expects', async () => {
    const bus = await world.bus.connectAs('pillar-api');
    const countChecks = async (expectedKid: string, use: (kms: KmsClient) => Promise<unknown>) => {
      let checks = 0;
      const request: typeof bus.request = (endpoint, message, call) => {
        if (endpoint.subject === kmsCheckDecryptable.subject) checks += 1;
        return bus.request(endpoint, message, call);
      };
      await use(createKmsClient({ request }, () => expectedKid));
      return checks;
    };
    const context = buildContext('a');
    const fields = { context, set: [{ id: '0123456789ab', value: 'v' }], generate: [] };
    const seal = (kms: KmsClient) => kms.seal(context, 'v', newCall());
    const sealFields = (kms: KmsClient) => kms.changeFields([fields], newCall());
    for (const use of [seal, sealFields])
      assert.deepEqual([await countChecks('core-kek-v1', use), await countChecks('other', use)], [0, 1]);

    const enc = (await sealFields(healthyKms))[0]?.enc ?? null;
    const edit = { ...fields, set: [], keep: { enc, ids: ['0123456789ab'] } };
    assert.equal(await countChecks('core-kek-v1', (kms) => kms.changeFields([edit], newCall())), 1);
    const move = { from: context, to: buildContext('b'), value: enc };
    assert.equal(
      await countChecks('core-kek-v1', (kms) => kms.reseal(buildPrincipal(), [move], newCall())),
      1,
    );
  });

  test('a faulty rewrap leaves stored values intact, and resumes once the responses are correct', async () => {
    for (const name of ['one', 'two']) {
      const body = { tgt_type: 'root', name, value: `secret ${name}`, is_secret: true };
      assert.equal((await sendPlain(world.admin, 'POST', '/pillars', body)).status, 201);
    }
    await using store = await openSqliteStore({ path: world.storePath });
    const listSealedRows = async (kid: string) =>
      (await store.listSealed(kid, { after: undefined, limit: 10 })).rows;
    const { kid } = toPlainBody(await world.admin.call('POST', '/keys/pillars/rotate')) as { kid: string };
    await waitFor('the next version to seal', async () => {
      const sealed = await healthyKms.seal(buildContext('try'), 'x', newCall());
      return JSON.stringify(sealed, (_, value) =>
        typeof value === 'bigint' ? Number(value) : value,
      ).includes(kid);
    });
    const before = await listSealedRows('core-kek-v1');
    assert.equal(before.length, 2);
    for (const [description, fault] of Object.entries(FAULTS)) {
      const deps = { store, kms: createFaultyKms(kmsRewrap.subject, fault), call: newCall() };
      await assertRefuses(rewrapRows(before, deps));
      const remainingRows = await listSealedRows('core-kek-v1');
      const isSame = (row: SealedRow) => before.some((original) => valuesEqual(original.value, row.value));
      // In the "one for all" case the value does decrypt, so the rewrap may continue.
      assert.ok(remainingRows.every(isSame), description);
      for (const row of [...remainingRows, ...(await listSealedRows(kid))])
        assert.equal(
          (await healthyKms.check({ items: [toRequestItem(row)] }, newCall())).items[0]?.ok,
          true,
          description,
        );
    }
    await rewrapRows(await listSealedRows('core-kek-v1'), { store, kms: healthyKms, call: newCall() });
    assert.deepEqual(
      [(await listSealedRows('core-kek-v1')).length, (await listSealedRows(kid)).length],
      [0, 2],
    );
  });

  test('a stored value that cannot be decrypted is reported and does not block the rest', async () => {
    const value = await healthyKms.seal(buildContext('x'), 'x', newCall());
    const { result } = corruptField({ ok: true, result: value as Record<string, unknown> }, 'ct_b64');
    const rows = [value, result as Value].map((sealedValue, i) => ({
      ...rootTarget,
      pid: `p${i}`,
      name: 'x',
      value: sealedValue,
    }));
    const swaps: string[] = [];
    const store = {
      swapSealed: async (batch: readonly { pid: string }[]) => swaps.push(...batch.map(({ pid }) => pid)),
    };
    const outcome = await rewrapRows(rows, { store, kms: healthyKms, call: newCall() });
    assert.deepEqual(swaps, ['p0']);
    assert.deepEqual(outcome.failed, [{ pid: 'p1', code: 'decrypt_failed' }]);
  });
});

function toRequestItem({ tgtType: tgt_type, tgtId: tgt_id, pillarenv, name, value: enc }: SealedRow) {
  return { context: { tgt_type, tgt_id, pillarenv, name }, enc };
}
