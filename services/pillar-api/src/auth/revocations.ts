import { createHash } from 'node:crypto';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';
import type { OidcIdentity } from './oidc.ts';

/**
 * A JWT is valid until it expires, so revocations are kept here. One covers all tokens that a user got so far, or one
 * token by its `jti`. It is stored as an API token without a hash, which no caller can present. So it is read and
 * copied like API tokens, and holds in every process from the next request on.
 */
const PREFIX = 'revoked.';

export type Revoked = { sub: string } | { jti: string };

/** The record of a revocation. It may be removed when all tokens that it covers are too old anyway. */
export function revocationRecord(
  what: Revoked,
  nowMs: number,
  maxAgeS: number,
): Omit<ApiTokenRecord, 'tick'> {
  const [kind, text] = 'sub' in what ? (['sub', what.sub] as const) : (['jti', what.jti] as const);
  return {
    id: revocationId(kind, text),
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

export function kindOf({ id }: Pick<ApiTokenRecord, 'id'>): 'sub' | 'jti' {
  return id.startsWith(`${PREFIX}sub.`) ? 'sub' : 'jti';
}

/** A token that was issued after the revocation is accepted: the issuer has vouched for its user again. */
export async function isRevoked(
  store: Pick<EstateStore, 'getToken'>,
  { sub, jti, issuedAtMs }: OidcIdentity,
): Promise<boolean> {
  const ofUser = await store.getToken(revocationId('sub', sub));
  // `iat` has whole seconds, so a token from the very second of the revocation counts as revoked.
  if (ofUser !== undefined && issuedAtMs <= ofUser.createdAtMs) return true;
  return jti !== undefined && (await store.getToken(revocationId('jti', jti))) !== undefined;
}

function revocationId(kind: 'sub' | 'jti', text: string): string {
  return `${PREFIX}${kind}.${createHash('sha256').update(text).digest('hex').slice(0, 40)}`;
}
