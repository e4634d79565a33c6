import {
  attachRawJson,
  joinJsonMembers,
  splitJsonMembers,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { z } from 'zod';
import { parseMessage, zValue } from '../bus/codec.ts';
import { buildSubject } from '../bus/endpoints.ts';
import { zCloudEvent } from './events.ts';

/**
 * Holds events from outside services. They have their own stream, so that filling it cannot block the estate's events.
 */
export const SERVICE_EVENTS_STREAM = 'EVENTS_EXTERNAL';
const AREA = 'events-external';
export const SERVICE_EVENTS_SUBJECTS = buildSubject(AREA, '>');

/** Holds each service's most recent events that were rejected or whose hooks failed, with the reason. */
export const EVENTS_DEAD_STREAM = 'EVENTS_DEAD';
export const EVENTS_DEAD_SUBJECTS = buildSubject('events-dead', '>');

const TYPE_PATTERN = /^[A-Za-z][A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]+)*$/u;

/** An event type such as `order.placed`, which becomes part of a NATS subject. The prefix `colonnade.` is reserved. */
export const zServiceEventType = z
  .string()
  .max(128, 'an event type must be at most 128 characters')
  .regex(
    TYPE_PATTERN,
    'an event type must be words of A–Z a–z 0–9 _ - joined by dots, starting with a letter',
  )
  .refine((type) => !/^colonnade(?:\.|$)/iu.test(type), 'types that begin with "colonnade" are reserved');

/** `colonnade.events-external.v1.shop.order.placed` */
export function serviceEventSubject(service: string, type: string): string {
  return buildSubject(AREA, `${service}.${type}`);
}

/** `colonnade.events-dead.v1.shop` */
export function eventsDeadSubject(service: string): string {
  return buildSubject('events-dead', service);
}

/** The CloudEvents `source` of a service's events. Together with the event's ID, it determines `Nats-Msg-Id`. */
export function serviceSource(service: string): string {
  return `urn:colonnade:service:${service}`;
}

/** Returns the service that a source belongs to, or undefined for Colonnade's own events. */
export function parseServiceSource(source: string): string | undefined {
  return /^urn:colonnade:service:([^#]+)/u.exec(source)?.[1];
}

/** A stored event of a service. It may have extension attributes, and `data_base64` with a `data` of null. */
export const zServiceEvent = zCloudEvent.catchall(zValue);

/**
 * Builds the stored form of a service's event. Its clock is 0, because it does not come from the estate. A source
 * chosen by the sender is appended to the service's own after `#`, which prevents impersonation and keeps source and ID
 * unique.
 * @param sender the service and its host's enrollment
 */
export function buildServiceEvent(
  sender: { service: string; enrolment: string },
  {
    source,
    ...event
  }: { id: string; type: string; subject: string; time: string; data: Value; source?: string },
): z.infer<typeof zServiceEvent> {
  const baseSource = serviceSource(sender.service);
  return {
    specversion: '1.0',
    datacontenttype: 'application/json',
    ...event,
    source:
      source === undefined || source === baseSource
        ? baseSource
        : `${baseSource}#${encodeURI(source).replaceAll('#', '%23')}`,
    clock: '0',
    incarnation: sender.enrolment,
  };
}

/**
 * A stored event always has `data` and `datacontenttype`, because hook-runner's schema requires them. This attribute
 * lists the ones that the sender did not set, separated by spaces.
 */
export const UNSET_FIELDS_ATTRIBUTE = 'colonnadeunset';

/**
 * Converts a stored event into a valid CloudEvent for readers, with no empty subject and only one kind of data.
 * `stringifyOrdered` writes its numbers as they were sent. Returns undefined if the payload is not an event.
 */
export function readStoredEvent(payload: Uint8Array): ValueObject | undefined {
  try {
    const stored = parseMessage(payload) as ValueObject;
    if (typeof stored.id !== 'string') return undefined;
    const unset = [UNSET_FIELDS_ATTRIBUTE, ...String(stored[UNSET_FIELDS_ATTRIBUTE] ?? '').split(' ')];
    if (!stored.subject) unset.push('subject');
    if ('data_base64' in stored) unset.push('data');
    const members = splitJsonMembers(new TextDecoder().decode(payload));
    for (const name of unset) {
      members.delete(name);
      delete stored[name];
    }
    return attachRawJson(stored, joinJsonMembers(members));
  } catch {
    return undefined;
  }
}
