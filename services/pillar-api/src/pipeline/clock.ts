import type { Clock, EstateStore } from '@colonnade/estate-store';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';

/**
 * The latest store clock that this process has seen. It is safe to use a stale clock, since at worst that costs a
 * retry.
 */
export type ClockCache = {
  /** Returns the cached clock, reading the store only on the first call. */
  getCached(): Promise<Clock>;
  read(): Promise<Clock>;
  record(clock: Clock): void;
};

export function createClockCache(store: Pick<EstateStore, 'snapshot'>): ClockCache {
  let cached: Clock | undefined;
  const record = (clock: Clock) => {
    if (cached?.incarnation !== clock.incarnation || cached.tick < clock.tick) cached = clock;
  };
  const read = async () => {
    const { clock } = await readClockAndChangedKeys(store);
    record(clock);
    return clock;
  };
  return { record, read, getCached: async () => cached ?? (await read()) };
}
