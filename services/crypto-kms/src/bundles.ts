import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { type BundleLabel, ColonnadeError, type OpenContext } from '@colonnade/contracts';
import { encrypt, type Keys, NONCE_BYTES } from '@colonnade/keyring';
import { canonicalBytes, type Value } from '@colonnade/value';

/**
 * The key of a bundle: the same on every replica, and gone with the key version that seals its secrets.
 * @throws ColonnadeError `kid_unknown`
 */
export function bundleKey(
  keys: Keys,
  { tgt_type, tgt_id, pillarenv, kid, secrets, id }: BundleLabel,
): Buffer {
  const kek = keys.find(kid);
  if (kek === undefined)
    throw new ColonnadeError('kid_unknown', 'the key version of the bundle is not in use');
  const label = JSON.stringify(['colonnade/bundle/v1', tgt_type, tgt_id, pillarenv, kid, secrets, id]);
  return createHmac('sha256', kek.key).update(label).digest();
}

/**
 * Seals the values of these items together.
 * @param items all of them have opened, so they are well formed
 * @throws ColonnadeError `bad_request`: they are of several scopes or key versions
 */
export function sealBundle(
  keys: Keys,
  items: readonly { context: OpenContext; enc: Value }[],
  values: Value[],
): { label: BundleLabel; sealed_b64: string } {
  const places = items.map(({ context: { tgt_type, tgt_id, pillarenv }, enc }) => ({
    tgt_type,
    tgt_id,
    pillarenv,
    kid: (enc as { $enc: { kid: string } }).$enc.kid,
  }));
  const [place] = places;
  if (place === undefined || new Set(places.map((one) => JSON.stringify(one))).size > 1) {
    throw new ColonnadeError('bad_request', 'the secrets of a bundle share one scope and one key version');
  }
  const label = { ...place, secrets: items.length, id: randomUUID() };
  const [key, nonce, plaintext] = [bundleKey(keys, label), randomBytes(NONCE_BYTES), canonicalBytes(values)];
  try {
    // The base64 of 12 bytes has no padding, so the two texts join.
    return { label, sealed_b64: nonce.toString('base64') + encrypt(key, nonce, '', plaintext) };
  } finally {
    key.fill(0);
    plaintext.fill(0);
  }
}
