import {
  type CallContext,
  ColonnadeError,
  formatShortList,
  LIMITS,
  startCall,
  toColonnadeError,
} from '@colonnade/contracts';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import { annotateAudit } from '../estate/audit-annotations.ts';
import type { Estate } from '../estate/estate.ts';
import { decodeInput, type ParsedBody } from '../http/body.ts';
import { enforceRateLimit } from '../http/rate-limit.ts';
import { getOperation, type Route, writeResponse } from '../http/route.ts';
import {
  type AcceptEventDeps,
  identifySendingService,
  type SendingService,
  storeEvent,
  validateOrDeadLetterEvent,
} from './accept.ts';
import { deadLetterServiceEvent } from './dead-letters.ts';
import { parseEventRequest } from './http-binding.ts';
import type { IncomingEvent } from './publish.ts';
import { inPublishSpan } from './trace.ts';

const MAX_LISTED_EVENTS = 10;

const REFUSAL_BUDGET_MS = 5000;

export type PublishRouteDeps = AcceptEventDeps & {
  estate: Pick<Estate, 'store'>;
  eventRates: RateLimiter;
  config: { eventsPerMinute: number };
};

/** `POST /events` accepts one event or a batch, and responds once all of them are in the stream. */
export function createPublishRoute(deps: PublishRouteDeps): Route {
  const operation = getOperation('POST /events');
  const { body: request, answer, floor, query } = operation;
  return {
    operation,
    audit: { request, response: answer, floor, isPublish: true },
    rates: deps.eventRates,
    sizeHint: `an event's data is limited to ${LIMITS.serviceEventBytes} bytes`,
    parse: parseEventRequest,
    onRefused({ principal, error, body }) {
      const isUnread = error.code === 'too_large' && body === '';
      const workload =
        principal.workload?.kind === 'identity' ? principal.workload.identity.workload : undefined;
      if (!isUnread || workload?.kind !== 'service') return undefined;
      return async () => {
        const { service } = await identifySendingService(deps.estate, principal);
        await deadLetterServiceEvent(
          deps.bus,
          service,
          {},
          { reason: 'too_large', error },
          startCall(REFUSAL_BUDGET_MS),
        );
      };
    },
    async run({ body: parsed, headers, query: rawQuery }, reply, principal, call) {
      decodeInput(query, rawQuery);
      const body = (parsed as ParsedBody | undefined)?.tree ?? parseEventRequest(headers, Buffer.alloc(0));
      if (body === undefined) throw new ColonnadeError('bad_request', 'the request needs a JSON body');
      const sender = await identifySendingService(deps.estate, principal);
      const store = (incoming: IncomingEvent) =>
        inPublishSpan(sender.service.id, incoming, headers, async (tracedEvent) => {
          const { seq: _, ...stored } = await storeEvent(deps, sender, tracedEvent, call);
          return { id: tracedEvent.event.id, ...stored };
        });
      if (!Array.isArray(body)) {
        const stored = await store(await validateOrDeadLetterEvent(deps, sender, body, call));
        return writeResponse(reply, answer, { status: stored.duplicate ? 200 : 201, body: stored });
      }
      const maxEvents = Math.min(LIMITS.eventsPerRequest, deps.config.eventsPerMinute);
      if (body.length > maxEvents) {
        const error = new ColonnadeError('too_large', `a batch may have at most ${maxEvents} events`);
        await deadLetterServiceEvent(
          deps.bus,
          sender.service,
          {},
          { reason: 'too_large', error, batch: body },
          call,
        );
        throw error;
      }
      // The request itself already counted as one event.
      if (body.length > 1) enforceRateLimit(deps.eventRates, sender.rateKey, reply, body.length - 1);
      const events = await acceptBatch(deps, sender, body, call);
      annotateAudit({
        'colonnade/events': events.map(({ event }) => `${event.type} ${event.id}`).join('\n'),
      });
      const items = await waitForBatch(events.map(store));
      return writeResponse(reply, answer, {
        status: items.every(({ duplicate }) => duplicate) ? 200 : 201,
        body: { items },
      });
    },
  };
}

/**
 * Only storing an event shows that its ID is taken, so the rest of its batch is stored all the same.
 * @throws ColonnadeError `conflict`, naming the refused events, unless another one failed for a different reason
 */
async function waitForBatch<T>(storing: readonly Promise<T>[]): Promise<T[]> {
  const indexes: number[] = [];
  for (const [index, result] of (await Promise.allSettled(storing)).entries()) {
    if (result.status === 'fulfilled') continue;
    if (toColonnadeError(result.reason).reason !== 'event_id_reused') throw result.reason;
    indexes.push(index);
  }
  if (indexes.length === 0) return await Promise.all(storing);
  const fields = indexes.map((index) => `${index}.id`);
  const positions = formatShortList(
    indexes.map((index) => `event ${index + 1}`),
    MAX_LISTED_EVENTS,
  );
  throw new ColonnadeError(
    'conflict',
    `the batch is stored except for ${positions}, because an earlier event already has the same ID. Give each event its own ID, such as a UUID`,
    { field: fields[0], reason: 'event_id_reused', details: { fields } },
  );
}

async function acceptBatch(
  deps: PublishRouteDeps,
  sender: SendingService,
  batch: readonly Value[],
  call: CallContext,
): Promise<IncomingEvent[]> {
  const events: IncomingEvent[] = [];
  try {
    for (const body of batch)
      events.push(await validateOrDeadLetterEvent(deps, sender, body, call, {}, batch));
    return events;
  } catch (cause) {
    const { code, message, field } = toColonnadeError(cause);
    const index = events.length;
    throw new ColonnadeError(
      code,
      `event ${index + 1} of the batch is refused, so none is stored: ${message}`,
      {
        cause,
        field: field === undefined ? `${index}` : `${index}.${field}`,
      },
    );
  }
}
