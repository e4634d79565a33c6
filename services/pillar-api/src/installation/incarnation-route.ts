import { type BusRoute, createBusRoute } from '@colonnade/bus';
import { estateGetIncarnation } from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { readClockAndChangedKeys } from '../estate/read-snapshot.ts';

/** Lets a merger check that it reads the store that pillar-api writes. */
export function createIncarnationBusRoute(store: Pick<EstateStore, 'snapshot'>): BusRoute {
  return createBusRoute(estateGetIncarnation, async () => ({
    incarnation: (await readClockAndChangedKeys(store)).clock.incarnation,
  }));
}
