import type { Clock, EstateStore, PillarRecord } from '@colonnade/estate-store';
import { readPartialSnapshot } from './read-snapshot.ts';

type Store = Pick<EstateStore, 'snapshot'>;
type Scopes = ReadonlyMap<string, readonly PillarRecord[]>;
/** The scopes were current at the clock, and are ordered from the least to the most recently used. */
type Cache = { clock: Clock | undefined; scopes: Scopes };

/** Smaller scopes are quick to read, and there are far more of them. */
const MIN_CACHED_PILLARS = 200;
const MAX_CACHED_PILLARS = 20_000;

const caches = new WeakMap<Store, Cache>();

/**
 * Reads the current pillars of scopes. It keeps the large ones, such as a master's lookup secrets, until any process
 * changes them. A rewrap may go unnoticed, so don't decrypt or write back what this returns.
 */
export async function readScopesCached(store: Store, names: readonly string[]): Promise<Scopes> {
  const cache = caches.get(store) ?? { clock: undefined, scopes: new Map() };
  const read = (scopes: readonly string[]) => readPartialSnapshot(store, { since: cache.clock, scopes });
  let snapshot = await read(names.filter((name) => !cache.scopes.has(name)));
  const isCurrent = (name: string) =>
    snapshot.changed !== 'all' && !snapshot.changed.includes(`scope:${name}`);
  if (names.some((name) => cache.scopes.has(name) && !isCurrent(name))) snapshot = await read(names);

  const kept = new Map([...cache.scopes].filter(([name]) => isCurrent(name)));
  const scopes = new Map(names.map((name) => [name, kept.get(name) ?? snapshot.scopes.get(name) ?? []]));
  for (const [name, pillars] of scopes) {
    kept.delete(name);
    if (pillars.length >= MIN_CACHED_PILLARS) kept.set(name, pillars);
  }
  let count = kept.values().reduce((sum, pillars) => sum + pillars.length, 0);
  for (const [name, pillars] of kept) {
    if (count <= MAX_CACHED_PILLARS) break;
    kept.delete(name);
    count -= pillars.length;
  }
  caches.set(store, { clock: kept.size === 0 ? undefined : snapshot.clock, scopes: kept });
  return scopes;
}
