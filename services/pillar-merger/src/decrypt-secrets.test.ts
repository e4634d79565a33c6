import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError, type ErrorCode, LIMITS, startCall } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { mergeScopes, toLayeredPillarKeys } from '@colonnade/merge';
import { decryptSecrets, listSecretRecords, type RequestDecryption } from './decrypt-secrets.ts';

const requester = { token: 't', master: 'm1', minionId: 'web-1' };
const call = () => startCall(1000);

function buildPillar(
  name: string,
  scope: string,
  sealed?: string,
  isSecret = sealed !== undefined,
): PillarRecord {
  const metadata = { createdBy: 't', updatedBy: 't', createdAtMs: 0, updatedAtMs: 0, tick: 1 };
  const value = sealed === undefined ? 'plain' : { $enc: { ct_b64: sealed } };
  return {
    pid: `${scope}/${name}`,
    tgtType: 'root',
    tgtId: 'root',
    pillarenv: scope,
    name,
    value,
    isSecret,
    ...metadata,
  };
}

function listMergedSecrets(...records: PillarRecord[]) {
  const scopes = [...new Set(records.map(({ pillarenv }) => pillarenv))];
  return listSecretRecords(
    toLayeredPillarKeys(
      mergeScopes(scopes, (scope) => records.filter((record) => record.pillarenv === scope)),
    ),
  );
}

/** A fake KMS that decrypts each item to its name. */
function createKms(
  transform: (
    items: Awaited<ReturnType<RequestDecryption>>['items'],
  ) => Awaited<ReturnType<RequestDecryption>>['items'] = (items) => items,
) {
  const batches: string[][] = [];
  const requestDecryption: RequestDecryption = async ({ items }) => {
    batches.push(items.map(({ context }) => `${context.pillarenv}/${context.name}`));
    return { items: transform(items.map(({ context }) => ({ ok: true, result: `opened ${context.name}` }))) };
  };
  return { requestDecryption, batches };
}

test('overridden secrets are not decrypted', async () => {
  const { requestDecryption, batches } = createKms();
  const secrets = listMergedSecrets(
    buildPillar('a', 's1', 'x'),
    buildPillar('b', 's1', 'x'),
    buildPillar('c', 's1'),
    buildPillar('a', 's2', 'y'),
    buildPillar('b', 's2'),
    buildPillar('c', 's2', 'z'),
  );
  const decrypted = await decryptSecrets(secrets, requester, requestDecryption, call());
  assert.deepEqual(batches, [['s2/a', 's2/c']]);
  assert.deepEqual(
    [...decrypted].map(([{ pid }, value]) => [pid, value]),
    [
      ['s2/a', 'opened a'],
      ['s2/c', 'opened c'],
    ],
  );
});

test('the KMS is not called if there are no secrets', async () => {
  const { requestDecryption, batches } = createKms();
  assert.equal(
    (await decryptSecrets(listMergedSecrets(buildPillar('a', 's1')), requester, requestDecryption, call()))
      .size,
    0,
  );
  assert.deepEqual(batches, []);
});

test('batches stay within both KMS limits, and keep every item in order', async () => {
  const { requestDecryption, batches } = createKms();
  const manySecrets = Array.from({ length: LIMITS.kmsBatchItems + 3 }, (_, i) =>
    buildPillar(`k${i}`, 's', 'x'),
  );
  assert.equal(
    (await decryptSecrets(listMergedSecrets(...manySecrets), requester, requestDecryption, call())).size,
    manySecrets.length,
  );
  assert.deepEqual(
    batches.map((batch) => batch.length),
    [LIMITS.kmsBatchItems, 3],
  );
  batches.length = 0;
  const ciphertext = 'A'.repeat(340_000);
  const largeSecrets = Array.from({ length: 20 }, (_, i) => buildPillar(`k${i}`, 's', ciphertext));
  assert.equal(
    (await decryptSecrets(listMergedSecrets(...largeSecrets), requester, requestDecryption, call())).size,
    20,
  );
  assert.deepEqual(
    batches.flat(),
    largeSecrets.map(({ pid }) => pid),
  );
  for (const batch of batches) assert.ok(batch.length * ciphertext.length <= LIMITS.kmsBatchBytes);
});

const getErrorCode = async (work: Promise<unknown>): Promise<ErrorCode | undefined> =>
  work.then(
    () => undefined,
    (error) => (error as ColonnadeError).code,
  );

test('a failed item, a short response or an unencrypted secret fails the whole merge', async () => {
  const secrets = listMergedSecrets(buildPillar('a', 's', 'x'), buildPillar('b', 's', 'y'));
  const createFailingKms = (code: ErrorCode) =>
    createKms(([first]) => [first as never, { ok: false, error: { code, message: 'no' } }]).requestDecryption;
  assert.equal(
    await getErrorCode(decryptSecrets(secrets, requester, createFailingKms('decrypt_failed'), call())),
    'kms_refused',
  );
  assert.equal(
    await getErrorCode(decryptSecrets(secrets, requester, createFailingKms('key_not_configured'), call())),
    'kms_refused',
  );
  assert.equal(
    await getErrorCode(decryptSecrets(secrets, requester, createFailingKms('unavailable'), call())),
    'kms_unavailable',
  );
  const short = createKms(([first]) => [first as never]).requestDecryption;
  assert.equal(await getErrorCode(decryptSecrets(secrets, requester, short, call())), 'kms_refused');
  const notSealed = listMergedSecrets(buildPillar('a', 's', undefined, true));
  assert.equal(
    await getErrorCode(decryptSecrets(notSealed, requester, createKms().requestDecryption, call())),
    'kms_refused',
  );
});

test('every error from the KMS or the bus maps to one of two codes', async () => {
  const secrets = listMergedSecrets(buildPillar('a', 's', 'x'));
  const createThrowingKms =
    (code: ErrorCode): RequestDecryption =>
    async () => {
      throw new ColonnadeError(code, 'no');
    };
  const outageCodes: ErrorCode[] = [
    'unavailable',
    'bus_unavailable',
    'rate_limited',
    'overloaded',
    'expired',
  ];
  for (const code of outageCodes)
    assert.equal(
      await getErrorCode(decryptSecrets(secrets, requester, createThrowingKms(code), call())),
      'kms_unavailable',
    );
  const refusalCodes: ErrorCode[] = [
    'unauthorized',
    'forbidden',
    'kms_refused',
    'too_large',
    'internal',
    'bad_request',
  ];
  for (const code of refusalCodes)
    assert.equal(
      await getErrorCode(decryptSecrets(secrets, requester, createThrowingKms(code), call())),
      'kms_refused',
    );
});
