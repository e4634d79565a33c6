import { createHmac, createSecretKey, randomBytes } from 'node:crypto';
import { readOrCreate, type State } from '@colonnade/keyring';
import { z } from 'zod';

const zMacFile = z.strictObject({
  format: z.literal('colonnade-mac-key/1'),
  key_hex: z.string().regex(/^[0-9a-f]{64}$/u),
});

/** HMAC-SHA-256 of a digest under a key that never leaves this service; both as lower-case hex. */
export type Mac = (digestHex: string) => string;

/**
 * Loads `mac-key.json` of the state, and makes it at the first start. It is no derivative of the KEK: a change of
 * the KEK must not change the fingerprints of requests that may still be repeated.
 * @throws ColonnadeError `misconfigured` for a file that is broken or open to others; it is left as it is
 */
export async function loadMac(state: State): Promise<Mac> {
  const file = 'mac-key.json';
  const { key_hex } = await readOrCreate(state, file, zMacFile, () => ({
    format: 'colonnade-mac-key/1' as const,
    key_hex: randomBytes(32).toString('hex'),
  }));
  const key = createSecretKey(key_hex, 'hex');
  return (digestHex) => createHmac('sha256', key).update(digestHex, 'hex').digest('hex');
}
