import type { BundleLabel, Call, kmsBundle } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { LRUCache } from 'lru-cache';
import type { z } from 'zod';
import { itemOf, type OpenFor, splitBatches } from '../open-secrets.ts';

/** Secrets from one scope that crypto-kms has encrypted together. */
export type Bundle = { label: BundleLabel; sealed: Buffer };

/** The secrets in a merge that share a scope and key version. `name` is their cache key. */
export type Part = { name: string; records: readonly PillarRecord[] };

export type BundleCache = {
  /**
   * Returns a part's bundles. There is only one unless the part is too large for a message.
   * @throws ColonnadeError from crypto-kms or the bus
   */
  get(part: Part, who: OpenFor, call: Call): Promise<readonly Bundle[]>;
  forget(part: Part): void;
};

type MakeBundle = (
  request: z.output<typeof kmsBundle.request>,
  call: Call,
) => Promise<z.output<typeof kmsBundle.response>>;

/** The overhead of a cache entry, in addition to its name and ciphertext. */
const ENTRY_BYTES = 1024;

/** Stored records are immutable, so the same object always has the same ciphertext. */
const facts = new WeakMap<PillarRecord, { serial: number; place: string }>();
let lastSerial = 0;

function factsOf(record: PillarRecord): { serial: number; place: string } {
  let known = facts.get(record);
  if (known === undefined) {
    const { context, enc } = itemOf(record);
    const kid = (enc as { $enc: { kid?: unknown } | null }).$enc?.kid;
    known = {
      serial: ++lastSerial,
      place: `${context.tgt_type}\n${context.tgt_id}\n${context.pillarenv}\n${kid}`,
    };
    facts.set(record, known);
  }
  return known;
}

/** Groups a merge's secrets into parts. Minions that get the same secrets from a scope share a part. */
export function partsOf(secrets: readonly PillarRecord[]): Part[] {
  const byPlace = Map.groupBy(secrets, (record) => factsOf(record).place);
  return Array.from(byPlace.values(), (records) => ({
    name: records.map((record) => factsOf(record).serial).join(),
    records,
  }));
}

/** Caches the most recently used bundles. Merges that need the same missing bundle share one request. */
export function createBundleCache(make: MakeBundle, maxBytes: number): BundleCache {
  const kept = new LRUCache<string, Promise<readonly Bundle[]>>({
    maxSize: Math.max(1, Math.floor(maxBytes)),
  });
  const fetch = async ({ name, records }: Part, { token, master, minionId }: OpenFor, call: Call) => {
    const batches = splitBatches(records.map((record) => ({ item: itemOf(record) })));
    const bundles = await Promise.all(
      batches.map(async (batch) => {
        const { label, sealed_b64 } = await make(
          { token, master, minion_id: minionId, items: batch.map(({ item }) => item) },
          call,
        );
        // Avoid Buffer's shared pool, where a small bundle would keep a whole slab alive.
        return { label, sealed: Buffer.alloc(Buffer.byteLength(sealed_b64, 'base64'), sealed_b64, 'base64') };
      }),
    );
    const size = bundles.reduce((sum, { sealed }) => sum + sealed.length, ENTRY_BYTES + name.length);
    kept.set(name, Promise.resolve(bundles), { size });
    return bundles;
  };
  return {
    get(part, who, call) {
      const known = kept.get(part.name);
      if (known !== undefined) return known;
      const coming = fetch(part, who, call);
      kept.set(part.name, coming, { size: ENTRY_BYTES });
      coming.catch(() => kept.delete(part.name));
      return coming;
    },
    forget: ({ name }) => void kept.delete(name),
  };
}
