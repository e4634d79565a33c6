import type { Bus } from '@colonnade/bus';
import {
  buildServiceEvent,
  type CallContext,
  ColonnadeError,
  type DeadLetterReason,
  type ErrorCode,
  eventMsgId,
  formatShortList,
  LIMITS,
  type ReasonWithDetails,
  type SubmittedServiceEvent,
  serviceEventSubject,
  type TraceContext,
  UNSET_FIELDS_ATTRIBUTE,
} from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import {
  joinJsonMembers,
  splitJsonMembers,
  stringifyCanonical,
  stringifyOrdered,
  type Value,
} from '@colonnade/value';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import { compareWithOriginal, type OriginalReader } from './duplicates.ts';
import { getEventTypes } from './event-types.ts';
import type { StreamCapacityManager } from './stream-capacity.ts';

const MAX_LISTED_TYPES = 10;
const UNCOMPARED_MESSAGE =
  'id: already belongs to an event that was stored and has since left the stream, so the two cannot be compared. If this is a retry, you are done. Otherwise, give it a new ID';

/** A parsed event, and its data as JSON with the numbers exactly as sent. */
export type IncomingEvent = {
  event: SubmittedServiceEvent;
  dataJson: string;
  trace?: TraceContext | undefined;
};

/**
 * Checks an event against what its service may publish.
 * @param caller the key by which `SchemaEngine` tells callers apart
 * @throws EventRefusal if the type is not allowed, or the event is too large or violates its schema | ColonnadeError
 * `overloaded`, `unavailable`
 */
export async function checkServiceEvent(
  schemas: Pick<SchemaEngine, 'findViolations'>,
  caller: string,
  service: OutsideServiceRecord,
  { event: { data = null, data_base64: bytes, ...attributes }, dataJson }: IncomingEvent,
): Promise<void> {
  const declaredType = getEventTypes(service).find((candidate) => candidate.type === attributes.type);
  if (declaredType === undefined) {
    const advice = `An admin or the service's team can change the list with "colonnade service set ${service.id} --type TYPE"`;
    throw new EventRefusal(
      'type_refused',
      'forbidden',
      `type: "${attributes.type}" is not declared, so the service may not publish it. ${describeDeclaredTypes(service)}. ${advice}`,
      'type',
    );
  }
  if (Buffer.byteLength(bytes ?? dataJson) > LIMITS.serviceEventBytes) {
    const message = `data: is over ${LIMITS.serviceEventBytes} bytes`;
    throw new EventRefusal('too_large', 'too_large', message, 'data');
  }
  if (Buffer.byteLength(stringifyCanonical(attributes as Value)) > LIMITS.eventAttributesBytes) {
    const message = `the attributes total more than ${LIMITS.eventAttributesBytes} bytes`;
    throw new EventRefusal('too_large', 'too_large', message, 'attributes');
  }
  if (declaredType.schema === undefined) return;
  if (bytes !== undefined)
    throw new EventRefusal(
      'schema_refused',
      'unprocessable',
      'data: must be JSON, because this event type has a schema',
      'data',
    );
  const [violation] = await findViolations(schemas, caller, declaredType.schema, data);
  if (violation === undefined) return;
  const field = `data${violation.path.replaceAll('/', '.')}`;
  throw new EventRefusal('schema_refused', 'unprocessable', `${field}: ${violation.message}`, field);
}

function describeDeclaredTypes(service: OutsideServiceRecord): string {
  const types = getEventTypes(service).map(({ type }) => type);
  return `Its types: ${formatShortList(types, MAX_LISTED_TYPES) || 'none'}`;
}

/**
 * Validates an event's data. An event that takes too long is rejected permanently, because a retry would time out too.
 */
async function findViolations(
  schemas: Pick<SchemaEngine, 'findViolations'>,
  caller: string,
  schema: Value,
  data: Value,
) {
  try {
    return await schemas.findViolations(caller, schema, data);
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') throw error;
    throw new EventRefusal('schema_refused', 'unprocessable', `data: ${error.message}`, 'data');
  }
}

/**
 * Stores an event and returns once the stream has it. This bypasses the outbox, which only orders the estate's own
 * events. A repeated event is stored once.
 * @throws EventRefusal if its ID may belong to a different event | ColonnadeError `bus_unavailable`
 */
export async function publishServiceEvent(
  {
    bus,
    streamCapacity,
  }: {
    bus: Pick<Bus, 'publishDurable' | 'isConnected'> & OriginalReader;
    streamCapacity: Pick<StreamCapacityManager, 'store'>;
  },
  sender: { service: string; enrolment: string },
  { event: sentEvent, dataJson, trace }: IncomingEvent,
  call: CallContext,
): Promise<{ seq: number; duplicate: boolean }> {
  const { subject = '', time = new Date().toISOString(), ...attributes } = sentEvent;
  const event = buildServiceEvent(sender, {
    ...attributes,
    ...buildUnsetAttribute(sentEvent),
    subject,
    time,
    data: null,
  });
  const message = {
    subject: serviceEventSubject(sender.service, attributes.type),
    msgId: eventMsgId(event),
    payload: Buffer.from(joinJsonMembers(splitJsonMembers(stringifyOrdered(event)).set('data', dataJson))),
    headers: { ...trace },
    allowDuplicate: true,
  };
  const stored = await streamCapacity.store(message, call, async () => {
    // Fail early when disconnected. The NATS client would buffer the event and send it after reconnecting, even though
    // we had already told the service that publishing failed.
    if (!bus.isConnected()) throw new ColonnadeError('bus_unavailable', 'not connected to NATS');
    return await bus.publishDurable(message, call);
  });
  if (!stored.duplicate) return stored;
  const differences = await compareWithOriginal(bus, stored.seq, message.payload, call);
  // Storing it again would lose it too, because hooks and subscribers skip an ID that they have seen.
  if (differences === undefined) throw new EventRefusal('id_reused', 'conflict', UNCOMPARED_MESSAGE, 'id');
  if (differences.length === 0) return stored;
  throw new EventRefusal(
    'id_reused',
    'conflict',
    `id: already belongs to an event that differs in its ${differences.join(' and ')}. Give each event its own ID, such as a UUID`,
    'id',
  );
}

/**
 * Records whether a CloudEvent omitted `data` and `datacontenttype`, so that they are not added later. An event with
 * JSON data always gets a content type.
 */
function buildUnsetAttribute(event: SubmittedServiceEvent): Record<string, string> {
  if (!('specversion' in event) || event.data !== undefined) return {};
  return { [UNSET_FIELDS_ATTRIBUTE]: 'datacontenttype' in event ? 'data' : 'data datacontenttype' };
}

const ERROR_REASON_BY_DEAD_LETTER: Partial<Record<DeadLetterReason, ReasonWithDetails>> = {
  type_refused: { reason: 'event_type_refused' },
  id_reused: { reason: 'event_id_reused', details: { fields: ['id'] } },
};

/** A permanent rejection, which turns the event into a dead letter. */
export class EventRefusal extends ColonnadeError {
  readonly deadLetter: DeadLetterReason;

  constructor(deadLetter: DeadLetterReason, code: ErrorCode, message: string, field: string) {
    super(code, message, { field, ...ERROR_REASON_BY_DEAD_LETTER[deadLetter] });
    this.deadLetter = deadLetter;
  }
}

/** Returns the reason for a dead letter, or undefined if the failure is temporary or not caused by the event. */
export function getDeadLetterReason(error: unknown): DeadLetterReason | undefined {
  if (error instanceof EventRefusal) return error.deadLetter;
  // An invalid envelope means that the body is not an event at all.
  const isInvalidEnvelope = error instanceof ColonnadeError && error.code === 'unprocessable';
  return isInvalidEnvelope ? 'not_an_event' : undefined;
}
