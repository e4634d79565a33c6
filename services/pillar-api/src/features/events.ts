import { SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import { createRateLimiter } from '@colonnade/service-kit/rate-limiter';
import { eventJobs } from '../jobs.ts';
import { createSchemaEngine } from '../schemas/schema-engine.ts';
import { createEventLoopPacer } from '../service-events/pace.ts';
import {
  createStreamCapacityManager,
  type StreamCapacityManager,
} from '../service-events/stream-capacity.ts';
import { createExchangeGateway } from '../subscriptions/exchange.ts';
import type { BaseContext } from './base.ts';

export type EventsFeature = ReturnType<typeof addEventsFeature>;

/** Adds the events that services publish, and the delivery of events to subscribers. */
export function addEventsFeature(base: BaseContext) {
  const { stack, config, jobStore, bus, jobs } = base;
  // Events have their own thread, so that a burst of them cannot crowd out the schemas of pillars.
  const eventSchemas = stack.use(
    createSchemaEngine({ maxWaiting: 2048, maxWaitingPerCaller: 512, batchSize: 64 }),
  );
  const eventRates = createRateLimiter({ perMinute: config.eventsPerMinute, burst: config.eventsPerMinute });
  const streamCapacity: StreamCapacityManager = createStreamCapacityManager({
    bus,
    readInboxes: (streamEnds) => subscriptions.readInboxReaders(streamEnds),
    wake: () => jobs.wake('makeRoom'),
    requestBudgetMs: config.requestBudgetMs,
    teams: base.signInSetup.signInSettings?.teams,
  });
  const onEventStored = (): void => subscriptions.announceStored(SERVICE_EVENTS_STREAM);
  const deps = { streamCapacity, eventSchemas, eventRates, pace: createEventLoopPacer(), onEventStored };
  const subscriptions = stack.use(createExchangeGateway(config, { ...base, ...deps }));
  const wakeDelivery = (): void => jobs.wake('deliverEvents');
  jobs.add(eventJobs({ ...base, streamCapacity, store: jobStore, subscriptions, wakeDelivery }));
  return {
    ...deps,
    subscriptions,
    async stop(): Promise<void> {
      const stopping = [jobs.stop('connectExchange'), jobs.stop('deliverEvents')];
      await Promise.all([...stopping, subscriptions[Symbol.asyncDispose]()]);
    },
  };
}
