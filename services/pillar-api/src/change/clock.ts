import type { Clock, EstateStore } from '@colonnade/estate-store';
import { readChanges } from '../estate/read-snapshot.ts';

/**
 * The latest store clock that this process has seen. A stale reading is a safe basis, since at worst it costs a retry.
 */
export type KnownClock = {
  /** Reads the store only the first time. */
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
