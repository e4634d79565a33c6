import type { Bus } from '@colonnade/bus';
import {
  buildServiceEvent,
  type Call,
  ColonnadeError,
  type DeadLetterReason,
  type ErrorCode,
  eventMsgId,
  LIMITS,
  type SentEvent,
  serviceEventSubject,
} from '@colonnade/contracts';
import type { ServiceRecord } from '@colonnade/estate-store';
import { canonicalText, orderedText, type Value } from '@colonnade/value';
import type { Schemas } from '../schemas/schemas.ts';
import { typesOf } from './own-types.ts';

/**
 * Checks an event against what its service may publish.
 * @param caller as `Schemas` counts callers
 * @throws EventRefusal a foreign type, too large, or against its schema | ColonnadeError `overloaded`, `unavailable`
 */
export async function checkServiceEvent(
  schemas: Pick<Schemas, 'faultsOf'>,
  caller: string,
  service: ServiceRecord,
  { data = null, data_base64: bytes, ...attributes }: SentEvent,
): Promise<void> {
  const own = typesOf(service).find((one) => one.type === attributes.type);
  if (own === undefined) {
    const how = 'an admin adds it with PUT /services/{id}';
    throw new EventRefusal(
      'type_refused',
      'forbidden',
      `type: the service may not publish it; ${how}`,
      'type',
    );
  }
  if (Buffer.byteLength(bytes ?? canonicalText(data)) > LIMITS.serviceEventBytes) {
    const what = `data: is over ${LIMITS.serviceEventBytes} bytes`;
    throw new EventRefusal('too_large', 'too_large', what, 'data');
  }
  if (Buffer.byteLength(canonicalText(attributes as Value)) > LIMITS.eventAttributesBytes) {
    const what = `the attributes are over ${LIMITS.eventAttributesBytes} bytes together`;
    throw new EventRefusal('too_large', 'too_large', what, 'attributes');
  }
  if (own.schema === undefined) return;
  if (bytes !== undefined)
    throw new EventRefusal(
      'schema_refused',
      'unprocessable',
      'data: a type with a schema needs JSON',
      'data',
    );
  const [fault] = await faultsOf(schemas, caller, own.schema, data);
  if (fault === undefined) return;
  const field = `data${fault.path.replaceAll('/', '.')}`;
  throw new EventRefusal('schema_refused', 'unprocessable', `${field}: ${fault.message}`, field);
}

/** An event that takes too long to validate is refused for good, since it would do so again. */
async function faultsOf(schemas: Pick<Schemas, 'faultsOf'>, caller: string, schema: Value, data: Value) {
  try {
    return await schemas.faultsOf(caller, schema, data);
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || thrown.code !== 'unprocessable') throw thrown;
    throw new EventRefusal('schema_refused', 'unprocessable', `data: ${thrown.message}`, 'data');
  }
}

/**
 * Stores an event in its stream, and returns when the stream has it. It bypasses the outbox, which keeps the order of
 * the estate's own events. A repeated event is stored once.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function publishServiceEvent(
  bus: Pick<Bus, 'publishDurable' | 'isConnected'>,
  from: { service: string; enrolment: string },
  { subject = '', time = new Date().toISOString(), data = null, ...sent }: SentEvent,
  call: Call,
): Promise<{ seq: number; duplicate: boolean }> {
  // The client would buffer the event and send it after a reconnect, although its service was told of a failure.
  if (!bus.isConnected()) throw new ColonnadeError('bus_unavailable', 'not connected to NATS');
  const event = buildServiceEvent(from, { ...sent, subject, time, data });
  return bus.publishDurable(
    {
      subject: serviceEventSubject(from.service, sent.type),
      msgId: eventMsgId(event),
      payload: Buffer.from(orderedText(event)),
      allowDuplicate: true,
    },
    call,
  );
}

/** An event that can never be taken as it is: it becomes a dead letter. */
class EventRefusal extends ColonnadeError {
  readonly reason: DeadLetterReason;

  constructor(reason: DeadLetterReason, code: ErrorCode, message: string, field: string) {
    super(code, message, { field });
    this.reason = reason;
  }
}

/** Why a request to publish leaves a dead letter; undefined: it may well be taken later, or is no event's fault. */
export function refusalReason(thrown: unknown): DeadLetterReason | undefined {
  if (thrown instanceof EventRefusal) return thrown.reason;
  // A fault of the envelope: the body is no event at all.
  const isEnvelope = thrown instanceof ColonnadeError && thrown.code === 'unprocessable';
  return isEnvelope ? 'not_an_event' : undefined;
}
