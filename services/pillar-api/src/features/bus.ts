import { withIssuerVitals } from '@colonnade/identity';
import { withReadinessVitals } from '@colonnade/service-kit/vitals';
import { createOwnVitalsReader } from '../health/own-vitals.ts';
import type { ApiFeature } from './api.ts';
import { type BaseContext, SERVICE } from './base.ts';

/** Answers the other services. Without `api`, the process only answers pings and reports its vitals. */
export async function serveBus(base: BaseContext, api: ApiFeature | undefined): Promise<void> {
  const { stack, config, store, bus, telemetry, health, fitness, signInSetup, busState } = base;
  const readOwnVitals = withIssuerVitals(
    signInSetup.signInSettings,
    withReadinessVitals(
      health,
      createOwnVitalsReader(config, store, telemetry.countRequests, () => api?.generator.getLastPass()),
    ),
    signInSetup.issuerProblems,
  );
  const readVitals = async () => ({
    ...(await readOwnVitals()),
    ...base.dateGuard.vitals(),
    installation_fault: base.installation.getFault(),
    changing_grains: api?.changingGrains.list(),
  });
  const onHandled = telemetry.busRequestHandled;
  busState.served = stack.use(
    await bus.serve({ ...SERVICE, readVitals, fitness, onHandled }, api?.busRoutes ?? []),
  );
}
