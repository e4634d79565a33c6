import type { IncomingPublication } from '@colonnade/bus';
import { ColonnadeError, LIMITS, parseMessage, startCall, workloadTokenSubject } from '@colonnade/contracts';
import type { EstateStore, OutsideServiceRecord } from '@colonnade/estate-store';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import type { Telemetry } from '../telemetry.ts';
import { type AcceptEventDeps, storeEvent, validateOrDeadLetterEvent } from './accept.ts';
import { isBinaryMode, parseBinaryEvent, preserveNumberLiterals } from './http-binding.ts';
import type { NatsIntakeHandlers } from './intake.ts';
import { inPublishSpan } from './trace.ts';

export type NatsIntakeDeps = AcceptEventDeps & {
  store: Pick<EstateStore, 'getService'>;
  eventRates: RateLimiter;
  telemetry: Pick<Telemetry, 'publishesDropped' | 'eventsRefused'>;
};

/**
 * Accepts events that services publish to the exchange, with the same checks and rate limit as `POST /events`. Events
 * that arrive together share one store lookup.
 */
export function createNatsIntakeHandlers(deps: NatsIntakeDeps, budgetMs: number): NatsIntakeHandlers {
  return {
    admit(service) {
      if (!deps.eventRates.take(getRateKey(service)).allowed)
        throw new ColonnadeError(
          'rate_limited',
          'too many events in a minute: wait, or raise EVENTS_PER_MINUTE',
        );
    },
    begin(name) {
      const service = deps.store.getService(name);
      return (publication) => checkPublication(deps, service, publication, budgetMs);
    },
    refused: deps.telemetry.eventsRefused,
    dropped: deps.telemetry.publishesDropped,
  };
}

/** @returns the step that stores the event */
async function checkPublication(
  deps: AcceptEventDeps,
  servicePromise: Promise<OutsideServiceRecord | undefined>,
  publication: IncomingPublication,
  budgetMs: number,
) {
  const { from } = publication;
  const service = await servicePromise;
  if (!service?.enrolmentIds.includes(from.enrolment))
    throw new ColonnadeError('unauthorized', 'the enrollment was revoked');
  const sender = { service, enrolment: from.enrolment, rateKey: getRateKey(service.id) };
  const call = startCall(budgetMs);
  const event = await validateOrDeadLetterEvent(
    deps,
    sender,
    parsePublication(publication),
    call,
    publication.headers,
  );
  return () =>
    inPublishSpan(service.id, event, publication.headers, (tracedEvent) =>
      storeEvent(deps, sender, tracedEvent, call),
    );
}

/**
 * Parses one event, in binary mode or as JSON.
 * @throws ColonnadeError `bad_request`, `unprocessable`, `value_invalid`
 */
function parsePublication({ headers, payload }: IncomingPublication): Value {
  const body = Buffer.from(payload);
  if (isBinaryMode(headers)) return parseBinaryEvent(headers, body);
  const tree = parseMessage(body, { maxBytes: LIMITS.httpBodyBytes });
  if (!Array.isArray(tree)) return preserveNumberLiterals(tree, body);
  throw new ColonnadeError(
    'unprocessable',
    'a NATS message can hold only one event: send them separately, or send the batch to POST /events',
  );
}

function getRateKey(service: string): string {
  return `workload:${workloadTokenSubject({ kind: 'service', service })}`;
}
