import type { BenchOptions, BenchRow } from '../figure.ts';
import {
  createNatsSender,
  NO_EVENT_RATE_LIMIT,
  registerServiceRing,
  startEventStack,
} from '../support/event-services.ts';
import { startExtraInstances } from '../support/extra-instances.ts';
import { measureScaling } from './measure-scaling.ts';

const SUBSCRIBERS = 48;

/** Measures events from publisher to subscriber, through processes that have the `events` role. */
export async function measureDeliveryScaling(options: BenchOptions): Promise<BenchRow[]> {
  await using resources = new AsyncDisposableStack();
  const { stack } = resources.use(await startEventStack({ ...NO_EVENT_RATE_LIMIT, API_ROLE: 'api' }));
  const instances = await startExtraInstances(resources, stack.api, 4, { API_ROLE: 'events' });
  const send = await createNatsSender(resources, await registerServiceRing(stack, SUBSCRIBERS));
  let sentCount = 0;
  return await measureScaling(options, {
    what: `events delivered, ${SUBSCRIBERS} subscribers`,
    instances,
    callersPerInstance: 48,
    counter: 'colonnade_api_events_delivered_total',
    token: stack.secrets.adminToken,
    request: () => send(sentCount++),
  });
}
