import type { Bus } from '@colonnade/bus';
import {
  type Call,
  ColonnadeError,
  type SentEvent,
  toColonnadeError,
  zCloudEventPublish,
  zEventPublish,
} from '@colonnade/contracts';
import type { ServiceRecord } from '@colonnade/estate-store';
import { isMapping, orderedText, partsOfJson, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import type { Estate } from '../estate/estate.ts';
import { decodeInput } from '../http/body.ts';
import type { Schemas } from '../schemas/schemas.ts';
import type { Events } from '../telemetry.ts';
import { deadLetterServiceEvent } from './dead-letters.ts';
import type { Pace } from './pace.ts';
import { checkServiceEvent, type Incoming, publishServiceEvent, refusalReason } from './publish.ts';
import { NoRoom, type Room } from './room.ts';

export type AcceptParts = {
  bus: Pick<Bus, 'publishDurable' | 'isConnected'>;
  room: Pick<Room, 'store'>;
  eventSchemas: Pick<Schemas, 'faultsOf'>;
  events: Pick<Events, 'serviceEvent' | 'eventPublished'>;
  pace: Pace;
};

export type Sender = { service: ServiceRecord; enrolment: string; rateKey: string };

/**
 * Identifies the calling service.
 * @throws ColonnadeError `forbidden`, `unauthorized`
 */
export async function callingService(
  estate: Pick<Estate, 'store'>,
  { workload, rateKey }: Principal,
): Promise<Sender> {
  const identity = workload?.kind === 'identity' ? workload.identity : undefined;
  if (identity?.workload.kind !== 'service')
    throw new ColonnadeError('forbidden', 'this operation needs the identity token of a service');
  const service = await estate.store.getService(identity.workload.service);
  if (identity.sid === undefined || !service?.enrolmentIds.includes(identity.sid))
    throw new ColonnadeError('unauthorized', 'the enrollment was revoked');
  return { service, enrolment: identity.sid, rateKey };
}

/**
 * Parses and validates a CloudEvent, or a short-form event, which has no `specversion`.
 * @throws ColonnadeError if the event is rejected. A permanent rejection stores a dead letter first
 */
export async function acceptEvent(
  { bus, eventSchemas, events, pace }: AcceptParts,
  { service, rateKey }: Sender,
  body: Value,
  call: Call,
): Promise<Incoming> {
  await pace(service.id);
  try {
    const incoming = {
      event: decodeEvent(body),
      dataJson: partsOfJson(orderedText(body)).get('data') ?? 'null',
    };
    await checkServiceEvent(eventSchemas, rateKey, service, incoming);
    return incoming;
  } catch (thrown) {
    const reason = refusalReason(thrown);
    if (reason === undefined) throw thrown;
    await deadLetterServiceEvent(bus, service, body, { reason, error: toColonnadeError(thrown) }, call);
    events.serviceEvent(reason);
    throw thrown;
  }
}

/** Decodes an event. In the CloudEvents JSON format, a null attribute counts as unset, but the data may be null. */
function decodeEvent(body: Value): SentEvent {
  if (!isMapping(body) || !('specversion' in body)) return decodeInput(zEventPublish, body);
  const hasBytes = typeof body.data_base64 === 'string';
  const set = Object.entries(body).filter(
    ([name, value]) => value !== null || (name === 'data' && !hasBytes),
  );
  return decodeInput(zCloudEventPublish, Object.fromEntries(set));
}

/**
 * Stores an accepted event and counts it in the metrics.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function storeEvent(
  parts: AcceptParts,
  { service, enrolment }: Sender,
  incoming: Incoming,
  call: Call,
) {
  await parts.pace(service.id);
  const stored = await publishServiceEvent(parts, { service: service.id, enrolment }, incoming, call).catch(
    (thrown) => {
      if (thrown instanceof NoRoom) parts.events.serviceEvent('stream_full');
      throw thrown;
    },
  );
  parts.events.serviceEvent(stored.duplicate ? 'duplicate' : 'stored');
  if (!stored.duplicate) parts.events.eventPublished(service.id);
  const warnings = warningsOf(incoming.event);
  return { ...stored, ...(warnings.length > 0 && { warnings }) };
}

function warningsOf({ data: _, ...attributes }: SentEvent): string[] {
  return Object.entries<unknown>(attributes)
    .filter(([, value]) => typeof value === 'bigint' && BigInt.asIntN(32, value) !== value)
    .map(
      ([name]) =>
        `${name}: CloudEvents integers have 32 bits, so subscribers may reject this one; send it as a string`,
    );
}
