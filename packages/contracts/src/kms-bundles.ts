// A bundle is the secrets of one scope, sealed together. A merger keeps it, and needs its key from crypto-kms for each merge.
import { z } from 'zod';
import { int } from './codec.ts';
import { batchOf, defineEndpoint, itemResult, subjectOf } from './endpoints.ts';
import { kmsOpenForMerger, zOpenContext } from './kms.ts';
import { LIMITS } from './limits.ts';

const { token, master, minion_id } = kmsOpenForMerger.request.shape;

/** The key of a bundle is derived from all of this, so a false label gets a key that opens nothing. */
const zBundleLabel = zOpenContext.omit({ name: true }).extend({
  /** The key version that seals its secrets. */
  kid: z.string().max(1024),
  secrets: int({ min: 1, max: LIMITS.kmsBatchItems }),
  /** Random: no two bundles share a key. */
  id: z.string().max(64),
});
export type BundleLabel = z.output<typeof zBundleLabel>;

/** Makes a bundle of secrets that share a scope and a key version. The answer discloses nothing without the key. */
export const kmsBundle = defineEndpoint({
  subject: subjectOf('kms', 'bundle.merger'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-merger'],
  request: kmsOpenForMerger.request,
  /** `sealed_b64`: nonce, ciphertext and tag of AES-256-GCM over the JSON list of the values. */
  response: z.strictObject({ label: zBundleLabel, sealed_b64: z.string() }),
});

/** For messages without pillar values, whose numbers are all integers. The reader still checks them against the schema. */
const writeJson = (message: unknown): Uint8Array => Buffer.from(JSON.stringify(message));

/** Puts merges on record, then gives the keys of their bundles. Each merge has its own success or refusal. */
export const kmsRelease = defineEndpoint({
  subject: subjectOf('kms', 'release.merger'),
  sealedAnswer: true,
  server: 'crypto-kms',
  callers: ['pillar-merger'],
  wire: { writeRequest: writeJson, writeResponse: writeJson },
  request: z.compile(
    z.strictObject({
      askers: batchOf(z.strictObject({ token, master })),
      bundles: batchOf(zBundleLabel),
      merges: batchOf(
        z.strictObject({
          /** Positions in the lists above. */
          asker: int({ min: 0 }),
          bundles: batchOf(int({ min: 0 })),
          minion_id,
          /** For the record alone. */
          pillarenv: z.string(),
          clock: int({ min: 0 }),
          traceparent: z.string().max(64).optional(),
        }),
      ),
    }),
    { strict: true },
  ),
  response: z.compile(
    z.strictObject({
      merges: z.array(itemResult(z.null())),
      /** Base64, in the order of the bundles; null where no merge may have it. */
      keys: z.array(z.string().nullable()),
    }),
    { strict: true },
  ),
});
