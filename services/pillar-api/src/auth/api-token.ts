import { hash, randomBytes } from 'node:crypto';
import { deriveGrantKey } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';

export type TokenDraft = Omit<ApiTokenRecord, 'tick'>;

/** Returns the hex SHA-256 of an API token, which is the form in which tokens are stored. */
export function hashToken(token: string): string {
  return hash('sha256', token);
}

export function generateToken(
  id: string,
  fields: Omit<TokenDraft, 'id' | 'hash' | 'lastUsedAtMs'>,
): { token: string; record: TokenDraft } {
  const token = `col_${id}_${randomBytes(32).toString('base64url')}`;
  return { token, record: { ...fields, id, hash: hashToken(token), lastUsedAtMs: undefined } };
}

/** Returns the key that crypto-kms uses to verify this token's grants. */
export function deriveGrantKeyHex(token: string): string {
  const key = deriveGrantKey(token);
  const hex = key.toString('hex');
  key.fill(0);
  return hex;
}

export function isTokenLive({ expiresAtMs }: TokenDraft, nowMs: number): boolean {
  return expiresAtMs === undefined || expiresAtMs > nowMs;
}

/** Whether the token was obtained in exchange for an issuer's token or another API token. */
export function isSignIn({ identity, parentId }: TokenDraft): boolean {
  return identity !== undefined || parentId !== undefined;
}

/**
 * Whether this is an unexpired admin API token. Sign-ins don't count, because they expire within a day and depend on
 * the issuer.
 */
export function isLiveAdmin(token: TokenDraft, nowMs: number): boolean {
  return token.roles.includes('admin') && !isSignIn(token) && isTokenLive(token, nowMs);
}

/**
 * Expires a token by backdating its expiry to its creation time. The current time would not be safe: another request
 * may have read the time a moment earlier, or on a host whose clock is behind, and would still accept the token.
 */
export function expireToken({ tick: _, ...token }: ApiTokenRecord): TokenDraft {
  return {
    ...token,
    expiresAtMs: Math.min(token.expiresAtMs ?? Number.POSITIVE_INFINITY, token.createdAtMs),
  };
}

/** Whether a token was ended on purpose, as opposed to reaching its expiry. */
export function isForceExpired({ createdAtMs, expiresAtMs }: TokenDraft): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= createdAtMs;
}
