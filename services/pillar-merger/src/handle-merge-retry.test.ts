import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ColonnadeError, minionTarget, rootTarget, startCall } from '@colonnade/contracts';
import { openSqliteReader, openSqliteStore } from '@colonnade/estate-store';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, type Value } from '@colonnade/value';
import type { RequestDecryption } from './decrypt-secrets.ts';
import { createEstateCache } from './estate-cache.ts';
import { handleMergeWithRetry } from './handle-merge.ts';

const buildSealedValue = (kid: string): Value => fromPlain({ $enc: { kid, ct_b64: 'AAAA' } });

test('a merge is retried from the store if its cached secrets use a retired key', async () => {
  await using dir = await tempDir('rewrapped');
  const storeOptions = { path: `${dir.path}/estate.sqlite` };
  await using store = await openSqliteStore(storeOptions);
  const master = { id: 'm1', envs: [], tokenIds: ['t'], onUnknownMinion: 'refuse' as const };
  const minion = { master: 'm1', id: 'web-1', collections: [], registeredBy: 't' };
  const pillar = { pid: 'p1', name: 'db', isSecret: true };
  await store.write({
    mutations: [
      { kind: 'master.put', expect: 'absent', record: master },
      { kind: 'minion.put', expect: 'absent', record: minion },
      { kind: 'pillar.create', record: { ...pillar, ...rootTarget, value: buildSealedValue('k1') } },
      {
        kind: 'pillar.create',
        record: {
          ...pillar,
          pid: 'p2',
          name: 'own',
          ...minionTarget('web-1', 'm1'),
          value: buildSealedValue('k1'),
        },
      },
    ],
    events: [],
    by: 't',
    atMs: 1,
  });
  await using reader = await openSqliteReader(storeOptions);
  const estate = createEstateCache({ reader, mode: 'on', maxBytes: 1e6, readTimeoutMs: 5000 });
  /** The keys that the KMS can decrypt with. */
  let knownKids = ['k1', 'k2'];
  const requestedKids: string[] = [];
  const requestDecryption: RequestDecryption = async ({ items }) => ({
    items: items.map(({ enc }) => {
      const { kid } = (enc as { $enc: { kid: string } }).$enc;
      requestedKids.push(kid);
      if (knownKids.includes(kid)) return { ok: true, result: `under ${kid}` };
      return { ok: false, error: { code: 'kid_unknown', message: 'none of ours' } };
    }),
  });
  const merge = async () => {
    requestedKids.length = 0;
    const request = { token: 'x', master: 'm1', minionId: 'web-1', pillarenv: 'auto', receivedAtMs: 0 };
    const deps = { estate, requestDecryption, policy: 'members' as never, registerMinion: async () => {} };
    const verifyToken = async () => ({ tokenId: 't' });
    const beginRecord = () => ({ store: async () => {} });
    const result = await handleMergeWithRetry(
      request,
      { ...deps, verifyToken, beginRecord, openFromBundles: async () => undefined } as never,
      startCall(10_000),
    );
    return result.pillar;
  };
  assert.deepEqual(await merge(), fromPlain({ db: 'under k1', own: 'under k1' }));
  for (const pid of ['p1', 'p2'])
    await store.swapSealed([{ pid, from: buildSealedValue('k1'), to: buildSealedValue('k2') }]);
  // Readers don't notice the rewrap, so the cache keeps its old values, which still decrypt.
  assert.deepEqual(await merge(), fromPlain({ db: 'under k1', own: 'under k1' }));
  knownKids = ['k2'];
  assert.deepEqual(await merge(), fromPlain({ db: 'under k2', own: 'under k2' }));
  assert.deepEqual(requestedKids, ['k1', 'k1', 'k2', 'k2']);
  // The rewrapped values are now cached.
  await merge();
  assert.deepEqual(requestedKids, ['k2', 'k2']);
  knownKids = [];
  await assert.rejects(merge(), (error: ColonnadeError) => error.code === 'kms_refused');
  assert.deepEqual(requestedKids.length, 4);
});
