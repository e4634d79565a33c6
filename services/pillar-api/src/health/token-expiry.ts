import type { EstateStore } from '@colonnade/estate-store';
import { TOKEN_PROBLEM } from '@colonnade/health';
import { isRevocation } from '../auth/revocations.ts';
import type { Telemetry } from '../telemetry.ts';

type Store = Pick<EstateStore, 'listTokens'>;

/**
 * Returns the tokens that will expire, with the time in epoch milliseconds. Short-lived tokens are meant to expire, so
 * they are left out.
 * @throws ColonnadeError `unavailable`
 */
export async function readTokenExpiries(store: Store): Promise<{ id: string; atMs: number }[]> {
  const tokens = (await store.listTokens()).filter((token) => !isRevocation(token));
  return tokens.flatMap(({ id, createdAtMs, expiresAtMs = 0 }) =>
    expiresAtMs > Date.now() && expiresAtMs - createdAtMs > TOKEN_PROBLEM.limits.leftMs
      ? [{ id, atMs: expiresAtMs }]
      : [],
  );
}

/**
 * Updates the metric for tokens that expire soon.
 * @throws ColonnadeError `unavailable`, leaving the metric unchanged
 */
export async function updateTokenExpiryMetric(
  store: Store,
  telemetry: Pick<Telemetry, 'tokensExpiringSoon'>,
): Promise<void> {
  const expiries = await readTokenExpiries(store);
  telemetry.tokensExpiringSoon(
    expiries.filter(({ atMs }) => atMs - Date.now() <= TOKEN_PROBLEM.limits.leftMs),
  );
}
