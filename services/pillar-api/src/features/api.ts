import { totalsRoute } from '../estate/totals.ts';
import { generateRoute } from '../generated/generate-route.ts';
import { createIdempotency } from '../http/idempotency.ts';
import { listTouchedRoute } from '../minions/list-touched.ts';
import { registerMinionRoute } from '../minions/register-minion.ts';
import { reportRoutes } from '../minions/states/record.ts';
import { allRoutes } from '../routes/index.generated.ts';
import type { Base } from './base.ts';
import { addEstate, type EstateFeature } from './estate.ts';
import type { EventsFeature } from './events.ts';
import { addHealth } from './health.ts';
import { addUpkeep } from './upkeep.ts';

export type ApiFeature = ReturnType<typeof addApi>;

/** Adds everything that a process with the `eventsFeature` role leaves out. */
export function addApi(base: Base, eventsFeature: EventsFeature) {
  const estate = addEstate(base);
  const routes = allRoutes({
    ...base,
    ...base.signInSetup,
    ...estate,
    ...eventsFeature,
    ...addUpkeep(base, estate),
    ...addHealth(base, estate, eventsFeature),
    idempotency: createIdempotency(base.store, base.kms),
  });
  return { ...estate, routes, busRoutes: listBusRoutes(base, estate) };
}

function listBusRoutes(
  { config, store, bus, kms, keys, auditor, events }: Base,
  { estate, lifecycle }: EstateFeature,
) {
  const { minionsPerMaster, minionsPerMinute } = config;
  const limits = { minionsPerMaster, minionsPerMinute };
  const register = registerMinionRoute({ estate, keys, lifecycle, auditor, events, ...limits });
  const generate = generateRoute({ estate, kms, keys, auditor });
  return [register, generate, listTouchedRoute(store), totalsRoute(store), ...reportRoutes(store, bus)];
}
