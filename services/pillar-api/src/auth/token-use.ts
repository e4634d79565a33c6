import type { ApiTokenRecord, EstateStore } from '@colonnade/estate-store';

/** Between two notes of the same token's use: reads must not become writes. */
const EVERY_MS = 60_000;
/** The most tokens that are remembered. Beyond that they are forgotten. */
const REMEMBERED = 10_000;

/** Notes the uses of API tokens in the background, each at most once a minute. A note that fails is dropped. */
export function createTokenUse(store: Pick<EstateStore, 'noteTokenUse'>) {
  const triedAtMs = new Map<string, number>();
  return (token: Pick<ApiTokenRecord, 'id' | 'lastUsedAtMs'>, nowMs: number): void => {
    const lastMs = Math.max(token.lastUsedAtMs ?? 0, triedAtMs.get(token.id) ?? 0);
    if (nowMs - lastMs < EVERY_MS) return;
    if (triedAtMs.size >= REMEMBERED) triedAtMs.clear();
    triedAtMs.set(token.id, nowMs);
    // Readiness and the request itself report a store that is away.
    store.noteTokenUse(token.id, nowMs).catch(() => {});
  };
}
