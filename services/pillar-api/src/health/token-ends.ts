import { LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { isRevocation } from '../auth/revocations.ts';
import type { Events } from '../telemetry.ts';

type Store = Pick<EstateStore, 'listTokens'>;

/**
 * The tokens that will expire, with that time in milliseconds since 1970. A token made for a few days is meant to end, and is left out.
 * @throws ColonnadeError `unavailable`
 */
export async function readTokenEnds(store: Store): Promise<{ id: string; atMs: number }[]> {
  const tokens = (await store.listTokens()).filter((token) => !isRevocation(token));
  return tokens.flatMap(({ id, createdAtMs, expiresAtMs = 0 }) =>
    expiresAtMs > Date.now() && expiresAtMs - createdAtMs > LIMITS.healthWarningMs
      ? [{ id, atMs: expiresAtMs }]
      : [],
  );
}

/** Sets the metric of the tokens that expire soon. @throws ColonnadeError `unavailable`; the metric then stays as it was */
export async function measureTokenEnds(store: Store, events: Pick<Events, 'tokensEndSoon'>): Promise<void> {
  const ends = await readTokenEnds(store);
  events.tokensEndSoon(ends.filter(({ atMs }) => atMs - Date.now() <= LIMITS.healthWarningMs));
}
