import assert from 'node:assert/strict';
import { createCipheriv, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import {
  ColonnadeError,
  kmsBundleSecrets,
  type kmsReleaseBundleKeys,
  rootTarget,
  startCall,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { z } from 'zod';
import { createBundledSecretDecryptor } from './open.ts';

const secret = {
  ...rootTarget,
  name: 'a',
  isSecret: true,
  value: { $enc: { kid: 'k' } },
} as unknown as PillarRecord;

/** Uses a fake crypto-kms with one key for all bundles. `before` runs before each release. */
function setUp() {
  const kms = {
    key: randomBytes(32),
    requests: [] as string[],
    before: async (): Promise<unknown> => undefined,
  };
  const request = async (endpoint: unknown, { merges }: z.output<typeof kmsReleaseBundleKeys.request>) => {
    if (endpoint === kmsBundleSecrets) {
      kms.requests.push('bundle');
      const nonce = randomBytes(12);
      const cipher = createCipheriv('aes-256-gcm', kms.key, nonce);
      return {
        sealed_b64: Buffer.concat([
          nonce,
          cipher.update('[["x"]]'),
          cipher.final(),
          cipher.getAuthTag(),
        ]).toString('base64'),
      };
    }
    kms.requests.push(`release ${merges.length}`);
    await kms.before();
    return { merges: merges.map(() => ({ ok: true })), keys: [kms.key.toString('base64')] };
  };
  const opener = createBundledSecretDecryptor({ request } as never, 1e6);
  const open = async (master = 'm1') =>
    (
      await opener(
        [secret],
        { token: 't', master, minionId: 'web', pillarenv: 'auto', clock: 1 },
        startCall(60_000),
      )
    )?.get(secret);
  return { kms, open };
}

test('concurrent merges share a bundle and a message, and a later merge requests the key again', async () => {
  const { kms, open } = setUp();
  assert.deepEqual(await Promise.all([open(), open('m2'), open()]), [['x'], ['x'], ['x']]);
  await open();
  assert.deepEqual(kms.requests, ['bundle', 'release 3', 'release 1']);
});

test('a bundle is recreated if its key no longer matches', async () => {
  const { kms, open } = setUp();
  await open();
  kms.key = randomBytes(32);
  assert.deepEqual([await open(), await open()], [undefined, ['x']]);
});

test('a hung response does not delay later merges', async () => {
  const { kms, open } = setUp();
  const reached = Promise.withResolvers<void>();
  const hanging = Promise.withResolvers<void>();
  kms.before = () => {
    reached.resolve();
    return hanging.promise;
  };
  const slow = open();
  await reached.promise;
  kms.before = async () => undefined;
  assert.deepEqual(await open('m2'), ['x']);
  hanging.resolve();
  assert.deepEqual(await slow, ['x']);
});

test('a crypto-kms without support for bundles is not asked for every merge', async () => {
  const { kms, open } = setUp();
  kms.before = () => Promise.reject(new ColonnadeError('unavailable', 'no service answers there'));
  assert.deepEqual([await open(), await open()], [undefined, undefined]);
  assert.equal(kms.requests.length, 2);
});
