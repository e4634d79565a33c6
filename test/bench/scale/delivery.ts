import type { BenchOptions, Row } from '../figure.ts';
import { NO_RATE_LIMIT, overNats, registerRing, startEventStack } from '../parts/event-services.ts';
import { startSiblings } from '../parts/siblings.ts';
import { measureSubject } from './subject.ts';

const SUBSCRIBERS = 48;

/** Measures events from publisher to subscriber, through processes that have the `events` role. */
export async function measureDelivery(options: BenchOptions): Promise<Row[]> {
  await using resources = new AsyncDisposableStack();
  const { stack } = resources.use(await startEventStack({ ...NO_RATE_LIMIT, API_ROLE: 'api' }));
  const instances = await startSiblings(resources, stack.api, 4, { API_ROLE: 'events' });
  const send = await overNats(resources, await registerRing(stack, SUBSCRIBERS));
  let sentCount = 0;
  return await measureSubject(options, {
    what: `events delivered, ${SUBSCRIBERS} subscribers`,
    instances,
    callersEach: 48,
    counter: 'colonnade_api_events_delivered_total',
    token: stack.secrets.adminToken,
    ask: () => send(sentCount++),
  });
}
