import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { rootTarget } from '@colonnade/contracts';
import {
  type EstateStore,
  type Mutation,
  openSqliteStore,
  type RewrapProgress,
} from '@colonnade/estate-store';
import { waitForAbort } from '@colonnade/service-kit';
import { holdLease, type LeaseStore } from '@colonnade/service-kit/jobs';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain } from '@colonnade/value';
import { rewrapAll } from './run.ts';

const TTL_MS = 60_000;
const NAME = 'key-rewrap';

describe('the rewrap lease', () => {
  const stack = new AsyncDisposableStack();
  let store: EstateStore;
  before(async () => {
    const { path: dir } = stack.use(await tempDir('lease'));
    store = stack.use(await openSqliteStore({ path: path.join(dir, 'estate.sqlite') }));
  });
  after(() => stack.disposeAsync());

  /** Whether another holder can acquire the lease. */
  const isFree = async () => (await store.acquireLease(NAME, 'another', TTL_MS)) !== undefined;
  async function holdTestLease(leaseStore: LeaseStore = store) {
    const lease = await holdLease({ store: leaseStore, name: NAME, holder: 'this', ttlMs: TTL_MS });
    assert.ok(lease);
    return lease;
  }

  test('excludes others while it is held, and is released afterward', async () => {
    {
      await using _lease = await holdTestLease();
      assert.equal(await isFree(), false);
    }
    assert.equal(await isFree(), true);
    assert.equal(await holdLease({ store, name: NAME, ttlMs: TTL_MS }), undefined);
    await store.releaseLease(NAME, 'another');
  });

  test('is lost when the store names another holder', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    await using lease = await holdTestLease();
    await store.releaseLease(NAME, 'this');
    assert.equal(await isFree(), true);
    t.mock.timers.tick(TTL_MS / 4);
    await waitForAbort(lease.lost);
    assert.throws(() => lease.check(), { code: 'conflict' });
    await store.releaseLease(NAME, 'another');
  });

  test('is lost when it expires, even if the store never answers', async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
    t.mock.method(performance, 'now', () => Date.now());
    const renewal = Promise.withResolvers<void>();
    let requests = 0;
    await using lease = await holdTestLease({
      async acquireLease() {
        requests += 1;
        if (requests === 1) return {};
        renewal.resolve();
        return await new Promise(() => {});
      },
      releaseLease: () => new Promise(() => {}),
    });
    t.mock.timers.tick(TTL_MS / 4);
    await renewal.promise;
    assert.equal(lease.lost.aborted, false);
    t.mock.timers.tick((3 * TTL_MS) / 4);
    assert.equal(lease.lost.aborted, true);
  });

  test('is held while a run rewraps each value once, two at a time, and pauses between its steps', async (t) => {
    const names = ['a', 'b', 'c', 'd', 'e'];
    await seedSecrets(store, names);
    await using lease = await holdTestLease();
    const steps: string[][] = [];
    const kms = {
      async rewrap({ items }: { items: readonly { context: { name: string } }[] }) {
        assert.equal(await isFree(), false);
        steps.push(items.map(({ context }) => context.name));
        const result = { kid: 'k2', dek_wrap_nonce_b64: 'n', dek_wrapped_b64: 'w' };
        return { items: items.map(() => ({ ok: true as const, result })) };
      },
      check: async ({ items }: { items: readonly unknown[] }) => ({
        items: items.map(() => ({ ok: true as const, result: {} })),
      }),
    };
    const telemetry = { rewrapped: () => {}, rewrapValueFailed: () => {} };
    // With the clock frozen, steps take no time, so each pause is a full second.
    const nowMs = performance.now();
    t.mock.method(performance, 'now', () => nowMs);
    const timers = t.mock.method(globalThis, 'setTimeout');
    const deps = { store, kms, telemetry, checkLease: lease.check, signal: lease.lost, perSecond: 2 };
    assert.equal((await rewrapAll(['k1'], PROGRESS, deps)).rewrapped, names.length);
    assert.deepEqual(steps.flat().sort(), names);
    assert.ok(steps.every((step) => step.length <= 2));
    assert.equal(timers.mock.calls.filter(({ arguments: [, ms] }) => ms === 1000).length, 2);
  });
});

const PROGRESS: RewrapProgress = {
  key: 'pillars',
  kid: 'k2',
  by: 'ann',
  startedAtMs: 0,
  updatedAtMs: 0,
  finishedAtMs: undefined,
  rewrapped: 0,
  failed: 0,
  left: 0,
};

async function seedSecrets(store: EstateStore, names: readonly string[]): Promise<void> {
  const value = fromPlain({ $enc: { kid: 'k1', dek_wrap_nonce_b64: 'n', dek_wrapped_b64: 'w' } });
  const mutations = names.map((name): Mutation => {
    const record = { pid: `pid-${name}`, name, ...rootTarget, isSecret: true, value };
    return { kind: 'pillar.create', record };
  });
  await store.write({ by: 'ann', atMs: 0, mutations, events: [] });
}
