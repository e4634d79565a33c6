import { implement, type Route } from '../http/route.ts';
import { readCredentialMetadata } from '../identity/credentials.ts';
import { buildEventViews, parseSeqCursor } from '../service-events/event-views.ts';
import { findNewestEvents } from '../service-events/newest-events.ts';
import { listRefusedEvents } from '../service-events/refused-events.ts';
import { getVisibleSinceMs } from '../service-events/visible-since.ts';
import type { RouteDeps } from './deps.ts';
import { toCredentialView } from './masters.ts';
import { createServiceHandlers } from './services.ts';

/** Routes that show what a service has been doing. */
export function serviceActivityRoutes({ estate, bus }: RouteDeps): readonly Route[] {
  const services = createServiceHandlers(estate);
  return [
    implement('GET /services/:id/events', async (input) => {
      const service = await services.find(input);
      const { search, cursor } = input.query;
      const fromSeq = cursor === undefined ? undefined : parseSeqCursor(cursor);
      const sinceMs = getVisibleSinceMs(input.principal.access, service);
      const { messages, nextSeq } = await findNewestEvents(bus, service.id, search, fromSeq, sinceMs);
      return {
        body: {
          items: await buildEventViews(estate.store, messages),
          next_cursor: nextSeq?.toString() ?? null,
        },
      };
    }),
    implement('GET /services/:id/refusals', async (input) => ({
      body: await listRefusedEvents(bus, await services.find(input), input.principal.access),
    })),
    implement('GET /services/:id/enrolments', async (input) => {
      const { enrolmentIds } = await services.find(input);
      return {
        body: { items: (await readCredentialMetadata(estate.store, enrolmentIds)).map(toCredentialView) },
      };
    }),
  ];
}
