import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  kmsBundleSecrets,
  kmsReleaseBundleKeys,
  remainingMs,
  restoreKeyOrder,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { toKmsError } from '../decrypt-secrets.ts';
import { createSecretBundleCache, groupSecrets, type SecretGroup } from './cache.ts';
import { createKeyReleaseBatcher, type MergeAuditContext } from './release-batcher.ts';

/**
 * Decrypts a merge's secrets from their bundles. On success, crypto-kms has audited the merge.
 * @returns undefined on failure, in which case the caller falls back to sending the secrets themselves
 * @throws ColonnadeError `kms_unavailable` if there is no time left for the fallback
 */
export type BundledSecretDecryptor = (
  secrets: readonly PillarRecord[],
  merge: MergeAuditContext,
  call: CallContext,
) => Promise<ReadonlyMap<PillarRecord, Value> | undefined>;

/** While bundles are unavailable, merges skip them for this long, so that they don't each wait twice. */
const PAUSE_MS = 5000;
/** A timer may fire slightly before its deadline. */
const MIN_REMAINING_MS = 5;

/** @param maxBytes the size of the cache of encrypted bundles */
export function createBundledSecretDecryptor(
  bus: Pick<Bus, 'request'>,
  maxBytes: number,
): BundledSecretDecryptor {
  const cache = createSecretBundleCache(
    (request, call) => bus.request(kmsBundleSecrets, request, call),
    maxBytes,
  );
  const openBundles = createKeyReleaseBatcher((request, call) =>
    bus.request(kmsReleaseBundleKeys, request, call),
  );
  let pausedUntilMs = 0;
  return async (secrets, merge, call) => {
    if (performance.now() < pausedUntilMs) return undefined;
    let groups: SecretGroup[] = [];
    try {
      groups = groupSecrets(secrets);
      const bundles = await Promise.all(groups.map((group) => cache.get(group, merge, call)));
      const values = await openBundles(merge, bundles.flat(), call);
      return new Map(
        groups
          .flatMap(({ records }) => records)
          .map((record, i) => [record, restoreKeyOrder(values[i] as Value, record.value)]),
      );
    } catch (cause) {
      const error = toColonnadeError(cause);
      if (remainingMs(call) < MIN_REMAINING_MS) throw toKmsError(error);
      if (error.code === 'decrypt_failed') groups.forEach(cache.evict);
      if (error.code === 'unavailable' || error.code === 'bus_unavailable')
        pausedUntilMs = performance.now() + PAUSE_MS;
      return undefined;
    }
  };
}
