import { isFromFuture } from '@colonnade/contracts';
import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';

/** Record a token's use at most this often, so that not every read causes a write. */
const RECORD_INTERVAL_MS = 60_000;
/** The maximum number of tokens to track. The map is cleared when it reaches this size. */
const MAX_TRACKED_TOKENS = 10_000;

/** Records the last use of each API token in the background, at most once a minute. Failed writes are dropped. */
export function createTokenUseRecorder(store: Pick<EstateStore, 'recordTokenUse'>) {
  const triedAtMs = new Map<string, number>();
  return (
    token: Pick<ApiTokenRecord, 'id' | 'lastUsedAtMs'> & { expiresAtMs?: number | undefined },
    nowMs: number,
  ): void => {
    const times = [token.lastUsedAtMs ?? 0, triedAtMs.get(token.id) ?? 0];
    const lastMs = Math.max(0, ...times.filter((ms) => !isFromFuture(ms, nowMs)));
    const { expiresAtMs = 0 } = token;
    const isFirstSinceExpiry = lastMs < expiresAtMs && expiresAtMs <= nowMs;
    if (nowMs - lastMs < RECORD_INTERVAL_MS && !isFirstSinceExpiry) return;
    if (triedAtMs.size >= MAX_TRACKED_TOKENS) triedAtMs.clear();
    triedAtMs.set(token.id, nowMs);
    // Ignore the error: the readiness check and the request itself already report an unreachable store.
    store.recordTokenUse(token.id, nowMs).catch(() => {});
  };
}
