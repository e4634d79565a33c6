import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ColonnadeError, minionEnv, startCall } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { createCollectionTree } from '@colonnade/merge';
import { createMarker } from '@colonnade/value/outline';
import type { CachedView } from './estate-view.ts';
import { handleMerge, type MergeDeps, type MergeRequest } from './handle-merge.ts';

const request = { token: 't', master: 'm1', minionId: 'web-1', pillarenv: 'auto', receivedAtMs: 0 };
const stamps = { createdBy: 't', updatedBy: 't', createdAtMs: 0, updatedAtMs: 0, tick: 1 };
const secret: PillarRecord = {
  pid: 'p',
  tgtType: 'minion',
  tgtId: 'web-1',
  pillarenv: minionEnv('web-1', 'm1'),
  name: 'password',
  value: { $enc: { ct_b64: 'x' } },
  isSecret: true,
  ...stamps,
};
const view: CachedView = {
  master: () => ({ id: 'm1', envs: [], tokenIds: ['jti'], onUnknownMinion: 'refuse', ...stamps }),
  minion: () => ({ master: 'm1', id: 'web-1', collections: [], registeredBy: 'api', ...stamps }),
  task: () => undefined,
  inventory: () => undefined,
  lacksInventory: () => true,
  servesGenerations: () => false,
  generationKey: () => undefined,
  tree: () => createCollectionTree([]),
  scope: (env) => (env === secret.pillarenv ? [secret] : []),
};

/** Starts a merge in which the test decides when the KMS responds and when the audit record is stored. */
function startMerge(overrides: Partial<MergeDeps> = {}, fields: Partial<MergeRequest> = {}) {
  const opened = Promise.withResolvers<void>();
  const stored = Promise.withResolvers<void>();
  const started = { kms: Promise.withResolvers<void>(), record: Promise.withResolvers<object>() };
  const deps: MergeDeps = {
    estate: { read: async (_, compute) => ({ clock: { incarnation: 'i', tick: 7 }, result: compute(view) }) },
    verifyToken: async () => ({ tokenId: 'jti' }),
    openFromBundles: async () => undefined,
    async requestDecryption() {
      started.kms.resolve();
      await opened.promise;
      return { items: [{ ok: true, result: 'opened' }] };
    },
    requestGeneratedValues: () => assert.fail('the minion lacks nothing'),
    fetchAcceptedPillar: () => assert.fail('the master serves the live merge'),
    readMinionState: () => assert.fail('a merge without a hook reads nothing more'),
    registerMinion: async () => ({}),
    policy: 'entitled',
    beginRecord: () => ({
      store(outcome) {
        started.record.resolve(outcome);
        return stored.promise;
      },
    }),
  };
  // The test may reject this promise before anything awaits it.
  stored.promise.catch(() => {});
  let isAnswered = false;
  const answer = handleMerge({ ...request, ...fields }, { ...deps, ...overrides }, startCall(60_000));
  answer.then(
    () => (isAnswered = true),
    () => (isAnswered = true),
  );
  return { opened, stored, started, answer, isAnswered: () => isAnswered };
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

test("the answer lists a minion's collections and their ancestors", async () => {
  const parents = { web: 'linux', linux: undefined, db: 'linux', other: undefined };
  const tree = createCollectionTree(
    Object.entries(parents).map(([id, parentId]) => ({ id, name: id, parentId, owner: 'ann', ...stamps })),
  );
  const minion = { master: 'm1', id: 'web-1', collections: ['web', 'db'], registeredBy: 'api', ...stamps };
  const member = { ...view, tree: () => tree, minion: () => minion };
  const merge = startMerge({
    estate: {
      read: async (_, compute) => ({ clock: { incarnation: 'i', tick: 7 }, result: compute(member) }),
    },
  });
  merge.stored.resolve();
  merge.opened.resolve();
  assert.deepEqual((await merge.answer).collections, ['db', 'linux', 'web']);
});

test('a stale inventory is refused before anything is decrypted, but a revoked token is not told so', async () => {
  await assert.rejects(
    startMerge({ requestDecryption: () => assert.fail('asked') }, { inventory: 'digest' }).answer,
    {
      code: 'precondition_failed',
    },
  );
  const verifyToken = async () => ({ tokenId: 'revoked' });
  await assert.rejects(startMerge({ verifyToken }, { inventory: 'digest' }).answer, { code: 'unauthorized' });
});

test('a request that requires an accepted pillar is refused if the minion would have to wait for hooks', async () => {
  const merge = (changes: Partial<CachedView>, fields: Partial<MergeRequest>) => {
    const changed = { ...view, scope: () => [], ...changes };
    const { stored, answer } = startMerge(
      {
        estate: {
          read: async (_, compute) => ({ clock: { incarnation: 'i', tick: 7 }, result: compute(changed) }),
        },
        readMinionState: async () => undefined,
        registerMinion: async () => ({ collections: [] }),
      },
      { register: false, ...fields },
    );
    stored.resolve();
    return answer;
  };
  const unregistered: Partial<CachedView> = {
    master: () => ({ id: 'm1', envs: [], tokenIds: ['jti'], onUnknownMinion: 'register', ...stamps }),
    minion: () => undefined,
  };
  const hooked = { servesGenerations: () => true };
  for (const changes of [hooked, { ...hooked, ...unregistered }])
    await assert.rejects(merge(changes, { requireAccepted: true }), { code: 'forbidden' });
  assert.equal((await merge(unregistered, { requireAccepted: true })).clock, 7);
  assert.equal((await merge({ ...hooked, ...unregistered }, {})).clock, 7);
});

describe('the audit record of a merge', () => {
  test('is stored while the KMS decrypts, and describes the response', async () => {
    const merge = startMerge();
    await merge.started.kms.promise;
    assert.deepEqual(await merge.started.record.promise, { clock: 7, secrets: 1 });
    merge.stored.resolve();
    merge.opened.resolve();
    assert.deepEqual({ ...((await merge.answer).pillar as object) }, { password: 'opened' });
  });

  test('is stored before the response, however fast the KMS is', async () => {
    const merge = startMerge();
    merge.opened.resolve();
    await nextTurn();
    assert.equal(merge.isAnswered(), false);
    merge.stored.resolve();
    await merge.answer;
  });

  test('blocks the response if it cannot be stored', async () => {
    const merge = startMerge();
    merge.stored.reject(new ColonnadeError('bus_unavailable', 'not stored'));
    await nextTurn();
    merge.opened.resolve();
    await assert.rejects(merge.answer, { code: 'bus_unavailable' });
  });

  test('does not hide why the KMS refused', async () => {
    const merge = startMerge();
    merge.opened.reject(new ColonnadeError('unavailable', 'no service answers there'));
    merge.stored.reject(new ColonnadeError('bus_unavailable', 'not stored'));
    await assert.rejects(merge.answer, { code: 'kms_unavailable' });
  });
});

test("a master is told why pillar-api did not generate a minion's own values", async () => {
  const value = createMarker('!generate', { type: 'password', per: 'minion', state: { id: 'a'.repeat(12) } });
  const recipe = { ...secret, value: { $enc: {}, $outline: JSON.stringify({ hidden: false, value }) } };
  const viewWithoutValue: CachedView = {
    ...view,
    scope: (env) => (env === recipe.pillarenv ? [recipe] : []),
  };
  const { answer } = startMerge({
    estate: {
      read: async (_, compute) => ({
        clock: { incarnation: 'i', tick: 7 },
        result: compute(viewWithoutValue),
      }),
    },
    requestGeneratedValues: () => Promise.reject(new ColonnadeError('kms_unavailable', 'crypto-kms is down')),
  });
  await assert.rejects(answer, {
    code: 'unavailable',
    message: "the minion's own values could not be generated: crypto-kms is down",
  });
});
