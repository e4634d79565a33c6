import {
  createCipheriv,
  createDecipheriv,
  createPublicKey,
  createSecretKey,
  diffieHellman,
  generateKeyPairSync,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { ColonnadeError } from '@colonnade/contracts';

/**
 * Answers that contain a secret are encrypted for the requesting process. All processes of a service share a NATS user,
 * so someone who steals its nkey can listen on `_INBOX.<user>.>`, but cannot decrypt these answers. Uses X25519,
 * HKDF-SHA-256 and AES-256-GCM, with one key agreement per pair of processes.
 */
export type ReplyCipher = {
  /** Sent with every request and answer, in base64url. */
  readonly publicKey: string;
  /**
   * Validates the peer's key before any work is done.
   * @throws ColonnadeError `bad_request`
   */
  check(peerKey: string): void;
  seal(peerKey: string, subject: string, reply: Uint8Array): Uint8Array;
  /** @throws ColonnadeError `internal` if the answer was not encrypted for this process */
  open(peerKey: string, subject: string, sealed: Uint8Array): Uint8Array;
};

const ALGORITHM = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const MAX_PEERS = 1024;
/** The DER prefix that precedes the 32 bytes of an X25519 public key (RFC 8410). */
const SPKI_PREFIX = Buffer.from('302a300506032b656e032100', 'hex');

export function createReplyCipher(): ReplyCipher {
  const keyPair = generateKeyPairSync('x25519');
  const ownBytes = keyPair.publicKey.export({ type: 'spki', format: 'der' }).subarray(SPKI_PREFIX.length);
  const sharedKeys = new Map<string, KeyObject>();
  const getSharedKey = (peerKey: string): KeyObject => {
    const cachedKey = sharedKeys.get(peerKey);
    if (cachedKey !== undefined) return cachedKey;
    const key = deriveKey(keyPair.privateKey, ownBytes, peerKey);
    // Legitimate peers are few. The limit guards against an attacker who makes up keys.
    if (sharedKeys.size >= MAX_PEERS) sharedKeys.clear();
    sharedKeys.set(peerKey, key);
    return key;
  };
  return {
    publicKey: ownBytes.toString('base64url'),
    check: (peerKey) => void getSharedKey(peerKey),
    seal(peerKey, subject, reply) {
      const nonce = randomBytes(NONCE_BYTES);
      const cipher = createCipheriv(ALGORITHM, getSharedKey(peerKey), nonce, { authTagLength: TAG_BYTES });
      cipher.setAAD(Buffer.from(subject));
      return Buffer.concat([nonce, cipher.update(reply), cipher.final(), cipher.getAuthTag()]);
    },
    open(peerKey, subject, sealed) {
      try {
        const nonce = sealed.subarray(0, NONCE_BYTES);
        const decipher = createDecipheriv(ALGORITHM, getSharedKey(peerKey), nonce, {
          authTagLength: TAG_BYTES,
        });
        decipher.setAAD(Buffer.from(subject));
        decipher.setAuthTag(sealed.subarray(sealed.length - TAG_BYTES));
        const body = sealed.subarray(NONCE_BYTES, sealed.length - TAG_BYTES);
        return Buffer.concat([decipher.update(body), decipher.final()]);
      } catch (cause) {
        throw new ColonnadeError('internal', 'an answer was not encrypted for this process', { cause });
      }
    },
  };
}

/** Sorts the public keys by their bytes, so that both sides derive the same key. */
function deriveKey(ownPrivate: KeyObject, ownBytes: Buffer, peerKey: string): KeyObject {
  const peerBytes = Buffer.from(peerKey, 'base64url');
  if (peerBytes.length !== 32 || peerBytes.toString('base64url') !== peerKey) {
    throw new ColonnadeError('bad_request', 'the reply key is not an X25519 public key in base64url');
  }
  const peer = createPublicKey({ key: Buffer.concat([SPKI_PREFIX, peerBytes]), format: 'der', type: 'spki' });
  try {
    const secret = diffieHellman({ privateKey: ownPrivate, publicKey: peer });
    const salt = Buffer.concat([ownBytes, peerBytes].sort(Buffer.compare));
    return createSecretKey(Buffer.from(hkdfSync('sha256', secret, salt, 'colonnade/answer/v1', 32)));
  } catch (cause) {
    throw new ColonnadeError('bad_request', 'the reply key cannot be used', { cause });
  }
}
