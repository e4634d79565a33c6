import type { BundleLabel, Call, kmsBundle } from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { LRUCache } from 'lru-cache';
import type { z } from 'zod';
import { itemOf, type OpenFor, splitBatches } from '../open-secrets.ts';

/** Secrets of one scope, sealed together by crypto-kms. */
export type Bundle = { label: BundleLabel; sealed: Buffer };

/** The secrets of one scope and key version among those of a merge, and their name in the cache. */
export type Part = { name: string; records: readonly PillarRecord[] };

export type BundleCache = {
  /** The bundles of a part: one, unless the part is too large for a message. @throws ColonnadeError of crypto-kms or the bus */
  get(part: Part, who: OpenFor, call: Call): Promise<readonly Bundle[]>;
  forget(part: Part): void;
};

type MakeBundle = (
  request: z.output<typeof kmsBundle.request>,
  call: Call,
) => Promise<z.output<typeof kmsBundle.response>>;

/** What an entry takes beside its name and its ciphertext. */
const ENTRY_BYTES = 1024;

/** Stored records do not change: the same object is the same sealed value. */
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

/** Sorts the secrets of a merge into parts. Minions with the same winners in a scope have the same part. */
export function partsOf(secrets: readonly PillarRecord[]): Part[] {
  const byPlace = Map.groupBy(secrets, (record) => factsOf(record).place);
  return Array.from(byPlace.values(), (records) => ({
    name: records.map((record) => factsOf(record).serial).join(),
    records,
  }));
}

/** Keeps the bundles that were used last. Merges that need the same missing bundle share one request. */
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
        // Not from the shared pool: a small bundle would keep a whole slab of it alive.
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
