import { checkExpiry } from '@colonnade/bus/check-expiry';
import { HEALTH_CHECKS, type HealthFinding } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isRevocation } from '../auth/revocations.ts';
import { recordCredentialMetadata } from '../identity/credentials.ts';
import type { Telemetry } from '../telemetry.ts';
import type { HealthEvidence } from './evidence.ts';

type Store = Pick<EstateStore, 'listTokens'>;

/**
 * Returns the tokens that will expire, with the time in epoch milliseconds. Short-lived tokens are meant to expire, so
 * they are left out.
 * @throws ColonnadeError `unavailable`
 */
async function readTokenExpiries(store: Store): Promise<{ id: string; atMs: number }[]> {
  const tokens = (await store.listTokens()).filter((token) => !isRevocation(token));
  return tokens.flatMap(({ id, createdAtMs, expiresAtMs = 0 }) =>
    expiresAtMs > Date.now() && expiresAtMs - createdAtMs > HEALTH_CHECKS.token.limits.leftMs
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
    expiries.filter(({ atMs }) => atMs - Date.now() <= HEALTH_CHECKS.token.limits.leftMs),
  );
}

export async function checkTokenExpiry({ store }: HealthEvidence): Promise<HealthFinding[]> {
  const expiries = await readTokenExpiries(store);
  return expiries.map(({ id, atMs }) => ({ ...checkExpiry('token', id, atMs), permission: 'token:read' }));
}

export async function checkMasterTokenExpiry({
  store,
  telemetry,
  vitals,
}: HealthEvidence): Promise<HealthFinding[]> {
  const findings: HealthFinding[] = [];
  const uses = vitals
    .flatMap((report) => report.master_tokens)
    .sort((a, b) => (a.used_at_ms ?? 0) - (b.used_at_ms ?? 0));
  const inUse = new Map(uses.map((token) => [token.id, token]));
  for (const { master, id, ends_at_ms, used_at_ms: usedAtMs } of inUse.values()) {
    const isValid = (await store.getMaster(master))?.tokenIds.includes(id);
    if (!isValid) continue;
    findings.push(checkExpiry('master_token', `${id} of the master ${master}`, ends_at_ms));
    // Only the mergers see these tokens, and they forget them at a restart. The report doesn't wait for the write.
    if (usedAtMs !== undefined)
      void recordCredentialMetadata(store, telemetry, {
        master,
        id,
        kind: 'token',
        expiresAtMs: ends_at_ms,
        usedAtMs,
      });
  }
  return findings;
}
