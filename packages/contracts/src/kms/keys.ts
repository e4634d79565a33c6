import { z } from 'zod';
import { int } from '../bus/codec.ts';
import { buildSubject, defineEndpoint } from '../bus/endpoints.ts';
import { defineGrantedEndpoint, zGrant } from './grant.ts';

/** The endpoints for crypto-kms's keyring. They never expose key material. */

/** The key that encrypts pillars. */
export const PILLARS_KEY_NAME = 'pillars';
/** The key from which the signing keys for workload identities are derived. It is never used for encryption. */
export const IDENTITY_KEY_NAME = 'identity';

export const KEY_STATES = ['prepublished', 'active', 'retired', 'destroyed'] as const;
/** One version of a key, without the key material. Times are in milliseconds since the epoch. */
export const zKeyVersion = z.strictObject({
  version: int({ min: 1 }),
  kid: z.string(),
  state: z.enum(KEY_STATES),
  created_at_ms: int({ min: 0 }),
  active_from_ms: int({ min: 0 }),
  /** When the version was destroyed, and when it will be permanently erased. Null unless it was destroyed. */
  destroyed_at_ms: int({ min: 0 }).nullable(),
  erase_after_ms: int({ min: 0 }).nullable(),
  /** An upper bound on the number of encryptions. With random nonces, a key should not exceed 2^32. */
  encryptions: int({ min: 0 }),
});

/** Lists the keys by name. The list is empty if the KMS has no keyring. */
export const kmsListKeys = defineEndpoint({
  subject: buildSubject('kms', 'keys-list'),
  server: 'crypto-kms',
  callers: ['pillar-api', 'operator'],
  request: z.strictObject({}),
  response: z.strictObject({
    keys: z.array(
      z.strictObject({
        name: z.string(),
        /** Older versions cannot decrypt anything. */
        min_version: int({ min: 1 }),
        versions: z.array(zKeyVersion),
      }),
    ),
  }),
});

/** Creates the next version of a key. Requires an admin's grant for this key. */
export const kmsRotateKey = defineGrantedEndpoint({
  subject: buildSubject('kms', 'keys-rotate.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'key.rotate',
  request: z.strictObject({ grant: zGrant, name: z.string().min(1).max(48) }),
  response: z.strictObject({ version: zKeyVersion }),
});

const zKeyVersionRequest = z.strictObject({
  grant: zGrant,
  name: z.string().min(1).max(48),
  version: int({ min: 1, max: 999_999 }),
});

/** Sets the oldest version of a key that can decrypt. Requires an admin's grant for this key and version. */
export const kmsSetMinVersion = defineGrantedEndpoint({
  subject: buildSubject('kms', 'keys-min-version.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'key.min-version',
  request: zKeyVersionRequest,
  response: z.strictObject({}),
});

/** Schedules a barred version for permanent erasure. Requires an admin's grant for this key and version. */
export const kmsDestroyKey = defineGrantedEndpoint({
  subject: buildSubject('kms', 'keys-destroy.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'key.destroy',
  request: zKeyVersionRequest,
  response: z.strictObject({ version: zKeyVersion }),
});

/** Restores a destroyed version, unless it has already been erased. */
export const kmsUndestroyKey = defineGrantedEndpoint({
  subject: buildSubject('kms', 'keys-undestroy.api'),
  server: 'crypto-kms',
  callers: ['pillar-api'],
  grant: 'key.undestroy',
  request: zKeyVersionRequest,
  response: z.strictObject({ version: zKeyVersion }),
});
