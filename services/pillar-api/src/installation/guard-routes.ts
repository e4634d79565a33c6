// Refuses writes while the store is lost or foreign, because they would stay behind in it.
import type { BusRoute } from '@colonnade/bus';
import type { OperationName } from '@colonnade/contracts';
import type { OpenRoute, Route } from '../http/route.ts';
import { toRefusal } from './compare.ts';
import type { InstallationMonitor } from './monitor.ts';

/** Every other operation that isn't a GET counts as a write. */
const WORKS_WITH_ANY_STORE: ReadonlySet<string> = new Set<OperationName>([
  // These only read.
  'POST /collections/:id/rule/preview',
  'POST /estate-files/plan',
  'POST /explain/preview',
  'POST /minions/preview',
  'POST /pillars/:pid/reveal',
  'POST /pillars/list',
  'POST /pillars/search',
  'POST /services/:id/webhook-secret',
  // An operator needs to sign in to recover, and a workload's token is never stored.
  'POST /sign-in',
  'POST /sign-in/device',
  'DELETE /sign-in',
  'POST /identity/renew',
  'POST /identity/token',
  // These go to the streams, whose guard tells the service to try again.
  'POST /events',
  'POST /events/ack',
  'POST /events/delay',
  'POST /events/next',
  'POST /events/reject',
  // Only its content shows whether an import recovers the store, so `watchImport` decides.
  'POST /import',
]);

export function guardRoute(route: Route | OpenRoute, monitor: InstallationMonitor): Route | OpenRoute {
  const { method, name } = route.operation;
  if (method === 'GET' || WORKS_WITH_ANY_STORE.has(name)) return route;
  const guard =
    <Args extends unknown[], Result>(run: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result> => {
      await monitor.requireWritableStore();
      return await run(...args);
    };
  return 'runOpen' in route
    ? { ...route, runOpen: guard(route.runOpen) }
    : { ...route, run: guard(route.run) };
}

/** The other services treat this refusal like an outage of pillar-api. */
export function guardWritingBusRoute(route: BusRoute, monitor: InstallationMonitor): BusRoute {
  return {
    ...route,
    async handle(message, call) {
      const fault = monitor.getFault();
      if (fault?.place === 'store') throw toRefusal('unavailable', fault);
      return await route.handle(message, call);
    },
  };
}
