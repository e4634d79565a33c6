import { createPrivateKey, type KeyObject } from 'node:crypto';

/** The PKCS #8 prefix that precedes the 32 bytes of an Ed25519 key (RFC 8410). */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');

/**
 * Creates an Ed25519 private key from a seed, without leaving a copy of the seed in a buffer.
 * @throws RangeError unless the seed is 32 bytes long
 */
export function createEd25519Key(seed: Uint8Array): KeyObject {
  if (seed.length !== 32) throw new RangeError('an Ed25519 seed must be 32 bytes long');
  const der = Buffer.concat([PKCS8_PREFIX, seed]);
  try {
    return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
  } finally {
    der.fill(0);
  }
}
