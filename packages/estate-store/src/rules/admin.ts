import { ColonnadeError } from '@colonnade/contracts/basics';

/** @throws ColonnadeError conflict if the token is deleted, expired or not an admin token */
export function checkAdminToken(
  token: { roles: readonly string[]; expiresAtMs: number | undefined } | undefined,
  atMs: number,
): void {
  const isLive = token !== undefined && (token.expiresAtMs === undefined || token.expiresAtMs > atMs);
  if (isLive && token.roles.includes('admin')) return;
  throw new ColonnadeError('conflict', 'the token has expired, was removed, or is no longer an admin token');
}
