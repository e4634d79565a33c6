import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { ColonnadeError, type DecryptContext, type SecretBundleLabel } from '@colonnade/contracts';
import { encrypt, type KekProvider, NONCE_BYTES } from '@colonnade/keyring';
import { toCanonicalBytes, type Value } from '@colonnade/value';

/**
 * Derives a bundle's key from the key version that encrypts its secrets. Every replica derives the same key, and none
 * can once that version is unavailable.
 * @throws ColonnadeError `kid_unknown`
 */
export function deriveBundleKey(
  keys: KekProvider,
  { tgt_type, tgt_id, pillarenv, kid, secrets, id }: SecretBundleLabel,
): Buffer {
  const kek = keys.find(kid);
  if (kek === undefined) throw new ColonnadeError('kid_unknown', "the bundle's key version is not in use");
  const label = JSON.stringify(['colonnade/bundle/v1', tgt_type, tgt_id, pillarenv, kid, secrets, id]);
  return createHmac('sha256', kek.key).update(label).digest();
}

/**
 * Encrypts the items' values together as one bundle.
 * @param items must all have been decrypted already, which proves that they are well formed
 * @throws ColonnadeError `bad_request` if they span several scopes or key versions
 */
export function sealBundle(
  keys: KekProvider,
  items: readonly { context: DecryptContext; enc: Value }[],
  values: Value[],
): { label: SecretBundleLabel; sealed_b64: string } {
  const scopes = items.map(({ context: { tgt_type, tgt_id, pillarenv }, enc }) => ({
    tgt_type,
    tgt_id,
    pillarenv,
    kid: (enc as { $enc: { kid: string } }).$enc.kid,
  }));
  const [scope] = scopes;
  if (scope === undefined || new Set(scopes.map((other) => JSON.stringify(other))).size > 1) {
    throw new ColonnadeError(
      'bad_request',
      'all secrets in a bundle must have the same scope and key version',
    );
  }
  const label = { ...scope, secrets: items.length, id: randomUUID() };
  const key = deriveBundleKey(keys, label);
  const nonce = randomBytes(NONCE_BYTES);
  const plaintext = toCanonicalBytes(values);
  try {
    // Twelve bytes encode to base64 without padding, so the two strings can be concatenated.
    return { label, sealed_b64: nonce.toString('base64') + encrypt(key, nonce, '', plaintext) };
  } finally {
    key.fill(0);
    plaintext.fill(0);
  }
}
