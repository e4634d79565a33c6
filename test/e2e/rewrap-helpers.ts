import { createSecretKey } from 'node:crypto';
import { toColonnadeError } from '@colonnade/contracts';
import type { EstateStore, RewrapProgress } from '@colonnade/estate-store';
import { type Kek, type KekProvider, openValue, rewrapDek } from '@colonnade/keyring';
import { holdLease } from '../../packages/service-kit/src/jobs/index.ts';
import { buildAad } from '../../services/crypto-kms/src/context.ts';
import { rewrapAll } from '../../services/pillar-api/src/secrets/rewrap/run.ts';

export const OLD_KID = 'pillars-v1';
export const NEW_KID = 'pillars-v2';

/** Returns the keys of a KMS that encrypts with the new version. With `all`, the old version can still decrypt. */
export function createRewrapKeys(
  hexKeys: readonly string[],
  knownVersions: 'all' | 'new' = 'all',
): KekProvider {
  const keks = [OLD_KID, NEW_KID].map(
    (kid, i): Kek => ({ kid, key: createSecretKey(Buffer.from(hexKeys[i] ?? '', 'hex')) }),
  );
  const [, active] = keks;
  const decryptionKeks = knownVersions === 'all' ? keks : keks.slice(1);
  return {
    active: () => active as Kek,
    find: (kid) => decryptionKeks.find((kek) => kek.kid === kid),
    prepare: async () => {},
  };
}

/** Does what pillar-api does from a rotation until the old key is closed, with the KMS in the same process. */
export async function rewrapAndClose(store: EstateStore, keys: KekProvider): Promise<void> {
  const now = Date.now();
  const progress: RewrapProgress = {
    key: 'pillars',
    kid: NEW_KID,
    by: 'test',
    startedAtMs: now,
    updatedAtMs: now,
    finishedAtMs: undefined,
    rewrapped: 0,
    failed: 0,
    left: 0,
  };
  await using lease = await holdLease({ store, name: 'key-rewrap', holder: 'test', ttlMs: 10_000 });
  if (lease === undefined) throw new Error('another process has the lease key-rewrap');
  await rewrapAll([OLD_KID], progress, {
    store,
    kms: {
      rewrap: async ({ items }) => ({
        items: items.map(({ context, ...wrapping }) =>
          toItemResult(() => rewrapDek(keys, buildAad(context), wrapping)),
        ),
      }),
      check: async ({ items }) => ({
        items: items.map(({ context, enc }) =>
          toItemResult(() => {
            openValue(keys, buildAad(context), enc);
            return {};
          }),
        ),
      }),
    },
    telemetry: { rewrapped() {}, rewrapValueFailed() {} },
    checkLease: lease.check,
    perSecond: 1_000_000,
    signal: new AbortController().signal,
  });
  await store.closeKids([OLD_KID]);
}

function toItemResult<R>(work: () => R) {
  try {
    return { ok: true as const, result: work() };
  } catch (error) {
    const { code, message } = toColonnadeError(error);
    return { ok: false as const, error: { code, message } };
  }
}
