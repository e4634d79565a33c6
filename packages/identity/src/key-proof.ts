// A key holder signs in like a CI job, except that it signs its own token. The services only get the public key.
import { createPublicKey, hkdfSync, type KeyObject, randomUUID } from 'node:crypto';
import type { CiRule, Role } from '@colonnade/contracts';
import { createEd25519Key } from '@colonnade/service-kit/ed25519';
import { SignJWT } from 'jose';

const ISSUER = 'colonnade:key';
const PROOF_TTL_S = 120;

function deriveSigningKey(secret: Uint8Array): KeyObject {
  return createEd25519Key(new Uint8Array(hkdfSync('sha256', secret, '', 'colonnade/sign-in/v1', 32)));
}

/** Returns the base64url Ed25519 public key that verifies proofs made with this secret. */
export function derivePublicKey(secret: Uint8Array): string {
  return String(createPublicKey(deriveSigningKey(secret)).export({ format: 'jwk' }).x);
}

/** Builds the CI rule that lets the holder of a secret sign in. */
export function buildKeySignInRule(name: string, publicKey: string, role: Role, ttlS: number): CiRule {
  const jwks = { keys: [{ kty: 'OKP', crv: 'Ed25519', x: publicKey }] };
  return { name, issuer: ISSUER, jwks, claims: { sub: name }, roles: [{ role }], life_s: ttlS };
}

/**
 * Limits the age of self-signed proofs. Otherwise, a clock that runs fast could produce a proof that outlives the
 * record of its use.
 */
export function getKeyProofAgeLimit(issuer: string): { maxTokenAge?: number } {
  return issuer === ISSUER ? { maxTokenAge: PROOF_TTL_S } : {};
}

/**
 * Creates a token for `POST /sign-in` under the given rule.
 * @param url the `url` setting in SIGN_IN_FILE
 */
export function createKeyProofToken(secret: Uint8Array, rule: string, url: string): Promise<string> {
  return new SignJWT()
    .setProtectedHeader({ alg: 'EdDSA' })
    .setIssuer(ISSUER)
    .setSubject(rule)
    .setAudience(url)
    .setJti(randomUUID())
    .setIssuedAt()
    .setExpirationTime(`${PROOF_TTL_S}s`)
    .sign(deriveSigningKey(secret));
}
