import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { ColonnadeError, type ErrorCode } from '@colonnade/contracts';
import { type EstateStore, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import type { KmsKey } from './key-versions.ts';
import { setMinKeyVersion } from './min-key-version.ts';

const buildKey = (min_version: number): KmsKey => ({
  name: 'pillars',
  min_version,
  versions: [1, 2, 3].map((version) => ({
    version,
    kid: `k${version}`,
    state: version === 3 ? ('active' as const) : ('retired' as const),
    created_at_ms: 0,
    active_from_ms: 0,
    destroyed_at_ms: null,
    erase_after_ms: null,
    encryptions: 0,
  })),
});

describe('barring key versions in the store and the KMS', () => {
  const stack = new AsyncDisposableStack();
  let store: EstateStore;
  before(async () => {
    const { path: dir } = stack.use(await tempDir('close'));
    store = stack.use(await openSqliteStore({ path: path.join(dir, 'estate.sqlite') }));
  });
  after(() => stack.disposeAsync());
  beforeEach(() => store.closeKids(['k1']));

  const readKey = async () => buildKey(2);
  const readClosedKids = async () => [...(await store.readClosedKids())].sort();
  const failWith = (code: ErrorCode) => async () => {
    throw new ColonnadeError(code, 'no');
  };

  test('closes them in the store before telling the KMS', async () => {
    await setMinKeyVersion(store, readKey, 3, async () =>
      assert.deepEqual(await readClosedKids(), ['k1', 'k2']),
    );
    assert.deepEqual(await readClosedKids(), ['k1', 'k2']);
  });

  test('restores the store if the KMS refuses', async () => {
    for (const code of ['kms_refused', 'conflict', 'not_found', 'bad_request', 'forbidden'] as const) {
      await assert.rejects(setMinKeyVersion(store, readKey, 3, failWith(code)), { code });
      assert.deepEqual(await readClosedKids(), ['k1']);
    }
  });

  test('keeps them closed until the next request if the KMS does not answer, since it may have barred them', async () => {
    for (const code of ['kms_unavailable', 'expired', 'internal'] as const) {
      await assert.rejects(setMinKeyVersion(store, readKey, 3, failWith(code)), {
        code,
        message: /try again/u,
      });
      assert.deepEqual(await readClosedKids(), ['k1', 'k2']);
    }
    // The KMS never barred the versions, so the user can go back to the old minimum.
    await setMinKeyVersion(store, readKey, 2, async () => {});
    assert.deepEqual(await readClosedKids(), ['k1']);
  });

  test('reopens them in the store only after the KMS allows them again', async () => {
    for (const code of ['kms_unavailable', 'conflict'] as const) {
      await assert.rejects(setMinKeyVersion(store, readKey, 1, failWith(code)), { code });
      assert.deepEqual(await readClosedKids(), ['k1']);
    }
    await setMinKeyVersion(store, readKey, 1, async () => assert.deepEqual(await readClosedKids(), ['k1']));
    assert.deepEqual(await readClosedKids(), []);
  });

  test('handles one request at a time, so that a refused request cannot undo another', async () => {
    const kmsCalled = Promise.withResolvers<void>();
    const kmsReply = Promise.withResolvers<void>();
    const first = setMinKeyVersion(store, readKey, 3, async () => {
      kmsCalled.resolve();
      await kmsReply.promise;
    });
    await kmsCalled.promise;
    for (const version of [2, 3])
      await assert.rejects(setMinKeyVersion(store, readKey, version, failWith('conflict')), {
        code: 'conflict',
        message: /another request/u,
      });
    kmsReply.resolve();
    await first;
    assert.deepEqual(await readClosedKids(), ['k1', 'k2']);
    await setMinKeyVersion(store, readKey, 2, async () => {});
    assert.deepEqual(await readClosedKids(), ['k1']);
  });

  test('keeps them closed if the refusal arrives so late that another request may have run', async (t) => {
    const laterMs = performance.now() + 60_000;
    const failAfterLeaseExpiry = async () => {
      t.mock.method(performance, 'now', () => laterMs);
      return failWith('conflict')();
    };
    await assert.rejects(setMinKeyVersion(store, readKey, 3, failAfterLeaseExpiry), {
      code: 'conflict',
      message: 'no',
    });
    assert.deepEqual(await readClosedKids(), ['k1', 'k2']);
  });
});
