// The mergers' X25519 key pair for the sealed bridge. Each key is 32 bytes, encoded as base64.
import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { ColonnadeError } from '../errors.ts';

const KEY_BYTES = 32;
/** The PKCS #8 prefix of an X25519 key (RFC 8410). `node:crypto` does not accept raw private keys. */
const PKCS8_PREFIX = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** Private and public keys have the same format. */
export function isBridgeKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{43}=$/u.test(text);
}

/** Creates a private key. Any 32 bytes are a valid X25519 key. */
export function createBridgeKey(): string {
  return randomBytes(KEY_BYTES).toString('base64');
}

/**
 * Derives the public key, which masters set as their `bridge_key` option.
 * @param file the key's source, for the error message
 * @throws ColonnadeError `misconfigured`
 */
export function derivePublicBridgeKey(privateKey: string, file: string): string {
  if (!isBridgeKey(privateKey))
    throw new ColonnadeError(
      'misconfigured',
      `${file} does not contain a bridge key (32 bytes in base64): create one with "colonnade bridge-key FILE"`,
    );
  const der = Buffer.concat([PKCS8_PREFIX, Buffer.from(privateKey, 'base64')]);
  const publicKey = createPublicKey(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(-KEY_BYTES).toString('base64');
}

/** A file in an installation's secrets. It is created with the installation, so an upgrade or a restore never adds it. */
export const SEALED_ONLY_FILE = 'sealed-only';
export const SEALED_ONLY_TEXT =
  'The mergers refuse plain requests, unless BRIDGE_REQUIRE_SEALED says otherwise.';

/**
 * Whether the mergers must refuse plain requests. Salt.Box's channel can't be sealed.
 * @param settings the operator's settings for the mergers
 * @param isSealedOnly whether the installation has `SEALED_ONLY_FILE`
 */
export function requiresSealedBridge(
  settings: Readonly<Record<string, string | undefined>>,
  isSealedOnly: boolean,
): boolean {
  if (settings.BRIDGE_REQUIRE_SEALED) return settings.BRIDGE_REQUIRE_SEALED === 'true';
  return isSealedOnly && !settings.SALT_BOX_REDIS_URL;
}
