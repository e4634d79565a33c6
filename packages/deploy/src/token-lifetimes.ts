import { BOOTSTRAP_SUB, DAY_MS } from '@colonnade/contracts';
import type { DoctorFinding } from './doctor-finding.ts';

/** An item of `GET /tokens`. */
export type ListedToken = { id: string; sub: string; created_at: string; expires_at: string | null };

/** Lists the API tokens whose lifetime exceeds the current cap. They stay valid, so this is only a warning. */
export function checkTokenLifetimes(
  tokens: readonly ListedToken[],
  maxDays: number,
  nowMs: number,
): DoctorFinding {
  const check = 'lives of tokens';
  const longLivedTokens = tokens.filter(({ sub, created_at, expires_at }) => {
    const expiresAtMs = expires_at === null ? Number.POSITIVE_INFINITY : Date.parse(expires_at);
    return (
      sub !== BOOTSTRAP_SUB && expiresAtMs > nowMs && expiresAtMs - Date.parse(created_at) > maxDays * DAY_MS
    );
  });
  if (longLivedTokens.length === 0) return { check, ok: true, detail: 'all are within max_token_days' };
  const names = longLivedTokens.map(({ id, sub }) => `${sub} (${id})`).join(', ');
  return {
    check,
    ok: true,
    warning: true,
    detail: `replace the tokens that outlive max_token_days: ${names}`,
  };
}
