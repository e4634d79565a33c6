import { jsonOfParts, keepJson, partsOfJson, type Value, type ValueObject } from '@colonnade/value';
import { z } from 'zod';
import { parseMessage, zValue } from './codec.ts';
import { subjectOf } from './endpoints.ts';
import { zCloudEvent } from './events.ts';

/**
 * Events of services that are no part of Colonnade. They have a stream of their own: one that is full, or that somebody
 * fills, holds up nothing of the estate.
 */
export const SERVICE_EVENTS_STREAM = 'EVENTS_EXTERNAL';
const AREA = 'events-external';
export const SERVICE_EVENTS_SUBJECTS = subjectOf(AREA, '>');

/** The newest events of each service that were refused, or that no hook could take, with the reason. */
export const EVENTS_DEAD_STREAM = 'EVENTS_DEAD';
export const EVENTS_DEAD_SUBJECTS = subjectOf('events-dead', '>');

const TYPE = /^[A-Za-z][A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+)*$/u;

/** A type of events, such as `order.placed`: part of a NATS subject. What Colonnade itself publishes begins with `colonnade.`. */
export const zServiceEventType = z
  .string()
  .max(128, 'an event type is at most 128 characters')
  .regex(TYPE, 'an event type is words of A–Z a–z 0–9 _ - joined by dots, and begins with a letter')
  .refine((type) => !/^colonnade(?:\.|$)/iu.test(type), 'types that begin with "colonnade" are its own');

/** `colonnade.events-external.v1.shop.order.placed` */
export function serviceEventSubject(service: string, type: string): string {
  return subjectOf(AREA, `${service}.${type}`);
}

/** `colonnade.events-dead.v1.shop` */
export function eventsDeadSubject(service: string): string {
  return subjectOf('events-dead', service);
}

/** CloudEvents `source` of what a service publishes; with the event's id it makes `Nats-Msg-Id`. */
export function serviceSource(service: string): string {
  return `urn:colonnade:service:${service}`;
}

/** The service that has published an event with this source. Undefined for Colonnade's own events. */
export function serviceOfSource(source: string): string | undefined {
  return /^urn:colonnade:service:([^#]+)/u.exec(source)?.[1];
}

/** A stored event of a service. It may have extension attributes, and `data_base64` with a `data` of null. */
export const zServiceEvent = zCloudEvent.catchall(zValue);

/**
 * The event as the stream keeps it. Its clock is 0, for it is not of the estate. A source of the sender's choice follows
 * the service's own after `#`: nobody can pose as another, and source and id together stay unique.
 * @param from the service, and the enrolment of its host
 */
export function buildServiceEvent(
  from: { service: string; enrolment: string },
  {
    source,
    ...event
  }: { id: string; type: string; subject: string; time: string; data: Value; source?: string },
): z.infer<typeof zServiceEvent> {
  const own = serviceSource(from.service);
  return {
    specversion: '1.0',
    datacontenttype: 'application/json',
    ...event,
    source:
      source === undefined || source === own ? own : `${own}#${encodeURI(source).replaceAll('#', '%23')}`,
    clock: '0',
    incarnation: from.enrolment,
  };
}

/**
 * A stored event always has `data` and `datacontenttype`, because hook-runner's schema demands them. This attribute names
 * those that its sender did not set, separated by blanks.
 */
export const UNSET_ATTRIBUTE = 'colonnadeunset';

/**
 * A stored event as its readers get it: a valid CloudEvent, which has no empty subject and only one kind of data.
 * `orderedText` writes its numbers as they were sent. Undefined if it is no event.
 */
export function readStoredEvent(payload: Uint8Array): ValueObject | undefined {
  try {
    const stored = parseMessage(payload) as ValueObject;
    if (typeof stored.id !== 'string') return undefined;
    const unset = [UNSET_ATTRIBUTE, ...String(stored[UNSET_ATTRIBUTE] ?? '').split(' ')];
    if (!stored.subject) unset.push('subject');
    if ('data_base64' in stored) unset.push('data');
    const parts = partsOfJson(new TextDecoder().decode(payload));
    for (const name of unset) {
      parts.delete(name);
      delete stored[name];
    }
    return keepJson(stored, jsonOfParts(parts));
  } catch {
    return undefined;
  }
}
