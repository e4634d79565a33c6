import { createHmac, createSecretKey, randomBytes } from 'node:crypto';
import { type KmsStateStore, readOrCreateEntry } from '@colonnade/keyring';
import { z } from 'zod';

const zMacFile = z.strictObject({
  format: z.literal('colonnade-mac-key/1'),
  key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
});

/**
 * Computes the HMAC-SHA-256 of a digest, using a key that never leaves this service. Input and output are lowercase
 * hex.
 */
export type Mac = (digestHex: string) => string;

/**
 * Loads `mac-key.json` from the state, creating it on the first start. The key isn't derived from the KEK, because
 * changing the KEK must not change the fingerprints of requests that may still be retried.
 * @throws ColonnadeError `misconfigured` if the file is corrupt or other users can access it; the file is left
 * untouched
 */
export async function loadMac(state: KmsStateStore): Promise<Mac> {
  const file = 'mac-key.json';
  const { key_hex } = await readOrCreateEntry(state, file, zMacFile, () => ({
    format: 'colonnade-mac-key/1' as const,
    key_hex: randomBytes(32).toString('hex'),
  }));
  const key = createSecretKey(key_hex, 'hex');
  return (digestHex) => createHmac('sha256', key).update(digestHex, 'hex').digest('hex');
}
