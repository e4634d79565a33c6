import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import path from 'node:path';
import { test } from 'node:test';
import {
  encodeTree,
  joinOutline,
  pillarAad,
  ROOT_TGT_ID,
  startCall,
  toColonnadeError,
  zEnc,
} from '@colonnade/contracts';
import { createFixedKeys, openValue, rewrapDek, sealValue } from '@colonnade/keyring';
import { installRelease, RELEASES } from '@colonnade/test-support/releases';
import type { Value } from '@colonnade/value';

// Runs the release's own code against a stored outline. The current keyring stands in for crypto-kms.

const release = await installRelease(RELEASES['0.2']);
const load = (file: string) => import(path.join(release, 'services', file));

const keys = createFixedKeys({ kid: 'v1', key: createSecretKey(randomBytes(32)) });
const pillarKey = { tgtType: 'root', tgtId: ROOT_TGT_ID, pillarenv: 'base', name: 'db' } as const;
const aad = pillarAad(pillarKey);
const sealed = encodeTree(zEnc, sealValue(keys, aad, { '00000000000a': 'text' }));
const outline = joinOutline(sealed, { value: { password: { '!sealed': '00000000000a' } }, hidden: false });

function createBatchHandler<T>(handleItem: (item: T) => unknown) {
  return async ({ items }: { items: T[] }) => ({
    items: items.map((item) => {
      try {
        return { ok: true, result: handleItem(item) };
      } catch (error) {
        return { ok: false, error: toColonnadeError(error) };
      }
    }),
  });
}

const open = createBatchHandler(({ enc }: { enc: Value }) => openValue(keys, aad, enc));

test("release 0.2's merger refuses an outline, and delivers no part of it", async () => {
  const { openSecrets } = await load('pillar-merger/src/open-secrets.ts');
  const caller = { token: 't', master: 'm1', minionId: 'web-1' };
  const merge = (value: Value) =>
    openSecrets([{ ...pillarKey, isSecret: true, value }], caller, open, startCall(60_000));
  assert.equal((await merge(sealed)).size, 1);
  await assert.rejects(merge(outline), { code: 'kms_refused' });
});

test("release 0.2's rewrap leaves an outline unchanged, and reports it", async () => {
  const { rewrapRows } = await load('pillar-api/src/secrets/rewrap/step.ts');
  const rewrap = createBatchHandler(
    ({ context: _, ...wrapping }: Parameters<typeof rewrapDek>[2] & { context: unknown }) =>
      rewrapDek(keys, aad, wrapping),
  );
  const swapped: string[] = [];
  const store = {
    swapSealed: async (swaps: { pid: string }[]) => swapped.push(...swaps.map(({ pid }) => pid)),
  };
  const rows = Object.entries({ whole: sealed, outline }).map(([pid, value]) => ({
    pid,
    ...pillarKey,
    value,
  }));
  const { failed } = await rewrapRows(rows, { store, kms: { rewrap, check: open }, call: startCall(60_000) });
  assert.deepEqual(swapped, ['whole']);
  assert.deepEqual(failed, [{ pid: 'outline', code: 'decrypt_failed' }]);
});
