// The mergers' key for the sealed bridge: X25519, each half as 32 bytes in base64.
import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { ColonnadeError } from './errors.ts';

const KEY_BYTES = 32;
/** What PKCS #8 puts before the bytes of an X25519 key (RFC 8410). `node:crypto` takes no bare private key. */
const PKCS8_START = Buffer.from('302e020100300506032b656e04220420', 'hex');

/** Whether a text has the form of a private or a public key. */
export function isBridgeKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{43}=$/u.test(text);
}

/** A new private key. Any 32 bytes are one. */
export function createBridgeKey(): string {
  return randomBytes(KEY_BYTES).toString('base64');
}

/**
 * The public key of a private one: the option `bridge_key` of a master.
 * @param file where the key is from, for the error
 * @throws ColonnadeError `misconfigured`
 */
export function publicBridgeKey(privateKey: string, file: string): string {
  if (!isBridgeKey(privateKey))
    throw new ColonnadeError(
      'misconfigured',
      `${file} holds no bridge key, which is 32 bytes as base64: "colonnade bridge-key FILE" creates one`,
    );
  const der = Buffer.concat([PKCS8_START, Buffer.from(privateKey, 'base64')]);
  const publicKey = createPublicKey(createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }));
  return publicKey.export({ format: 'der', type: 'spki' }).subarray(-KEY_BYTES).toString('base64');
}
