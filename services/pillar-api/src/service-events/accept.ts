import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  type SubmittedServiceEvent,
  toColonnadeError,
  zCloudEventPublish,
  zEventPublish,
} from '@colonnade/contracts';
import type { OutsideServiceRecord } from '@colonnade/estate-store';
import { isMapping, splitJsonMembers, stringifyOrdered, type Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import type { Estate } from '../estate/estate.ts';
import { decodeInput } from '../http/body.ts';
import type { SchemaEngine } from '../schemas/schema-engine.ts';
import type { Telemetry } from '../telemetry.ts';
import { deadLetterServiceEvent } from './dead-letters.ts';
import type { OriginalReader } from './duplicates.ts';
import { assertOptionsHonored } from './jetstream-options.ts';
import type { EventLoopPacer } from './pace.ts';
import {
  checkServiceEvent,
  getDeadLetterReason,
  type IncomingEvent,
  publishServiceEvent,
} from './publish.ts';
import { NoRoom, type StreamCapacityManager } from './stream-capacity.ts';

export type AcceptEventDeps = {
  bus: Pick<Bus, 'publishDurable' | 'isConnected'> & OriginalReader;
  streamCapacity: Pick<StreamCapacityManager, 'store'>;
  eventSchemas: Pick<SchemaEngine, 'findViolations'>;
  telemetry: Pick<Telemetry, 'serviceEvent' | 'eventPublished'>;
  pace: EventLoopPacer;
  onEventStored(): void;
};

export type SendingService = { service: OutsideServiceRecord; enrolment: string; rateKey: string };

/**
 * Identifies the calling service.
 * @throws ColonnadeError `forbidden`, `unauthorized`
 */
export async function identifySendingService(
  estate: Pick<Estate, 'store'>,
  { workload, rateKey }: Principal,
): Promise<SendingService> {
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
export async function validateOrDeadLetterEvent(
  deps: AcceptEventDeps,
  { service, rateKey }: SendingService,
  body: Value,
  call: CallContext,
  natsHeaders: Readonly<Record<string, string>> = {},
  batch?: readonly Value[],
): Promise<IncomingEvent> {
  await deps.pace(service.id);
  try {
    const incoming = {
      event: decodeEvent(body),
      dataJson: splitJsonMembers(stringifyOrdered(body)).get('data') ?? 'null',
    };
    assertOptionsHonored(natsHeaders, incoming.event.id);
    await checkServiceEvent(deps.eventSchemas, rateKey, service, incoming);
    return incoming;
  } catch (error) {
    await recordIfPermanent(deps, service, body, error, call, batch);
    throw error;
  }
}

async function recordIfPermanent(
  { bus, telemetry }: AcceptEventDeps,
  service: OutsideServiceRecord,
  body: Value,
  error: unknown,
  call: CallContext,
  batch?: readonly Value[],
): Promise<void> {
  const reason = getDeadLetterReason(error);
  if (reason === undefined) return;
  await deadLetterServiceEvent(bus, service, body, { reason, error: toColonnadeError(error), batch }, call);
  telemetry.serviceEvent(reason);
}

/** Decodes an event. In the CloudEvents JSON format, a null attribute counts as unset, but the data may be null. */
function decodeEvent(body: Value): SubmittedServiceEvent {
  if (!isMapping(body) || !('specversion' in body)) return decodeInput(zEventPublish, body);
  const hasBytes = typeof body.data_base64 === 'string';
  const definedEntries = Object.entries(body).filter(
    ([name, value]) => value !== null || (name === 'data' && !hasBytes),
  );
  return decodeInput(zCloudEventPublish, Object.fromEntries(definedEntries));
}

/**
 * Stores an accepted event and counts it in the metrics.
 * @throws ColonnadeError `conflict` if its ID belongs to a different event, after storing a dead letter |
 * `bus_unavailable`
 */
export async function storeEvent(
  deps: AcceptEventDeps,
  { service, enrolment }: SendingService,
  incoming: IncomingEvent,
  call: CallContext,
) {
  await deps.pace(service.id);
  const stored = await publishServiceEvent(deps, { service: service.id, enrolment }, incoming, call).catch(
    async (error) => {
      if (error instanceof NoRoom) deps.telemetry.serviceEvent('stream_full');
      await recordIfPermanent(deps, service, incoming.event as Value, error, call);
      throw error;
    },
  );
  if (!stored.duplicate) deps.onEventStored();
  deps.telemetry.serviceEvent(stored.duplicate ? 'duplicate' : 'stored');
  if (!stored.duplicate) deps.telemetry.eventPublished(service.id);
  const warnings = listEventWarnings(incoming.event);
  return { ...stored, ...(warnings.length > 0 && { warnings }) };
}

/** A scheme, followed by the characters that RFC 3986 allows. */
const ABSOLUTE_URI = /^[A-Za-z][A-Za-z\d+.-]*:(?:[\w.~:/?#[\]@!$&'()*+,;=-]|%[\dA-Fa-f]{2})+$/u;

function listEventWarnings({ data: _, ...attributes }: SubmittedServiceEvent): string[] {
  return Object.entries<unknown>(attributes).flatMap(([name, value]) => {
    if (name === 'dataschema' && !ABSOLUTE_URI.test(String(value)))
      return `${name}: CloudEvents requires an absolute URI, so subscribers may reject this event; send one, or leave it out`;
    if (typeof value === 'bigint' && BigInt.asIntN(32, value) !== value)
      return `${name}: CloudEvents integers have 32 bits, so subscribers may reject this one; send it as a string`;
    return [];
  });
}
