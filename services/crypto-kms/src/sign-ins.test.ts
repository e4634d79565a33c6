import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { LIMITS } from '@colonnade/contracts';
import type { KmsStateStore } from '@colonnade/keyring';
import { openSignInRegistry } from './sign-ins.ts';

function createMemoryState(entries: Map<string, unknown>): KmsStateStore {
  const state = {
    open() {},
    async refresh() {},
    list: () => [...entries.keys()].map((name) => name.replace('sign-ins/', '')),
    read: async (name: string) => entries.get(name),
    create: async (name: string, _: unknown, content: unknown) => Boolean(entries.set(name, content)),
    remove: async (name: string) => entries.delete(name),
  };
  return state as unknown as KmsStateStore;
}

const buildSignIn = (sub: string, expires_at_ms: number) => ({
  token_id: randomBytes(16).toString('hex'),
  sub,
  kind: 'ci' as const,
  rights: [],
  grant_key_hex: '0'.repeat(64),
  expires_at_ms,
});

test('limits sign-ins per name and in total, exempts the root key from the total, and frees expired ones', async () => {
  const entries = new Map<string, unknown>();
  const signIns = openSignInRegistry(
    createMemoryState(entries),
    { find: async () => undefined },
    { trustedNowMs: Date.now },
  );
  for (let count = 0; count < LIMITS.signInsPerName; count += 1)
    await signIns.add(buildSignIn('ci/a', 10), 0);
  await assert.rejects(signIns.add(buildSignIn('ci/a', 10), 0), {
    code: 'rate_limited',
    message: /this name/u,
  });
  await signIns.add(buildSignIn('ci/b', 10), 0);
  while (entries.size < LIMITS.signIns) entries.set(`sign-ins/${entries.size}`, buildSignIn('ci/c', 10));
  await assert.rejects(signIns.add(buildSignIn('ci/b', 10), 0), {
    code: 'rate_limited',
    message: /holds 3000/u,
  });
  await signIns.add(buildSignIn('ci/root-key', 10), 0);
  await signIns.add(buildSignIn('ci/a', 20), 10);
  assert.equal(entries.size, 1);
});

test('one person cannot crowd out everyone else by signing in and out', async () => {
  const ended = Array.from({ length: LIMITS.signInsKeptPerName }, (_, i) => {
    return [`sign-ins/${i}`, { ...buildSignIn('ann', 10), ended: true }] as const;
  });
  const signIns = openSignInRegistry(
    createMemoryState(new Map(ended)),
    { find: async () => undefined },
    { trustedNowMs: Date.now },
  );
  await assert.rejects(signIns.add(buildSignIn('ann', 10), 0), { message: /has signed in 300 times/u });
  await signIns.add(buildSignIn('bob', 10), 0);
});
