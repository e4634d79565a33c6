import { hash, randomBytes } from 'node:crypto';
import { deriveGrantKey } from '@colonnade/contracts';
import type { ApiTokenRecord } from '@colonnade/estate-store';

export type TokenDraft = Omit<ApiTokenRecord, 'tick'>;

/** Hex SHA-256 of an API token, the form it is kept in. */
export function hashToken(token: string): string {
  return hash('sha256', token);
}

/** A new token with this id, and its record. */
export function newToken(
  id: string,
  fields: Omit<TokenDraft, 'id' | 'hash' | 'lastUsedAtMs'>,
): { token: string; record: TokenDraft } {
  const token = `col_${id}_${randomBytes(32).toString('base64url')}`;
  return { token, record: { ...fields, id, hash: hashToken(token), lastUsedAtMs: undefined } };
}

/** The key with which crypto-kms checks the grants of a token. */
export function grantKeyHex(token: string): string {
  const key = deriveGrantKey(token);
  const hex = key.toString('hex');
  key.fill(0);
  return hex;
}

export function isLive({ expiresAtMs }: TokenDraft, nowMs: number): boolean {
  return expiresAtMs === undefined || expiresAtMs > nowMs;
}

/** Whether a token came from an issuer's token, or from a trade of another token. */
export function isSignIn({ identity, parentId }: TokenDraft): boolean {
  return identity !== undefined || parentId !== undefined;
}

/** A sign-in does not count: it ends within a day, and needs the issuer. */
export function isLiveAdmin(token: TokenDraft, nowMs: number): boolean {
  return token.roles.includes('admin') && !isSignIn(token) && isLive(token, nowMs);
}

/**
 * The record of a token that has ended at its time of creation, not now. Another request may have read its clock a
 * moment earlier, or on a host whose clock is behind, and would find the token still valid.
 */
export function ended({ tick: _, ...token }: ApiTokenRecord): TokenDraft {
  return {
    ...token,
    expiresAtMs: Math.min(token.expiresAtMs ?? Number.POSITIVE_INFINITY, token.createdAtMs),
  };
}
