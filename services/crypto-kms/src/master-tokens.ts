import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomUUID,
} from 'node:crypto';
import {
  BRIDGE_AUDIENCE,
  ColonnadeError,
  IDENTITY_ISSUER,
  MASTER_TOKEN_TYP,
  masterTokenSubject,
  type PublicJwk,
} from '@colonnade/contracts';
import { createMasterVerifier, EXACT_EXPIRY_CLAIMS, type VerifyKey } from '@colonnade/identity';
import { type KmsStateStore, readOrCreateEntry } from '@colonnade/keyring';
import { calculateJwkThumbprint, SignJWT } from 'jose';
import { z } from 'zod';
import type { RevocationStore } from './spent-tokens.ts';

/**
 * The keys that sign master tokens, which are separate from the KEK. Only the active key signs, but any of them can
 * verify.
 */
export type IdentityKeys = {
  active: { kid: string; privateKey: KeyObject };
  find(kid: string | undefined): Promise<VerifyKey | undefined>;
  /** The public keys, as an RFC 7517 key set. */
  jwks: { keys: PublicJwk[] };
};

const zPrivateJwk = z.strictObject({
  kty: z.literal('OKP'),
  crv: z.literal('Ed25519'),
  x: z.string().length(43),
  d: z.string().length(43),
  /** RFC 7638 thumbprint. */
  kid: z.string(),
});
const zKeyFile = z.strictObject({
  format: z.literal('colonnade-identity-key/1'),
  active: z.string(),
  keys: z.array(zPrivateJwk).min(1),
});

/**
 * Loads `identity-key.json` from the state, creating it on the first start. Processes that start together all get the
 * same key.
 * @throws ColonnadeError `misconfigured` if the file is corrupt or other users can access it; the file is left
 * untouched
 */
export async function loadIdentityKeys(state: KmsStateStore): Promise<IdentityKeys> {
  const file = 'identity-key.json';
  const content = await readOrCreateEntry(state, file, zKeyFile, async () => {
    const first = await generatePrivateJwk();
    return { format: 'colonnade-identity-key/1' as const, active: first.kid, keys: [first] };
  });
  return toIdentityKeys(state.locate(file), content);
}

async function toIdentityKeys(file: string, content: z.output<typeof zKeyFile>): Promise<IdentityKeys> {
  const publicKeys = new Map<string | undefined, VerifyKey>();
  const keys: PublicJwk[] = [];
  let active: KeyObject | undefined;
  for (const jwk of content.keys) {
    const privateKey = toPrivateKey(file, jwk);
    const publicKey = createPublicKey(privateKey);
    const { x } = publicKey.export({ format: 'jwk' });
    if (x !== jwk.x || (await computeThumbprint(jwk.x)) !== jwk.kid)
      throw new ColonnadeError('misconfigured', `${file}: the parts of a key do not match`);
    publicKeys.set(jwk.kid, { alg: 'EdDSA', publicKey });
    keys.push({ kty: 'OKP', crv: 'Ed25519', x: jwk.x, kid: jwk.kid, use: 'sig', alg: 'EdDSA' });
    if (jwk.kid === content.active) active = privateKey;
  }
  if (active === undefined)
    throw new ColonnadeError('misconfigured', `${file}: the active key is not among the keys`);
  return {
    active: { kid: content.active, privateKey: active },
    find: async (kid) => publicKeys.get(kid),
    jwks: { keys },
  };
}

function toPrivateKey(file: string, jwk: z.output<typeof zPrivateJwk>): KeyObject {
  try {
    return createPrivateKey({ format: 'jwk', key: { kty: jwk.kty, crv: jwk.crv, x: jwk.x, d: jwk.d } });
  } catch {
    // Omit the cause, which might quote the key.
    throw new ColonnadeError('misconfigured', `${file}: the parts of a key do not match`);
  }
}

async function generatePrivateJwk(): Promise<z.output<typeof zPrivateJwk>> {
  const { x, d } = generateKeyPairSync('ed25519').privateKey.export({ format: 'jwk' });
  if (x === undefined || d === undefined)
    throw new ColonnadeError('internal', 'the runtime did not generate an Ed25519 key');
  return { kty: 'OKP', crv: 'Ed25519', x, d, kid: await computeThumbprint(x) };
}

function computeThumbprint(x: string): Promise<string> {
  return calculateJwkThumbprint({ kty: 'OKP', crv: 'Ed25519', x });
}

export type MasterTokenService = {
  issue(master: string, lifetimeS: number): Promise<{ token: string; jti: string; expiresAtMs: number }>;
  /**
   * Checks that a token belongs to this master.
   * @throws ColonnadeError `unauthorized`
   */
  verify(token: string, master: string): Promise<{ jti: string }>;
};

/**
 * Issues and verifies master tokens, the EdDSA JWTs used on the bridge. An enrolled master's identity is accepted too,
 * with the same rights.
 * @param verifyWorkload verifies an enrolled identity
 */
export function createMasterTokenService(
  keys: IdentityKeys,
  revocations: RevocationStore,
  nowS: () => number,
  verifyWorkload: Parameters<typeof createMasterVerifier>[0]['verifyWorkload'],
): MasterTokenService {
  const verify = createMasterVerifier({
    findKey: keys.find,
    verifyWorkload,
    // Only the estate knows, so the merger has already refused a token that wasn't extended.
    isExtended: async () => true,
    nowMs: () => nowS() * 1000,
  });
  return {
    issue: (master, lifetimeS) => issue(keys, master, lifetimeS, nowS()),
    async verify(token, master) {
      const { sub, tokenId } = await verify(token);
      if (sub !== masterTokenSubject(master)) throw invalidTokenError("is another master's");
      if (await revocations.isRevoked(tokenId)) throw invalidTokenError('is revoked');
      return { jti: tokenId };
    },
  };
}

async function issue(keys: IdentityKeys, master: string, lifetimeS: number, nowS: number) {
  const jti = randomUUID();
  const expS = nowS + lifetimeS;
  const token = await new SignJWT(EXACT_EXPIRY_CLAIMS)
    .setProtectedHeader({ alg: 'EdDSA', typ: MASTER_TOKEN_TYP, kid: keys.active.kid })
    .setIssuer(IDENTITY_ISSUER)
    .setSubject(masterTokenSubject(master))
    .setAudience(BRIDGE_AUDIENCE)
    .setIssuedAt(nowS)
    .setNotBefore(nowS)
    .setExpirationTime(expS)
    .setJti(jti)
    .sign(keys.active.privateKey);
  return { token, jti, expiresAtMs: expS * 1000 };
}

function invalidTokenError(reason: string): ColonnadeError {
  return new ColonnadeError('unauthorized', `the master's token ${reason}`);
}
