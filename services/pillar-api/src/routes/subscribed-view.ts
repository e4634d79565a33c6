import { ColonnadeError, matchesEvent, may, type Teams, type zServiceView } from '@colonnade/contracts';
import type { z } from 'zod';
import type { Estate } from '../estate/estate.ts';
import { buildEtag } from '../http/etag.ts';
import { getEventTypes } from '../service-events/event-types.ts';
import { toSubscriber } from '../subscriptions/subscriber.ts';
import { getTeamRights } from '../subscriptions/team-rights.ts';

/**
 * Shows a publisher to another service, which sees only the types that it receives.
 * @throws ColonnadeError `forbidden` if there are none, which doesn't say whether the publisher exists
 */
export async function readSubscribedView(
  estate: Estate,
  teams: Teams,
  reader: string,
  service: string,
): Promise<z.output<typeof zServiceView>> {
  const { store } = estate;
  const [record, publisher] = await Promise.all([store.getService(reader), store.getService(service)]);
  const subscriber = record && toSubscriber(record);
  const teamRights = subscriber && getTeamRights(teams, subscriber);
  if (subscriber && publisher && (!teamRights || may(teamRights, 'estate:read', { service }, () => []))) {
    const types = getEventTypes(publisher).filter(({ type }) =>
      subscriber.wants.events.some((pattern) => matchesEvent(pattern, { service, type })),
    );
    const { tick } = publisher;
    const etag = buildEtag(service, await estate.incarnation(), tick);
    if (types.length > 0) return { id: service, types, enrolment_ids: [], clock: tick, etag };
  }
  throw new ColonnadeError(
    'forbidden',
    `a service can read only the types that it subscribes to, and ${reader} receives none from this one`,
  );
}
