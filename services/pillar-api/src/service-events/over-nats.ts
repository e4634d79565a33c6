import type { Publication } from '@colonnade/bus';
import {
  ColonnadeError,
  LIMITS,
  parseMessage,
  startCall,
  toColonnadeError,
  workloadSubject,
} from '@colonnade/contracts';
import type { EstateStore, ServiceRecord } from '@colonnade/estate-store';
import type { RateLimiter } from '@colonnade/service-kit/rate-limiter';
import type { Value } from '@colonnade/value';
import { PROBLEMS } from '../http/problem.ts';
import { type AcceptParts, acceptEvent, storeEvent } from './accept.ts';
import { isBinaryMode, keepNumbers, readBinaryEvent } from './http-binding.ts';

export type IntakeParts = AcceptParts & { store: Pick<EstateStore, 'getService'>; eventRates: RateLimiter };

/** One service's queue of events awaiting validation, and the number not yet answered. */
type Line = { waiting: Publication[]; unanswered: number; isMoving: boolean };

/**
 * Accepts events that services publish to the exchange, with the same checks and rate limit as `POST /events`. Each
 * service's events stay in order, and events that arrive together share one store lookup.
 */
export function createIntake(parts: IntakeParts, budgetMs: number): (publication: Publication) => void {
  const lines = new Map<string, Line>();
  const move = async (name: string, line: Line) => {
    line.isMoving = true;
    while (line.waiting.length > 0) {
      const batch = line.waiting.splice(0);
      const service = parts.store.getService(name);
      for (const publication of batch) {
        const checked = check(parts, service, publication, budgetMs);
        void checked
          .then((store) => store())
          .then(publication.accept, (thrown) => refuse(publication, toColonnadeError(thrown)))
          .finally(() => line.unanswered--);
        await checked.catch(() => undefined);
      }
    }
    line.isMoving = false;
  };
  return (publication) => {
    const { service } = publication.from;
    const line = lines.get(service) ?? { waiting: [], unanswered: 0, isMoving: false };
    lines.set(service, line);
    if (line.unanswered >= LIMITS.unansweredEvents)
      return refuse(
        publication,
        new ColonnadeError(
          'overloaded',
          `${line.unanswered} events are still waiting for a reply: send fewer at once`,
        ),
      );
    if (!parts.eventRates.take(rateKeyOf(service)).allowed)
      return refuse(
        publication,
        new ColonnadeError('rate_limited', 'too many events in a minute: wait, or raise EVENTS_PER_MINUTE'),
      );
    line.unanswered += 1;
    line.waiting.push(publication);
    if (!line.isMoving) void move(service, line);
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
  return () => storeEvent(parts, sender, event, call);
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

function refuse(publication: Publication, { code, message }: ColonnadeError): void {
  publication.refuse(PROBLEMS[code].status, message);
}
