import type { Bus } from '@colonnade/bus';
import {
  type Call,
  kmsBundle,
  kmsRelease,
  remainingMs,
  restoreOrder,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import type { Value } from '@colonnade/value';
import { kmsError } from '../open-secrets.ts';
import { createBundleCache, type Part, partsOf } from './cache.ts';
import { createGroups, type MergeFacts } from './groups.ts';

/**
 * Decrypts a merge's secrets from their bundles. On success, crypto-kms has audited the merge.
 * @returns undefined on failure, in which case the caller falls back to sending the secrets themselves
 * @throws ColonnadeError `kms_unavailable` if there is no time left for the fallback
 */
export type OpenFromBundles = (
  secrets: readonly PillarRecord[],
  merge: MergeFacts,
  call: Call,
) => Promise<ReadonlyMap<PillarRecord, Value> | undefined>;

/** During an upgrade, crypto-kms or the NATS permissions may not support bundles yet. Try again after this long. */
const PAUSE_MS = 5000;
/** A timer may fire slightly before its deadline. */
const MIN_REMAINING_MS = 5;

/** @param maxBytes the size of the cache of encrypted bundles */
export function createBundleOpener(bus: Pick<Bus, 'request'>, maxBytes: number): OpenFromBundles {
  const cache = createBundleCache((request, call) => bus.request(kmsBundle, request, call), maxBytes);
  const openBundles = createGroups((request, call) => bus.request(kmsRelease, request, call));
  let pausedUntilMs = 0;
  return async (secrets, merge, call) => {
    if (performance.now() < pausedUntilMs) return undefined;
    let groups: Part[] = [];
    try {
      groups = partsOf(secrets);
      const bundles = await Promise.all(groups.map((group) => cache.get(group, merge, call)));
      const values = await openBundles(merge, bundles.flat(), call);
      return new Map(
        groups
          .flatMap(({ records }) => records)
          .map((record, i) => [record, restoreOrder(values[i] as Value, record.value)]),
      );
    } catch (cause) {
      const error = toColonnadeError(cause);
      if (remainingMs(call) < MIN_REMAINING_MS) throw kmsError(error);
      if (error.code === 'decrypt_failed') groups.forEach(cache.forget);
      if (error.code === 'unavailable' || error.code === 'bus_unavailable')
        pausedUntilMs = performance.now() + PAUSE_MS;
      return undefined;
    }
  };
}
