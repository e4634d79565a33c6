import { withIssuerVitals } from '@colonnade/identity';
import { withReadiness } from '@colonnade/service-kit/vitals';
import { createOwnVitalsReader } from '../health/own-vitals.ts';
import type { ApiFeature } from './api.ts';
import { type BaseContext, SERVICE } from './base.ts';

/** Answers the other services. Without `api`, the process only answers pings and reports its vitals. */
export async function serveBus(base: BaseContext, api: ApiFeature | undefined): Promise<void> {
  const { stack, config, store, bus, events, health, fitness, signInSetup, onBus } = base;
  const readOwnVitals = withIssuerVitals(
    signInSetup.signInSettings,
    withReadiness(
      health,
      createOwnVitalsReader(config, store, events.countRequests, () => api?.generator.lastPass()),
    ),
    signInSetup.issuerFaults,
  );
  const readVitals = async () => ({ ...(await readOwnVitals()), ...base.dateGuard.vitals() });
  onBus.served = stack.use(
    await bus.serve({ ...SERVICE, readVitals, fitness, onHandled: events.busHandled }, api?.busRoutes ?? []),
  );
}
