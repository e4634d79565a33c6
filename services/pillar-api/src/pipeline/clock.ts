import type { Clock, EstateStore } from '@colonnade/estate-store';
import { readChanges } from '../estate/read-snapshot.ts';

/**
 * The latest store clock that this process has seen. It is safe to use a stale clock, since at worst that costs a
 * retry.
 */
export type KnownClock = {
  /** Returns the cached clock, reading the store only on the first call. */
  recall(): Promise<Clock>;
  read(): Promise<Clock>;
  note(clock: Clock): void;
};

export function createKnownClock(store: Pick<EstateStore, 'snapshot'>): KnownClock {
  let known: Clock | undefined;
  const note = (clock: Clock) => {
    if (known?.incarnation !== clock.incarnation || known.tick < clock.tick) known = clock;
  };
  const read = async () => {
    const { clock } = await readChanges(store);
    note(clock);
    return clock;
  };
  return { note, read, recall: async () => known ?? (await read()) };
}
