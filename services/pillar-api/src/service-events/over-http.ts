import { type Call, ColonnadeError, LIMITS, toColonnadeError } from '@colonnade/contracts';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import type { Estate } from '../estate/estate.ts';
import { decodeInput, type ParsedBody } from '../http/body.ts';
import { limitRate } from '../http/rates.ts';
import { operationOf, type Route, writeAnswer } from '../http/route.ts';
import { type AcceptParts, acceptEvent, callingService, type Sender, storeEvent } from './accept.ts';
import { readEventRequest } from './http-binding.ts';
import type { Incoming } from './publish.ts';
import { inPublishSpan } from './trace.ts';

export type PublishParts = AcceptParts & {
  estate: Pick<Estate, 'store'>;
  eventRates: RateLimiter;
  config: { eventsPerMinute: number };
};

/** `POST /events` accepts one event or a batch, and responds once all of them are in the stream. */
export function publishRoute(deps: PublishParts): Route {
  const operation = operationOf('POST /events');
  const { body: request, answer, floor, query } = operation;
  return {
    operation,
    audit: { request, response: answer, floor, isPublish: true },
    rates: deps.eventRates,
    sizeHint: `an event's data is limited to ${LIMITS.serviceEventBytes} bytes`,
    parse: readEventRequest,
    async run({ body: parsed, headers, query: rawQuery }, reply, principal, call) {
      decodeInput(query, rawQuery);
      const body = (parsed as ParsedBody | undefined)?.tree ?? readEventRequest(headers, Buffer.alloc(0));
      if (body === undefined) throw new ColonnadeError('bad_request', 'the request needs a JSON body');
      const sender = await callingService(deps.estate, principal);
      const store = (incoming: Incoming) =>
        inPublishSpan(sender.service.id, incoming, headers, async (tracedEvent) => {
          const { seq: _, ...stored } = await storeEvent(deps, sender, tracedEvent, call);
          return { id: tracedEvent.event.id, ...stored };
        });
      if (!Array.isArray(body)) {
        const stored = await store(await acceptEvent(deps, sender, body, call));
        return writeAnswer(reply, answer, { status: stored.duplicate ? 200 : 201, body: stored });
      }
      const maxEvents = Math.min(LIMITS.eventsPerRequest, deps.config.eventsPerMinute);
      if (body.length > maxEvents)
        throw new ColonnadeError('too_large', `a batch may have at most ${maxEvents} events`);
      // The request itself already counted as one event.
      if (body.length > 1) limitRate(deps.eventRates, sender.rateKey, reply, body.length - 1);
      const items = await Promise.all((await acceptBatch(deps, sender, body, call)).map(store));
      return writeAnswer(reply, answer, {
        status: items.every(({ duplicate }) => duplicate) ? 200 : 201,
        body: { items },
      });
    },
  };
}

async function acceptBatch(
  deps: PublishParts,
  sender: Sender,
  batch: readonly Value[],
  call: Call,
): Promise<Incoming[]> {
  const events: Incoming[] = [];
  try {
    for (const body of batch) events.push(await acceptEvent(deps, sender, body, call));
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
