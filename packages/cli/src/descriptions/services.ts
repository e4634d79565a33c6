import type { OperationResponse } from '@colonnade/api-client';
import { valueToYaml } from '@colonnade/value';
import { readSubscription, type Subscription } from '../resources/subscribers.ts';
import type { Session } from '../session.ts';
import {
  awaitOptionalDetails,
  type RecordDescription,
  undefinedIfEmpty,
} from '../terminal/record-description.ts';
import { formatAge, formatAgeAndTime } from '../terminal/times.ts';

export async function describeService(
  service: OperationResponse<'GET /services/:id'>,
  session: Session,
): Promise<RecordDescription> {
  const { id, types, enrolment_ids } = service;
  const state = await awaitOptionalDetails(session.out, 'its backlog', readSubscription(session, service));
  const schemas = types.map(({ type, schema }) => [
    `schema of ${type}`,
    schema === undefined ? undefined : valueToYaml(schema),
  ]);
  return {
    fields: {
      service: id,
      publishes: undefinedIfEmpty(types.map(({ type }) => type)) ?? 'nothing',
      receives: service.subscription?.events ?? 'nothing',
      collections: undefinedIfEmpty(service.collections ?? []),
      ...(state && describeSubscription(id, state).fields),
    },
    blocks: Object.fromEntries(schemas),
    tables: [enrolment_ids.map((enrollmentId) => ({ ENROLLMENT: enrollmentId }))],
  };
}

export function describeSubscription(service: string, subscription: Subscription): RecordDescription {
  const { last_error, last_error_at, dead_letters: deadLetters } = subscription;
  return {
    fields: {
      service,
      delivery: describeEventDeliveryStatus(subscription),
      receives: subscription.events,
      scope: subscription.scope,
      'limited to team': subscription.team,
      webhook: subscription.webhook,
      'previous secret expires': formatAgeAndTime(subscription.previous_secret_expires_at),
      resumes: formatAgeAndTime(subscription.paused_until),
      'last success': formatAgeAndTime(subscription.last_success_at),
      'last error': last_error_at === undefined ? last_error : `${formatAge(last_error_at)}: ${last_error}`,
      waiting: subscription.waiting,
      'waiting for room': subscription.waiting_in_streams || undefined,
      'first expires': formatAgeAndTime(subscription.first_expires_at),
      unacknowledged: subscription.unacknowledged,
      'dead letters':
        deadLetters > 0 ? `${deadLetters}; see "colonnade events dead --subscriber ${service}"` : deadLetters,
    },
  };
}

/** Says how a subscriber gets its events, and what keeps them from arriving. */
export function describeEventDeliveryStatus(subscription: Subscription): string {
  const { webhook, paused_until, is_full, last_error_at = '', last_success_at = '' } = subscription;
  const problems = paused_until ? ['paused'] : last_error_at > last_success_at ? ['failing'] : [];
  return [webhook === undefined ? 'inbox' : 'webhook', ...problems, ...(is_full ? ['full'] : [])].join(', ');
}
