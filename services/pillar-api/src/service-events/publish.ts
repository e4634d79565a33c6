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
  type TraceContext,
  UNSET_ATTRIBUTE,
} from '@colonnade/contracts';
import type { ServiceRecord } from '@colonnade/estate-store';
import { canonicalText, jsonOfParts, orderedText, partsOfJson, type Value } from '@colonnade/value';
import type { Schemas } from '../schemas/schemas.ts';
import { typesOf } from './own-types.ts';
import type { Room } from './room.ts';

const NAMED_TYPES = 10;

/** A parsed event, and its data as JSON with the numbers exactly as sent. */
export type Incoming = { event: SentEvent; dataJson: string; trace?: TraceContext | undefined };

/**
 * Checks an event against what its service may publish.
 * @param caller the key by which `Schemas` tells callers apart
 * @throws EventRefusal if the type is not allowed, or the event is too large or violates its schema | ColonnadeError
 * `overloaded`, `unavailable`
 */
export async function checkServiceEvent(
  schemas: Pick<Schemas, 'faultsOf'>,
  caller: string,
  service: ServiceRecord,
  { event: { data = null, data_base64: bytes, ...attributes }, dataJson }: Incoming,
): Promise<void> {
  const own = typesOf(service).find((one) => one.type === attributes.type);
  if (own === undefined) {
    const how = `An admin can change the list with "colonnade service set ${service.id} --type TYPE"`;
    throw new EventRefusal(
      'type_refused',
      'forbidden',
      `type: "${attributes.type}" is not declared, so the service may not publish it. ${nameTypes(service)}. ${how}`,
      'type',
    );
  }
  if (Buffer.byteLength(bytes ?? dataJson) > LIMITS.serviceEventBytes) {
    const what = `data: is over ${LIMITS.serviceEventBytes} bytes`;
    throw new EventRefusal('too_large', 'too_large', what, 'data');
  }
  if (Buffer.byteLength(canonicalText(attributes as Value)) > LIMITS.eventAttributesBytes) {
    const what = `the attributes total more than ${LIMITS.eventAttributesBytes} bytes`;
    throw new EventRefusal('too_large', 'too_large', what, 'attributes');
  }
  if (own.schema === undefined) return;
  if (bytes !== undefined)
    throw new EventRefusal(
      'schema_refused',
      'unprocessable',
      'data: must be JSON, because this event type has a schema',
      'data',
    );
  const [fault] = await faultsOf(schemas, caller, own.schema, data);
  if (fault === undefined) return;
  const field = `data${fault.path.replaceAll('/', '.')}`;
  throw new EventRefusal('schema_refused', 'unprocessable', `${field}: ${fault.message}`, field);
}

function nameTypes(service: ServiceRecord): string {
  const types = typesOf(service).map(({ type }) => type);
  const more = types.length > NAMED_TYPES ? ` and ${types.length - NAMED_TYPES} more` : '';
  return `Its types: ${types.slice(0, NAMED_TYPES).join(', ') || 'none'}${more}`;
}

/**
 * Validates an event's data. An event that takes too long is rejected permanently, because a retry would time out too.
 */
async function faultsOf(schemas: Pick<Schemas, 'faultsOf'>, caller: string, schema: Value, data: Value) {
  try {
    return await schemas.faultsOf(caller, schema, data);
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || thrown.code !== 'unprocessable') throw thrown;
    throw new EventRefusal('schema_refused', 'unprocessable', `data: ${thrown.message}`, 'data');
  }
}

/**
 * Stores an event and returns once the stream has it. This bypasses the outbox, which only orders the estate's own
 * events. A repeated event is stored once.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function publishServiceEvent(
  { bus, room }: { bus: Pick<Bus, 'publishDurable' | 'isConnected'>; room: Pick<Room, 'store'> },
  from: { service: string; enrolment: string },
  { event: given, dataJson, trace }: Incoming,
  call: Call,
): Promise<{ seq: number; duplicate: boolean }> {
  const { subject = '', time = new Date().toISOString(), ...sent } = given;
  const event = buildServiceEvent(from, { ...sent, ...unsetIn(given), subject, time, data: null });
  const message = {
    subject: serviceEventSubject(from.service, sent.type),
    msgId: eventMsgId(event),
    payload: Buffer.from(jsonOfParts(partsOfJson(orderedText(event)).set('data', dataJson))),
    headers: { ...trace },
    allowDuplicate: true,
  };
  return await room.store(message, call, async () => {
    // Fail early when disconnected. The NATS client would buffer the event and send it after reconnecting, even though
    // we had already told the service that publishing failed.
    if (!bus.isConnected()) throw new ColonnadeError('bus_unavailable', 'not connected to NATS');
    return await bus.publishDurable(message, call);
  });
}

/**
 * Records whether a CloudEvent omitted `data` and `datacontenttype`, so that they are not added later. An event with
 * JSON data always gets a content type.
 */
function unsetIn(event: SentEvent): Record<string, string> {
  if (!('specversion' in event) || event.data !== undefined) return {};
  return { [UNSET_ATTRIBUTE]: 'datacontenttype' in event ? 'data' : 'data datacontenttype' };
}

/** A permanent rejection, which turns the event into a dead letter. */
class EventRefusal extends ColonnadeError {
  readonly deadLetter: DeadLetterReason;

  constructor(deadLetter: DeadLetterReason, code: ErrorCode, message: string, field: string) {
    super(code, message, deadLetter === 'type_refused' ? { field, reason: 'event_type_refused' } : { field });
    this.deadLetter = deadLetter;
  }
}

/** Returns the reason for a dead letter, or undefined if the failure is temporary or not caused by the event. */
export function refusalReason(thrown: unknown): DeadLetterReason | undefined {
  if (thrown instanceof EventRefusal) return thrown.deadLetter;
  // An invalid envelope means that the body is not an event at all.
  const isEnvelope = thrown instanceof ColonnadeError && thrown.code === 'unprocessable';
  return isEnvelope ? 'not_an_event' : undefined;
}
