import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject, randomBytes } from 'node:crypto';

/** A minimal encrypted value: a wrapped data key and the ciphertext under that key, in base64. */
export type Envelope = { aad: string; nonce: string; ct: string; wrapNonce: string; wrapped: string };

const GCM_OPTIONS = { authTagLength: 16 };

export function parseKek(base64: string): KeyObject {
  return createSecretKey(Buffer.from(base64, 'base64'));
}

export function encryptEnvelope(kek: KeyObject, aad: string, plaintext: string): Envelope {
  const dek = randomBytes(32);
  const nonce = randomBytes(12);
  const wrapNonce = randomBytes(12);
  return {
    aad,
    nonce: nonce.toString('base64'),
    ct: encrypt(createSecretKey(dek), nonce, aad, Buffer.from(plaintext)),
    wrapNonce: wrapNonce.toString('base64'),
    wrapped: encrypt(kek, wrapNonce, aad, dek),
  };
}

/** Performs two AES-256-GCM operations with `KeyObject`s, and nothing else. */
export function decryptEnvelope(kek: KeyObject, { aad, nonce, ct, wrapNonce, wrapped }: Envelope): Buffer {
  const dek = createSecretKey(decrypt(kek, wrapNonce, aad, wrapped));
  return decrypt(dek, nonce, aad, ct);
}

function encrypt(key: KeyObject, nonce: Buffer, aad: string, plaintext: Buffer): string {
  const cipher = createCipheriv('aes-256-gcm', key, nonce, GCM_OPTIONS).setAAD(Buffer.from(aad));
  return Buffer.concat([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]).toString('base64');
}

function decrypt(key: KeyObject, nonce: string, aad: string, sealed: string): Buffer {
  const bytes = Buffer.from(sealed, 'base64');
  const decipher = createDecipheriv('aes-256-gcm', key, Buffer.from(nonce, 'base64'), GCM_OPTIONS);
  decipher.setAAD(Buffer.from(aad)).setAuthTag(bytes.subarray(-16));
  const plaintext = decipher.update(bytes.subarray(0, -16));
  decipher.final();
  return plaintext;
}
