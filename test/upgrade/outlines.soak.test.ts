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
import { fixedKeys, openValue, rewrapDek, sealValue } from '@colonnade/keyring';
import type { Value } from '@colonnade/value';
import { installRelease, RELEASES } from './release.ts';

// Runs the release's own code against a stored outline. The current keyring stands in for crypto-kms.

const release = await installRelease(RELEASES['0.2']);
const load = (file: string) => import(path.join(release, 'services', file));

const keys = fixedKeys({ kid: 'v1', key: createSecretKey(randomBytes(32)) });
const place = { tgtType: 'root', tgtId: ROOT_TGT_ID, pillarenv: 'base', name: 'db' } as const;
const aad = pillarAad(place);
const whole = encodeTree(zEnc, sealValue(keys, aad, { '00000000000a': 'text' }));
const outline = joinOutline(whole, { value: { password: { '!sealed': '00000000000a' } }, hidden: false });

function answerEach<T>(answer: (item: T) => unknown) {
  return async ({ items }: { items: T[] }) => ({
    items: items.map((item) => {
      try {
        return { ok: true, result: answer(item) };
      } catch (thrown) {
        return { ok: false, error: toColonnadeError(thrown) };
      }
    }),
  });
}

const open = answerEach(({ enc }: { enc: Value }) => openValue(keys, aad, enc));

test("release 0.2's merger refuses an outline, and delivers no part of it", async () => {
  const { openSecrets } = await load('pillar-merger/src/open-secrets.ts');
  const who = { token: 't', master: 'm1', minionId: 'web-1' };
  const merge = (value: Value) =>
    openSecrets([{ ...place, isSecret: true, value }], who, open, startCall(60_000));
  assert.equal((await merge(whole)).size, 1);
  await assert.rejects(merge(outline), { code: 'kms_refused' });
});

test("release 0.2's rewrap leaves an outline unchanged, and reports it", async () => {
  const { rewrapRows } = await load('pillar-api/src/secrets/rewrap/step.ts');
  const rewrap = answerEach(
    ({ context: _, ...wrapping }: Parameters<typeof rewrapDek>[2] & { context: unknown }) =>
      rewrapDek(keys, aad, wrapping),
  );
  const swapped: string[] = [];
  const store = {
    swapSealed: async (swaps: { pid: string }[]) => swapped.push(...swaps.map(({ pid }) => pid)),
  };
  const rows = Object.entries({ whole, outline }).map(([pid, value]) => ({ pid, ...place, value }));
  const { failed } = await rewrapRows(rows, { store, kms: { rewrap, check: open }, call: startCall(60_000) });
  assert.deepEqual(swapped, ['whole']);
  assert.deepEqual(failed, [{ pid: 'outline', code: 'decrypt_failed' }]);
});
