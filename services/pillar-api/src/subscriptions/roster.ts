import type { EstateStore } from '@colonnade/estate-store';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';
import { readServices } from './subscriber.ts';

export type RosterStore = Pick<EstateStore, 'snapshot' | 'listServices'>;
export type ServiceRoster = ReadonlyMap<string, { subscription?: string; enrolmentIds: readonly string[] }>;

/**
 * Returns a function that reads the services, by name. The result includes every write made before the call, and is the
 * same object for as long as the estate's clock has not moved.
 */
export function createRosterReader(store: RosterStore): () => Promise<ServiceRoster> {
  let cached: { version: string; roster: ServiceRoster } | undefined;
  let lastRead: Promise<unknown> = Promise.resolve();
  const read = async (): Promise<ServiceRoster> => {
    const { clock } = await readClockAndChangedKeys(store, undefined);
    const version = `${clock.incarnation} ${clock.tick}`;
    if (cached?.version !== version)
      cached = {
        version,
        roster: new Map((await readServices(store)).map((service) => [service.id, service])),
      };
    return cached.roster;
  };
  return () => {
    // Take turns, so that an older result never follows a newer one.
    const reading = lastRead.then(read, read);
    lastRead = reading;
    return reading;
  };
}
