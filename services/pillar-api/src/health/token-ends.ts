import { LIMITS } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { repeat } from '@colonnade/service-kit';
import { isRevocation } from '../auth/revocations.ts';
import type { Events } from '../telemetry.ts';

type Store = Pick<EstateStore, 'listTokens'>;

const EVERY_MS = 5 * 60_000;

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

/** Keeps the metric of the tokens that expire soon. While the store is away, the metric stays as it was. */
export function watchTokenEnds(store: Store, events: Pick<Events, 'tokensEndSoon'>): AsyncDisposable {
  const isSoon = ({ atMs }: { atMs: number }) => atMs - Date.now() <= LIMITS.healthWarningMs;
  const watch = repeat(EVERY_MS, async () => {
    const ends = await readTokenEnds(store).catch(() => undefined);
    if (ends !== undefined) events.tokensEndSoon(ends.filter(isSoon));
  });
  watch.now();
  return watch;
}
