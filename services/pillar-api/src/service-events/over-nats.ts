import type { Publication } from '@colonnade/bus';
import { ColonnadeError, LIMITS, parseMessage, startCall, workloadSubject } from '@colonnade/contracts';
import type { EstateStore, ServiceRecord } from '@colonnade/estate-store';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import type { Events } from '../telemetry.ts';
import { type AcceptParts, acceptEvent, storeEvent } from './accept.ts';
import { isBinaryMode, keepNumbers, readBinaryEvent } from './http-binding.ts';
import type { IntakeSteps } from './intake.ts';
import { inPublishSpan } from './trace.ts';

export type IntakeParts = AcceptParts & {
  store: Pick<EstateStore, 'getService'>;
  eventRates: RateLimiter;
  events: Pick<Events, 'publishesDropped' | 'eventsRefused'>;
};

/**
 * Accepts events that services publish to the exchange, with the same checks and rate limit as `POST /events`. Events
 * that arrive together share one store lookup.
 */
export function intakeSteps(parts: IntakeParts, budgetMs: number): IntakeSteps {
  return {
    admit(service) {
      if (!parts.eventRates.take(rateKeyOf(service)).allowed)
        throw new ColonnadeError(
          'rate_limited',
          'too many events in a minute: wait, or raise EVENTS_PER_MINUTE',
        );
    },
    begin(name) {
      const service = parts.store.getService(name);
      return (publication) => check(parts, service, publication, budgetMs);
    },
    refused: parts.events.eventsRefused,
    dropped: parts.events.publishesDropped,
  };
}

/** @returns the step that stores the event */
async function check(
  parts: AcceptParts,
  reading: Promise<ServiceRecord | undefined>,
  publication: Publication,
  budgetMs: number,
) {
  const { from } = publication;
  const service = await reading;
  if (!service?.enrolmentIds.includes(from.enrolment))
    throw new ColonnadeError('unauthorized', 'the enrollment was revoked');
  const sender = { service, enrolment: from.enrolment, rateKey: rateKeyOf(service.id) };
  const call = startCall(budgetMs);
  const event = await acceptEvent(parts, sender, readPublication(publication), call);
  return () =>
    inPublishSpan(service.id, event, publication.headers, (traced) =>
      storeEvent(parts, sender, traced, call),
    );
}

/**
 * Parses one event, in binary mode or as JSON.
 * @throws ColonnadeError `bad_request`, `unprocessable`, `value_invalid`
 */
function readPublication({ headers, payload }: Publication): Value {
  const body = Buffer.from(payload);
  if (isBinaryMode(headers)) return readBinaryEvent(headers, body);
  const tree = parseMessage(body, { maxBytes: LIMITS.httpBodyBytes });
  if (!Array.isArray(tree)) return keepNumbers(tree, body);
  throw new ColonnadeError(
    'unprocessable',
    'a NATS message can hold only one event: send them separately, or send the batch to POST /events',
  );
}

function rateKeyOf(service: string): string {
  return `workload:${workloadSubject({ kind: 'service', service })}`;
}
