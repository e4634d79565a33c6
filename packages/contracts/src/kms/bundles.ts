// A bundle holds the secrets of one scope, encrypted together. A merger caches it, but must get its key from crypto-kms
// for every merge.
import { z } from 'zod';
import { encodePlainJson, int } from '../bus/codec.ts';
import { batchSchema, buildSubject, defineEndpoint, itemResultSchema } from '../bus/endpoints.ts';
import { LIMITS } from '../limits.ts';
import { kmsDecryptForMerger, zDecryptContext } from './kms.ts';

const { token, master, minion_id } = kmsDecryptForMerger.request.shape;

/** The bundle's key is derived from the whole label, so a forged label yields a useless key. */
const zSecretBundleLabel = zDecryptContext.omit({ name: true }).extend({
  /** The key version that encrypts the bundle's secrets. */
  kid: z.string().max(1024),
  secrets: int({ min: 1, max: LIMITS.kmsBatchItems }),
  /** A random ID, so that no two bundles share a key. */
  id: z.string().max(64),
});
export type SecretBundleLabel = z.output<typeof zSecretBundleLabel>;

/** Bundles secrets that share a scope and a key version. The response reveals nothing without the key. */
export const kmsBundleSecrets = defineEndpoint({
  subject: buildSubject('kms', 'bundle.merger'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-merger'],
  request: kmsDecryptForMerger.request,
  /** `sealed_b64`: nonce, ciphertext and tag of AES-256-GCM over the JSON list of the values. */
  response: z.strictObject({ label: zSecretBundleLabel, sealed_b64: z.string() }),
});

/**
 * Records merges in the audit log, then returns the keys for their bundles. Each merge is allowed or refused
 * independently.
 */
export const kmsReleaseBundleKeys = defineEndpoint({
  subject: buildSubject('kms', 'release.merger'),
  sealedReply: true,
  server: 'crypto-kms',
  callers: ['pillar-merger'],
  wire: { writeRequest: encodePlainJson, writeResponse: encodePlainJson },
  request: z.compile(
    z.strictObject({
      askers: batchSchema(z.strictObject({ token, master })),
      bundles: batchSchema(zSecretBundleLabel),
      merges: batchSchema(
        z.strictObject({
          /** `asker` and `bundles` are indexes into the lists above. */
          asker: int({ min: 0 }),
          bundles: batchSchema(int({ min: 0 })),
          minion_id,
          /** Used only in the audit record. */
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
      merges: z.array(itemResultSchema(z.null())),
      /** Base64 keys in the order of the bundles, with null for a bundle that no merge may use. */
      keys: z.array(z.string().nullable()),
    }),
    { strict: true },
  ),
});
