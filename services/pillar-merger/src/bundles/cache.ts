import type { CallContext, kmsBundleSecrets, SecretBundleLabel } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { LRUCache } from 'lru-cache';
import type { z } from 'zod';
import { type SecretRequester, splitBatches, toKmsItem } from '../decrypt-secrets.ts';

/** Secrets from one scope that crypto-kms has encrypted together. */
export type SecretBundle = { label: SecretBundleLabel; sealed: Buffer };

/** The secrets in a merge that share a scope and key version. `name` is their cache key. */
export type SecretGroup = { name: string; records: readonly PillarRecord[] };

export type SecretBundleCache = {
  /**
   * Returns a group's bundles. There is only one unless the group is too large for a message.
   * @throws ColonnadeError from crypto-kms or the bus
   */
  get(group: SecretGroup, requester: SecretRequester, call: CallContext): Promise<readonly SecretBundle[]>;
  evict(group: SecretGroup): void;
};

type RequestBundle = (
  request: z.output<typeof kmsBundleSecrets.request>,
  call: CallContext,
) => Promise<z.output<typeof kmsBundleSecrets.response>>;

/** The overhead of a cache entry, in addition to its name and ciphertext. */
const ENTRY_OVERHEAD_BYTES = 1024;

/** Stored records are immutable, so the same object always has the same ciphertext. */
const recordIdentities = new WeakMap<PillarRecord, { serial: number; groupKey: string }>();
let lastSerial = 0;

function getRecordIdentity(record: PillarRecord): { serial: number; groupKey: string } {
  let identity = recordIdentities.get(record);
  if (identity === undefined) {
    const { context, enc } = toKmsItem(record);
    const kid = (enc as { $enc: { kid?: unknown } | null }).$enc?.kid;
    identity = {
      serial: ++lastSerial,
      groupKey: `${context.tgt_type}\n${context.tgt_id}\n${context.pillarenv}\n${kid}`,
    };
    recordIdentities.set(record, identity);
  }
  return identity;
}

/** Minions that get the same secrets from a scope share a group. */
export function groupSecrets(secrets: readonly PillarRecord[]): SecretGroup[] {
  const recordsByGroup = Map.groupBy(secrets, (record) => getRecordIdentity(record).groupKey);
  return Array.from(recordsByGroup.values(), (records) => ({
    name: records.map((record) => getRecordIdentity(record).serial).join(),
    records,
  }));
}

/** Caches the most recently used bundles. Merges that need the same missing bundle share one request. */
export function createSecretBundleCache(requestBundle: RequestBundle, maxBytes: number): SecretBundleCache {
  const cache = new LRUCache<string, Promise<readonly SecretBundle[]>>({
    maxSize: Math.max(1, Math.floor(maxBytes)),
  });
  const fetchBundles = async (
    { name, records }: SecretGroup,
    { token, master, minionId }: SecretRequester,
    call: CallContext,
  ) => {
    const batches = splitBatches(records.map((record) => ({ item: toKmsItem(record) })));
    const bundles = await Promise.all(
      batches.map(async (batch) => {
        const { label, sealed_b64 } = await requestBundle(
          { token, master, minion_id: minionId, items: batch.map(({ item }) => item) },
          call,
        );
        // Avoid Buffer's shared pool, where a small bundle would keep a whole slab alive.
        return { label, sealed: Buffer.alloc(Buffer.byteLength(sealed_b64, 'base64'), sealed_b64, 'base64') };
      }),
    );
    const size = bundles.reduce((sum, { sealed }) => sum + sealed.length, ENTRY_OVERHEAD_BYTES + name.length);
    cache.set(name, Promise.resolve(bundles), { size });
    return bundles;
  };
  return {
    get(group, requester, call) {
      const cachedBundles = cache.get(group.name);
      if (cachedBundles !== undefined) return cachedBundles;
      const pendingBundles = fetchBundles(group, requester, call);
      cache.set(group.name, pendingBundles, { size: ENTRY_OVERHEAD_BYTES });
      pendingBundles.catch(() => cache.delete(group.name));
      return pendingBundles;
    },
    evict: ({ name }) => void cache.delete(name),
  };
}
