import { implement, type Route } from '../http/route.ts';
import { readCredentials } from '../identity/credentials.ts';
import { findNewestEvents } from '../service-events/newest.ts';
import { seqOfCursor, viewEvents } from '../service-events/pages.ts';
import { listRefusals } from '../service-events/refusals.ts';
import { viewCredential } from './masters.ts';
import type { Parts } from './parts.ts';
import { serviceRecords } from './services.ts';

/** Routes that show what a service has been doing. */
export function serviceActivityRoutes({ estate, bus }: Parts): readonly Route[] {
  const services = serviceRecords(estate);
  return [
    implement('GET /services/:id/events', async (input) => {
      const { id } = await services.find(input);
      const { search, cursor } = input.query;
      const fromSeq = cursor === undefined ? undefined : seqOfCursor(cursor);
      const { found, nextSeq } = await findNewestEvents(bus, id, search, fromSeq);
      return {
        body: { items: await viewEvents(estate.store, found), next_cursor: nextSeq?.toString() ?? null },
      };
    }),
    implement('GET /services/:id/refusals', async (input) => ({
      body: { items: await listRefusals(bus, await services.find(input)) },
    })),
    implement('GET /services/:id/enrolments', async (input) => {
      const { enrolmentIds } = await services.find(input);
      return { body: { items: (await readCredentials(estate.store, enrolmentIds)).map(viewCredential) } };
    }),
  ];
}
