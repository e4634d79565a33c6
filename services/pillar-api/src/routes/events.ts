import {
  type CallContext,
  ColonnadeError,
  EVENTS_STREAM,
  hooksRetryServiceEvent,
  LIMITS,
  matchesEvent,
  missingRecordErrorOptions,
  parseEventSubject,
  readStoredEvent,
  SERVICE_EVENTS_STREAM,
  serviceEventSubject,
  toColonnadeError,
} from '@colonnade/contracts';
import type { Principal } from '../auth/authenticate.ts';
import { requireEstatePermission, requirePermissionOn } from '../auth/rights.ts';
import { createDisconnectSignal } from '../http/client-disconnect.ts';
import { implement, type Route } from '../http/route.ts';
import { identifySendingService } from '../service-events/accept.ts';
import { buildEventViews, clampToNatsRange, parseSeqCursor } from '../service-events/event-views.ts';
import { createPublishRoute, type PublishRouteDeps } from '../service-events/over-http.ts';
import { getVisibleSinceMs } from '../service-events/visible-since.ts';
import { tracePolledEvents } from '../subscriptions/trace.ts';
import type { RouteDeps } from './deps.ts';
import { requireSubscriber } from './subscriptions.ts';

type PullDeps = Pick<PublishRouteDeps, 'estate'> & Pick<RouteDeps, 'subscriptions'>;

/** The only operations that the `events` role serves. */
export function implementPublishAndPull(deps: PublishRouteDeps & PullDeps): readonly Route[] {
  return [createPublishRoute(deps), ...pullRoutes(deps)];
}

/** Routes for services to publish and pull events, and for their owners to inspect them. */
export function eventRoutes(deps: RouteDeps): readonly Route[] {
  const { estate, bus } = deps;
  return [
    ...implementPublishAndPull(deps),
    implement('GET /events', async ({ principal, query }) => {
      const { match = '*:*', since, cursor, limit: rawLimit = 100 } = query;
      const { subject, sinceMs } = await requireListableEvents(estate, principal, match);
      const limit = Number(rawLimit);
      const stream = match.includes(':') ? SERVICE_EVENTS_STREAM : EVENTS_STREAM;
      const from =
        cursor === undefined && since !== undefined
          ? { time: clampToNatsRange(since) }
          : { afterSeq: parseSeqCursor(cursor) };
      const page = await bus.readStream(stream, {
        from,
        limit: LIMITS.pageRows,
        ...(subject && { subject }),
      });
      const matches = page
        .filter(
          (message) =>
            message.storedAtMs >= sinceMs && matchesEvent(match, parseEventSubject(message.subject)),
        )
        .slice(0, limit);
      const last = (matches.length === limit ? matches : page).at(-1);
      const hasMore =
        last !== undefined &&
        (subject === undefined
          ? last.seq < (await bus.readStreamBounds(stream)).lastSeq
          : last !== page.at(-1) || page.length === LIMITS.pageRows);
      return {
        body: {
          items: await buildEventViews(estate.store, matches),
          next_cursor: hasMore ? String(last.seq) : null,
        },
      };
    }),
    implement('POST /events/:number/retry-hooks', async ({ params, call }) => {
      const seq = Number(params.number);
      const [message] = await bus.readStream(SERVICE_EVENTS_STREAM, {
        from: { afterSeq: seq - 1 },
        limit: 1,
      });
      if (message?.seq === seq) {
        const event = Buffer.from(message.payload).toString();
        await bus.request(hooksRetryServiceEvent, { seq, subject: message.subject, event }, call);
      } else await retryRemovedEvent(bus, seq, call);
      return {};
    }),
  ];
}

/**
 * Returns the part of a stream that a caller may list. A team lists one of its services at a time.
 * @throws ColonnadeError `forbidden`
 */
async function requireListableEvents(
  { store }: RouteDeps['estate'],
  principal: Principal,
  match: string,
): Promise<{ subject?: string; sinceMs: number }> {
  const { estateWide } = principal.access;
  const [service = '', type] = match.split(':');
  const hint = 'a team can list the events of one of its services, with the pattern SERVICE:*';
  if (type === undefined || service === '*') requireEstatePermission(principal.access, 'service:write', hint);
  await requirePermissionOn(principal, 'service:write', { service }, hint);
  if (estateWide.has('service:write')) return { sinceMs: 0 };
  const record = await store.getService(service);
  if (record === undefined)
    throw new ColonnadeError('not_found', 'there is no such service', missingRecordErrorOptions('service'));
  return { subject: serviceEventSubject(service, '>'), sinceMs: getVisibleSinceMs(principal.access, record) };
}

/**
 * Retries an event that has left the stream, using the copy that hook-runner keeps when hooks fail.
 * @throws ColonnadeError `not_found`, or any error from `request`
 */
async function retryRemovedEvent(bus: RouteDeps['bus'], seq: number, call: CallContext): Promise<void> {
  if (seq > (await bus.readStreamBounds(SERVICE_EVENTS_STREAM)).lastSeq)
    throw new ColonnadeError('not_found', 'no service event has this number');
  try {
    await bus.request(hooksRetryServiceEvent, { seq }, call);
  } catch (cause) {
    if (toColonnadeError(cause).code !== 'not_found') throw cause;
    const reason = 'this event has expired or was removed to make room, and hook-runner has no copy';
    const hint =
      'hook-runner discards its copy once the hooks succeed, and "colonnade events dead" then shows the event as retried';
    throw new ColonnadeError('not_found', `${reason}. ${hint}`, { cause });
  }
}

function pullRoutes({ estate, subscriptions }: PullDeps): readonly Route[] {
  const resolveSubscriber = async (principal: Principal) =>
    requireSubscriber((await identifySendingService(estate, principal)).service);
  return [
    implement('POST /events/next', async ({ principal, body = {} }, reply) => {
      const { limit = 10, wait_s: waitS = 0 } = body;
      const subscriber = await resolveSubscriber(principal);
      if (subscriber.wants.webhook !== undefined)
        throw new ColonnadeError('conflict', 'the events of this service are pushed to its webhook');
      const disconnectSignal = createDisconnectSignal(reply);
      const events = await subscriptions.withInbox(subscriber, async (inbox) => {
        const deliveries = await inbox.take(limit, waitS * 1000, disconnectSignal);
        // Check again, because the host may have been revoked during the wait.
        await resolveSubscriber(principal).catch((error) => {
          inbox.requeue(deliveries);
          throw error;
        });
        if (disconnectSignal.aborted) inbox.requeue(deliveries.splice(0));
        return deliveries;
      });
      tracePolledEvents(subscriber.service, events);
      return {
        body: {
          items: events.map(({ payload, ...rest }) => ({ ...rest, event: readStoredEvent(payload) ?? null })),
        },
      };
    }),
    implement('POST /events/ack', async ({ principal, body: { receipts } }) => {
      await subscriptions.withInbox(await resolveSubscriber(principal), (inbox) =>
        inbox.acknowledge(receipts),
      );
      return {};
    }),
    implement('POST /events/reject', async ({ principal, body: { receipts, reason } }) => {
      await subscriptions.reject(await resolveSubscriber(principal), receipts, reason);
      return {};
    }),
    implement('POST /events/delay', async ({ principal, body: { receipts, delay_s: delayS } }) => {
      await subscriptions.withInbox(await resolveSubscriber(principal), (inbox) =>
        inbox.delay(receipts, delayS * 1000),
      );
      return {};
    }),
  ];
}
