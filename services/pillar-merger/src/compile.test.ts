import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS, startCall } from '@colonnade/contracts';
import { createCollectionTree } from '@colonnade/merge';
import { compilePillars } from './compile.ts';
import type { EstateCache } from './estate-cache.ts';

const getSecretUses = async () => [];

test('only a request with fresh bypasses the cache', async () => {
  const readOptions: unknown[] = [];
  const estate = {
    async read(_call: unknown, _compute: unknown, options: unknown) {
      readOptions.push(options);
      return { clock: { incarnation: 'i', tick: 1 }, result: [] };
    },
  } as unknown as Pick<EstateCache, 'read'>;
  const minions = [{ master: 'east', minion_id: 'web-1' }];
  for (const overrides of [{ fresh: true }, { fresh: false }, {}]) {
    await compilePillars(
      { minions, ...overrides },
      { estate, policy: undefined as never, getSecretUses },
      startCall(1000),
    );
  }
  assert.deepEqual(readOptions, [{ fresh: true }, { fresh: false }, { fresh: false }]);
});

test('hooks get merged values, and the parts of a merged value with a secret', async () => {
  const sealed = { $enc: { ct_b64: 'c' } };
  const root = { colonnade_merge: { plain: 'deep', mixed: 'deep' }, plain: { a: 1n }, mixed: { a: 1n } };
  const minionValues = { plain: { b: 2n }, mixed: sealed };
  const view = {
    master: () => ({ envs: [] }),
    minion: () => ({ master: 'east', id: 'web-1', collections: [] }),
    inventory: () => undefined,
    servesGenerations: () => false,
    tree: () => createCollectionTree([]),
    scope: (env: string) =>
      Object.entries(env === 'base' ? root : minionValues).map(([name, value]) => {
        return { pid: env + name, name, value, isSecret: value === sealed };
      }),
  };
  const read = async (_: unknown, compute: (view: object) => unknown) => ({
    clock: {},
    result: compute(view),
  });
  const deps = { estate: { read } as never, policy: 'entitled', getSecretUses } as const;
  const { items } = await compilePillars(
    { minions: [{ master: 'east', minion_id: 'web-1' }] },
    deps,
    startCall(1000),
  );
  const pillar = { plain: { a: 1n, b: 2n }, mixed: { $enc: { merge: 'deep', parts: [{ a: 1n }, sealed] } } };
  assert.deepEqual(structuredClone(items), [{ ok: true, result: { pillar, secrets: ['mixed'] } }]);
});

test('a pillar that is served from generations is refused if its text is too large', async () => {
  const view = {
    master: () => ({ envs: [] }),
    minion: () => ({ master: 'east', id: 'web-1', collections: [] }),
    inventory: () => undefined,
    servesGenerations: () => true,
    isUnmigrated: () => true,
    tree: () => createCollectionTree([]),
    scope: (env: string) => [{ pid: env, name: 'text', value, isSecret: false }],
  };
  const read = async (_: unknown, compute: (view: object) => unknown) => ({
    clock: {},
    result: compute(view),
  });
  const deps = { estate: { read } as never, policy: 'entitled', getSecretUses } as const;
  const compile = async () =>
    (await compilePillars({ minions: [{ master: 'east', minion_id: 'web-1' }] }, deps, startCall(1000)))
      .items;
  let value = 'x'.repeat(LIMITS.compilePillarBytes - 1000);
  assert.partialDeepStrictEqual(await compile(), [{ ok: true }]);
  value = 'ü'.repeat(LIMITS.compilePillarBytes / 2);
  assert.partialDeepStrictEqual(await compile(), [{ ok: false, error: { code: 'too_large' } }]);
});
