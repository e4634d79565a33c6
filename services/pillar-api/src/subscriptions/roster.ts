import type { EstateStore } from '@colonnade/estate-store';
import { readChanges } from '../estate/read-snapshot.ts';
import { readServices } from './subscriber.ts';

export type RosterStore = Pick<EstateStore, 'snapshot' | 'listServices'>;
export type Roster = ReadonlyMap<string, { subscription?: string; enrolmentIds: readonly string[] }>;

/**
 * Returns a function that reads the services, by name. The result includes every write made before the call, and is the
 * same object for as long as the estate's clock has not moved.
 */
export function watchRoster(store: RosterStore): () => Promise<Roster> {
  let known: { at: string; roster: Roster } | undefined;
  let last: Promise<unknown> = Promise.resolve();
  const read = async (): Promise<Roster> => {
    const { clock } = await readChanges(store, undefined);
    const at = `${clock.incarnation} ${clock.tick}`;
    if (known?.at !== at)
      known = { at, roster: new Map((await readServices(store)).map((one) => [one.id, one])) };
    return known.roster;
  };
  return () => {
    // Take turns, so that an older result never follows a newer one.
    const reading = last.then(read, read);
    last = reading;
    return reading;
  };
}
