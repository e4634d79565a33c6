import { createAffectedMinionsBusRoute } from '../effects/list-affected.ts';
import { createTotalsBusRoute } from '../estate/totals.ts';
import { createGenerateValuesBusRoute } from '../generated-values/generate-route.ts';
import { createIdempotentRequestRunner } from '../http/idempotency.ts';
import { acceptWriteIds } from '../http/write-id.ts';
import { guardRoute, guardWritingBusRoute } from '../installation/guard-routes.ts';
import { guardBusRoute } from '../installation/guards.ts';
import { createIncarnationBusRoute } from '../installation/incarnation-route.ts';
import { secretUseJobs } from '../jobs.ts';
import { createRegisterMinionBusRoute } from '../minions/register-minion.ts';
import { createSecretUseKeeper, type SecretUseKeeper } from '../minions/secret-use-keeper.ts';
import { createMinionReportBusRoutes } from '../minions/states/record.ts';
import { allRoutes } from '../routes/index.generated.ts';
import { createTokenRelister } from '../routes/relist-token.ts';
import type { BaseContext } from './base.ts';
import { addEstateFeature, type EstateFeature } from './estate.ts';
import type { EventsFeature } from './events.ts';
import { addHealthFeature } from './health.ts';
import { addMaintenanceFeature } from './maintenance.ts';

export type ApiFeature = ReturnType<typeof addApiFeature>;

/** Adds everything that a process with the `events` role leaves out. */
export function addApiFeature(base: BaseContext, eventsFeature: EventsFeature) {
  const estate = addEstateFeature(base, eventsFeature);
  const routes = allRoutes({
    ...base,
    ...base.signInSetup,
    ...estate,
    ...eventsFeature,
    ...addMaintenanceFeature(base, estate),
    ...addHealthFeature(base, estate, eventsFeature),
    idempotency: createIdempotentRequestRunner(base.store, base.kms),
  }).map((route) => guardRoute(acceptWriteIds(route, base.store), base.installation));
  const uses = createSecretUseKeeper({
    ...base,
    canWrite: () => base.installation.getFault()?.place !== 'store',
  });
  base.jobs.add(secretUseJobs({ ...base, uses }));
  return { ...estate, routes, uses, busRoutes: listBusRoutes(base, estate, uses) };
}

function listBusRoutes(
  { config, store, bus, kms, keys, auditor, telemetry, installation }: BaseContext,
  { estate, lifecycle, references }: EstateFeature,
  uses: SecretUseKeeper,
) {
  const { minionsPerMaster, minionsPerMinute, minionsAtOnce } = config;
  const limits = { minionsPerMaster, minionsPerMinute, minionsAtOnce };
  const relistToken = createTokenRelister({ estate, kms, keys, auditor });
  const register = createRegisterMinionBusRoute({
    estate,
    keys,
    lifecycle,
    auditor,
    telemetry,
    relistToken,
    ...limits,
  });
  const generate = createGenerateValuesBusRoute({ estate, kms, keys, auditor });
  const writingRoutes = [register, generate, ...createMinionReportBusRoutes(store, bus, estate, uses)];
  return [
    ...writingRoutes.map((route) => guardWritingBusRoute(route, installation)),
    guardBusRoute(createAffectedMinionsBusRoute({ store, references, uses }), installation),
    createTotalsBusRoute(store),
    guardBusRoute(createIncarnationBusRoute(store), installation),
  ];
}
