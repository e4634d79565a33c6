import type { EstateStore } from '@colonnade/estate-store';
import { type HealthQueries, TOKEN_PROBLEM } from '@colonnade/health';
import { isRevocation } from '../auth/revocations.ts';
import type { Telemetry } from '../telemetry.ts';

type Store = Pick<EstateStore, 'listTokens'>;

/**
 * Returns the tokens that will expire, with the time in epoch milliseconds. Short-lived tokens are meant to expire, so
 * they are left out, unless a master depends on them.
 * @throws ColonnadeError `unavailable`
 */
export async function readTokenExpiries(store: Store): ReturnType<HealthQueries['readTokenExpiries']> {
  const tokens = (await store.listTokens()).filter((token) => !isRevocation(token));
  return tokens.flatMap(
    ({ id, createdAtMs, expiresAtMs: atMs = 0, lastUsedAtMs: usedAtMs, inventoriesOf }) => {
      const lifetimeMs = atMs - createdAtMs;
      const leftMs = atMs - Date.now();
      const isEndingForMaster =
        inventoriesOf !== undefined &&
        usedAtMs !== undefined &&
        leftMs <= TOKEN_PROBLEM.limits.urgentShare * lifetimeMs;
      return leftMs > 0 && (lifetimeMs > TOKEN_PROBLEM.limits.leftMs || isEndingForMaster)
        ? [{ id, atMs, lifetimeMs, usedAtMs, inventoriesOf }]
        : [];
    },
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
