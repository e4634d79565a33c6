import { createHash } from 'node:crypto';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import type { OidcIdentity } from './oidc.ts';

/**
 * A JWT stays valid until it expires, so revocations have to be stored. A revocation covers either all tokens issued to
 * a user so far or one token identified by its `jti`. It is stored as an API token without a hash, which no caller can
 * present. That way it is read and replicated like any API token, and takes effect in every process on the next
 * request.
 */
const PREFIX = 'revoked.';

export type RevocationTarget = { sub: string } | { jti: string };

/** Builds a revocation record. It expires once every token that it covers is too old to be accepted anyway. */
export function buildRevocationRecord(
  target: RevocationTarget,
  nowMs: number,
  maxAgeS: number,
): Omit<ApiTokenRecord, 'tick'> {
  const kind = 'sub' in target ? 'sub' : 'jti';
  const text = 'sub' in target ? target.sub : target.jti;
  return {
    id: toRevocationId(kind, text),
    hash: '',
    sub: text,
    roles: [],
    scopedRoles: [],
    createdAtMs: nowMs,
    expiresAtMs: nowMs + (maxAgeS + 60) * 1000,
    lastUsedAtMs: undefined,
  };
}

export function isRevocation({ id }: Pick<ApiTokenRecord, 'id'>): boolean {
  return id.startsWith(PREFIX);
}

export function getRevocationKind({ id }: Pick<ApiTokenRecord, 'id'>): 'sub' | 'jti' {
  return id.startsWith(`${PREFIX}sub.`) ? 'sub' : 'jti';
}

/**
 * Whether a revocation covers this token. A token issued after the revocation is accepted, because the issuer has
 * vouched for the user again.
 */
export async function isRevoked(
  store: Pick<EstateStore, 'getToken'>,
  { sub, signInName, jti, issuedAtMs }: Pick<OidcIdentity, 'sub' | 'signInName' | 'jti' | 'issuedAtMs'>,
): Promise<boolean> {
  for (const name of new Set([sub, signInName ?? sub])) {
    const userRevocation = await store.getToken(toRevocationId('sub', name));
    // `iat` is in whole seconds, so a token issued in the same second as the revocation counts as revoked.
    if (userRevocation !== undefined && issuedAtMs <= userRevocation.createdAtMs) return true;
  }
  return jti !== undefined && (await store.getToken(toRevocationId('jti', jti))) !== undefined;
}

function toRevocationId(kind: 'sub' | 'jti', text: string): string {
  return `${PREFIX}${kind}.${createHash('sha256').update(text).digest('hex').slice(0, 40)}`;
}
