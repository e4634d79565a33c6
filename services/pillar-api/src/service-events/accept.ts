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
import type { Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import type { Estate } from '../estate/estate.ts';
import { decodeInput } from '../http/body.ts';
import type { Schemas } from '../schemas/schemas.ts';
import type { Events } from '../telemetry.ts';
import { deadLetterServiceEvent } from './dead-letters.ts';
import { checkServiceEvent, publishServiceEvent, refusalReason } from './publish.ts';

export type AcceptParts = {
  bus: Pick<Bus, 'publishDurable' | 'isConnected'>;
  schemas: Pick<Schemas, 'faultsOf'>;
  events: Pick<Events, 'serviceEvent'>;
};

export type Sender = { service: ServiceRecord; enrolment: string; rateKey: string };

/** The service that calls. @throws ColonnadeError `forbidden`, `unauthorized` */
export async function callingService(estate: Estate, { workload, rateKey }: Principal): Promise<Sender> {
  const identity = workload?.kind === 'identity' ? workload.identity : undefined;
  if (identity?.workload.kind !== 'service')
    throw new ColonnadeError('forbidden', 'this operation needs the identity token of a service');
  const service = await estate.store.getService(identity.workload.service);
  if (identity.sid === undefined || !service?.enrolmentIds.includes(identity.sid))
    throw new ColonnadeError('unauthorized', 'the enrolment was revoked');
  return { service, enrolment: identity.sid, rateKey };
}

/**
 * Reads and checks a CloudEvent, or an event in the short form, which has no `specversion`.
 * @throws ColonnadeError why it is refused. If it would always be refused, its dead letter is stored first
 */
export async function acceptEvent(
  { bus, schemas, events }: AcceptParts,
  { service, rateKey }: Sender,
  body: Value,
  call: Call,
): Promise<SentEvent> {
  try {
    const event =
      typeof body === 'object' && body !== null && 'specversion' in body
        ? // In CloudEvents' JSON format, an attribute that is null is not set.
          decodeInput(
            zCloudEventPublish,
            Object.fromEntries(Object.entries(body).filter(([, value]) => value !== null)),
          )
        : decodeInput(zEventPublish, body);
    await checkServiceEvent(schemas, rateKey, service, event);
    return event;
  } catch (thrown) {
    const reason = refusalReason(thrown);
    if (reason === undefined) throw thrown;
    await deadLetterServiceEvent(bus, service, body, { reason, error: toColonnadeError(thrown) }, call);
    events.serviceEvent(reason);
    throw thrown;
  }
}

/** Stores an accepted event, and counts it. @throws ColonnadeError `bus_unavailable` */
export async function storeEvent(
  { bus, events }: AcceptParts,
  { service, enrolment }: Sender,
  event: SentEvent,
  call: Call,
) {
  const stored = await publishServiceEvent(bus, { service: service.id, enrolment }, event, call);
  events.serviceEvent(stored.duplicate ? 'duplicate' : 'stored');
  return stored;
}
