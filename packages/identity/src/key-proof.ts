// The holder of a key signs in like a CI job, but signs its own token. The services get only a public key.
import { createPrivateKey, createPublicKey, hkdfSync, type KeyObject, randomUUID } from 'node:crypto';
import type { CiRule, Role } from '@colonnade/contracts';
import { SignJWT } from 'jose';

const ISSUER = 'colonnade:key';
const PROOF_LIFE_S = 120;
/** PKCS #8 of an Ed25519 key, up to its seed (RFC 8410). */
const PKCS8_HEAD = Buffer.from('302e020100300506032b657004220420', 'hex');

function signingKeyOf(secret: Uint8Array): KeyObject {
  const seed = Buffer.from(hkdfSync('sha256', secret, '', 'colonnade/sign-in/v1', 32));
  return createPrivateKey({ key: Buffer.concat([PKCS8_HEAD, seed]), format: 'der', type: 'pkcs8' });
}

/** The Ed25519 key that verifies the proofs of a secret, as base64url. */
export function publicKeyOf(secret: Uint8Array): string {
  return String(createPublicKey(signingKeyOf(secret)).export({ format: 'jwk' }).x);
}

/** The rule by which the holder of a secret signs in. */
export function ruleOfKey(name: string, publicKey: string, role: Role, lifeS: number): CiRule {
  const jwks = { keys: [{ kty: 'OKP', crv: 'Ed25519', x: publicKey }] };
  return { name, issuer: ISSUER, jwks, claims: { sub: name }, roles: [{ role }], life_s: lifeS };
}

/**
 * What a verifier demands of the age of an issuer's tokens. A clock that is ahead would else make a proof that outlives
 * the record of its use.
 */
export function ageLimitOf(issuer: string): { maxTokenAge?: number } {
  return issuer === ISSUER ? { maxTokenAge: PROOF_LIFE_S } : {};
}

/** The token for `POST /sign-in` under that rule. @param url `url` of SIGN_IN_FILE */
export function proveKey(secret: Uint8Array, rule: string, url: string): Promise<string> {
  return new SignJWT()
    .setProtectedHeader({ alg: 'EdDSA' })
    .setIssuer(ISSUER)
    .setSubject(rule)
    .setAudience(url)
    .setJti(randomUUID())
    .setIssuedAt()
    .setExpirationTime(`${PROOF_LIFE_S}s`)
    .sign(signingKeyOf(secret));
}
