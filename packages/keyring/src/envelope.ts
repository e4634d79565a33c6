import { createCipheriv, createDecipheriv, type KeyObject, randomBytes, randomFillSync } from 'node:crypto';
import { ColonnadeError, dekWrapAad, ENC_MARKER, type Enc, LIMITS } from '@colonnade/contracts';
import { parseValue, toCanonicalBytes, type Value, ValueError } from '@colonnade/value';

/** The AES-256-GCM sizes that Salt.Box's format uses. */
export const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;

/** A key encryption key, which wraps the DEKs, and its ID. */
export type Kek = { kid: string; key: KeyObject };

/** The available keys. Only the active key encrypts, but any of them can decrypt. */
export type KekProvider = {
  /** @throws ColonnadeError `key_not_configured` */
  active(): Kek;
  find(kid: string): Kek | undefined;
  /**
   * Call this before encrypting the given number of values. It makes sure that the active key is current, and counts
   * the uses.
   * @throws ColonnadeError `unavailable`
   */
  prepare(encryptions: number): Promise<void>;
};

const ALGORITHM = 'aes-256-gcm';
const OPTIONS = { authTagLength: TAG_BYTES };
/** Leaves room for the few levels of nesting in the message that carries the value. */
const PLAINTEXT_LIMITS = { maxDepth: LIMITS.messageDepth - 8 };

/**
 * Encrypts a value's canonical bytes with Salt.Box's envelope encryption. Each call uses a fresh DEK and fresh nonces,
 * so encrypting the same value twice gives different results.
 * @param aad the pillar's data AAD
 */
export function sealValue(keys: Pick<KekProvider, 'active'>, aad: string, value: Value): Enc {
  const kek = keys.active();
  const plaintext = toCanonicalBytes(value);
  try {
    return sealBytes(kek, aad, plaintext);
  } finally {
    plaintext.fill(0);
  }
}

function sealBytes(kek: Kek, aad: string, plaintext: Uint8Array): Enc {
  // Avoid the shared buffer pool, whose memory other code can read.
  const dek = Buffer.allocUnsafeSlow(KEY_BYTES);
  try {
    randomFillSync(dek);
    const nonce = randomBytes(NONCE_BYTES);
    const wrapNonce = randomBytes(NONCE_BYTES);
    return {
      $enc: {
        v: 1,
        alg: 'A256GCM',
        kid: kek.kid,
        nonce_b64: nonce.toString('base64'),
        ct_b64: encrypt(dek, nonce, aad, plaintext),
        dek_wrap_alg: 'A256GCM',
        dek_wrap_nonce_b64: wrapNonce.toString('base64'),
        dek_wrapped_b64: encrypt(kek.key, wrapNonce, dekWrapAad(kek.kid, aad), dek),
      },
    };
  } finally {
    dek.fill(0);
  }
}

/**
 * Decrypts a value, which must have been encrypted with exactly this AAD.
 * @throws ColonnadeError `value_invalid` (malformed), `kid_unknown` or `decrypt_failed`. There is no way to tell
 * whether the key, nonce, AAD, ciphertext or tag was wrong.
 */
export function openValue(keys: KekProvider, aad: string, sealed: Value): Value {
  return withPlaintext(keys, aad, sealed, parsePlaintext);
}

/**
 * Re-encrypts a value under a different AAD, with a fresh DEK and the active key. The plaintext is preserved byte for
 * byte, even if it isn't canonical.
 * @throws ColonnadeError like `openValue`
 */
export function resealValue(keys: KekProvider, aad: { from: string; to: string }, sealed: Value): Enc {
  return withPlaintext(keys, aad.from, sealed, (plaintext) => sealBytes(keys.active(), aad.to, plaintext));
}

/** The fields of `$enc` that hold the wrapped DEK. Only these change when the KEK does. */
export type DekWrapping = Pick<Enc['$enc'], 'kid' | 'dek_wrap_nonce_b64' | 'dek_wrapped_b64'>;

/**
 * Rewraps a value's DEK with the active key. The ciphertext is untouched, and the new wrapping is bound to the same AAD
 * as the old one.
 * @throws ColonnadeError like `openValue`
 */
export function rewrapDek(keys: KekProvider, aad: string, wrapping: DekWrapping): DekWrapping {
  const active = keys.active();
  const { kek, wrapNonce, wrappedDek } = parseWrapping(wrapping, keys.find);
  const dek = decrypt(kek.key, wrapNonce, dekWrapAad(kek.kid, aad), wrappedDek);
  try {
    if (kek.kid === active.kid) return wrapping;
    const nonce = randomBytes(NONCE_BYTES);
    return {
      kid: active.kid,
      dek_wrap_nonce_b64: nonce.toString('base64'),
      dek_wrapped_b64: encrypt(active.key, nonce, dekWrapAad(active.kid, aad), dek),
    };
  } finally {
    dek.fill(0);
  }
}

function parseEnvelopeWithKeys(keys: KekProvider, sealed: Value): Envelope {
  try {
    return parseEnvelope(sealed, keys.find);
  } catch (error) {
    // Without a key, the error is `key_not_configured`, whatever the value looks like.
    keys.active();
    throw error;
  }
}

function withPlaintext<T>(keys: KekProvider, aad: string, sealed: Value, use: (plaintext: Buffer) => T): T {
  const { kek, ...envelope } = parseEnvelopeWithKeys(keys, sealed);
  const dek = decrypt(kek.key, envelope.wrapNonce, dekWrapAad(kek.kid, aad), envelope.wrappedDek);
  try {
    const plaintext = decrypt(dek, envelope.nonce, aad, envelope.ciphertext);
    try {
      return use(plaintext);
    } finally {
      plaintext.fill(0);
    }
  } finally {
    dek.fill(0);
  }
}

/** @returns ciphertext || tag in base64, the layout that Python's `cryptography` uses */
export function encrypt(key: KeyObject | Buffer, nonce: Buffer, aad: string, plaintext: Uint8Array): string {
  const cipher = createCipheriv(ALGORITHM, key, nonce, OPTIONS);
  cipher.setAAD(Buffer.from(aad, 'utf8'));
  const ciphertext = cipher.update(plaintext);
  cipher.final();
  return Buffer.concat([ciphertext, cipher.getAuthTag()]).toString('base64');
}

/**
 * @returns an unpooled buffer, which the caller must zero after use
 * @throws ColonnadeError `decrypt_failed`
 */
export function decrypt(key: KeyObject | Buffer, nonce: Buffer, aad: string, sealed: Buffer): Buffer {
  const end = sealed.length - TAG_BYTES;
  const decipher = createDecipheriv(ALGORITHM, key, nonce, OPTIONS);
  decipher.setAAD(Buffer.from(aad, 'utf8'));
  decipher.setAuthTag(sealed.subarray(end));
  const plaintext = decipher.update(sealed.subarray(0, end));
  try {
    decipher.final();
    return plaintext;
  } catch {
    plaintext.fill(0);
    throw new ColonnadeError(
      'decrypt_failed',
      'the encrypted value was modified, or belongs to another key, target or name',
    );
  }
}

/** The key was right, but the plaintext is not a valid value. */
export class UnstorableValue extends ColonnadeError {}

function parsePlaintext(plaintext: Buffer): Value {
  try {
    return parseValue(plaintext, PLAINTEXT_LIMITS);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new UnstorableValue('decrypt_failed', 'the decrypted value is not JSON that can be stored exactly');
  }
}

/** A decoded encrypted value. Its lengths have been checked, but nothing has been authenticated yet. */
type Envelope = {
  kek: Kek;
  nonce: Buffer;
  /** Ciphertext followed by the tag. */
  ciphertext: Buffer;
  wrapNonce: Buffer;
  /** Wrapped DEK followed by the tag: 48 bytes. */
  wrappedDek: Buffer;
};

const FIELDS = [
  'v',
  'alg',
  'kid',
  'nonce_b64',
  'ct_b64',
  'dek_wrap_alg',
  'dek_wrap_nonce_b64',
  'dek_wrapped_b64',
] as const;

/**
 * Parses `{"$enc": {…}}`, version 1 of Salt.Box's format, requiring exactly eight fields, strict base64 and exact
 * lengths. `v`, `alg` and `kid` are checked first, so that a record with another key or version is reported as such.
 * @throws ColonnadeError `value_invalid` or `kid_unknown`, naming the field but never its content
 */
function parseEnvelope(value: Value, findKek: (kid: string) => Kek | undefined): Envelope {
  const outer = asObject(value);
  if (outer === undefined || !Object.hasOwn(outer, ENC_MARKER))
    throw createMalformedError(undefined, 'an encrypted value must be an object with the key "$enc"');
  if (Object.keys(outer).length !== 1)
    throw createMalformedError(undefined, 'an encrypted value must have no keys other than "$enc"');
  const enc = asObject(outer[ENC_MARKER] as Value);
  if (enc === undefined) throw createMalformedError(ENC_MARKER, '"$enc" is not an object');
  for (const field of FIELDS) if (!Object.hasOwn(enc, field)) throw createMalformedError(field, 'is missing');
  if (Object.keys(enc).length !== FIELDS.length)
    throw createMalformedError(ENC_MARKER, '"$enc" has an unknown field');

  if (enc.v !== 1n) throw createMalformedError('v', 'must be the integer 1');
  if (enc.alg !== 'A256GCM') throw createMalformedError('alg', 'must be "A256GCM"');
  if (enc.dek_wrap_alg !== 'A256GCM') throw createMalformedError('dek_wrap_alg', 'must be "A256GCM"');
  const { kek, wrapNonce, wrappedDek } = parseWrapping(enc, findKek);
  return {
    kek,
    wrapNonce,
    wrappedDek,
    nonce: parseBytes('nonce_b64', enc.nonce_b64 as Value, NONCE_BYTES),
    ciphertext: parseBytes('ct_b64', enc.ct_b64 as Value),
  };
}

/**
 * Parses the fields of `$enc` that hold the DEK.
 * @throws ColonnadeError like `parseEnvelope`
 */
function parseWrapping(
  enc: { readonly [field: string]: Value },
  findKek: (kid: string) => Kek | undefined,
): Pick<Envelope, 'kek' | 'wrapNonce' | 'wrappedDek'> {
  if (typeof enc.kid !== 'string') throw createMalformedError('kid', 'must be a string');
  const kek = findKek(enc.kid);
  if (kek === undefined)
    throw new ColonnadeError('kid_unknown', 'encrypted with a key that crypto-kms does not have', {
      field: 'kid',
    });
  return {
    kek,
    wrapNonce: parseBytes('dek_wrap_nonce_b64', enc.dek_wrap_nonce_b64 as Value, NONCE_BYTES),
    wrappedDek: parseBytes('dek_wrapped_b64', enc.dek_wrapped_b64 as Value, KEY_BYTES + TAG_BYTES),
  };
}

/**
 * Decodes standard base64 (RFC 4648, section 4). This is stricter than Python's `validate=True`: it allows no
 * whitespace, wrong padding or stray bits after the last byte, so each byte string has exactly one encoding.
 */
export function decodeBase64(text: string): Buffer | undefined {
  const bytes = Buffer.from(text, 'base64');
  return bytes.toString('base64') === text ? bytes : undefined;
}

function parseBytes(field: string, value: Value, exactLength?: number): Buffer {
  if (typeof value !== 'string') throw createMalformedError(field, 'must be a string');
  const bytes = decodeBase64(value);
  if (bytes === undefined) throw createMalformedError(field, 'is not standard base64');
  if (exactLength !== undefined && bytes.length !== exactLength)
    throw createMalformedError(field, `must be ${exactLength} bytes`);
  // JSON is never empty, so there must be at least one byte of plaintext.
  if (exactLength === undefined && bytes.length <= TAG_BYTES)
    throw createMalformedError(field, `must be longer than ${TAG_BYTES} bytes`);
  return bytes;
}

function asObject(value: Value): { [key: string]: Value } | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? value : undefined;
}

function createMalformedError(field: string | undefined, reason: string): ColonnadeError {
  const prefix = field === undefined || field === ENC_MARKER ? '' : `$enc.${field} `;
  return new ColonnadeError('value_invalid', `${prefix}${reason}`, field === undefined ? {} : { field });
}
