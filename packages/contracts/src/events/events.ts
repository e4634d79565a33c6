import { hash } from 'node:crypto';
import { z } from 'zod';
import { zValue } from '../bus/codec.ts';
import { buildSubject } from '../bus/endpoints.ts';
import {
  type AnyEventType,
  ESTATE_EVENT_SCHEMAS,
  type EventData,
  GENERATION_EVENT_SCHEMAS,
  KEY_EVENT_SCHEMAS,
  TLS_EVENT_SCHEMAS,
} from './data.ts';

export const EVENTS_STREAM = 'EVENTS';
export const EVENTS_SUBJECTS = buildSubject('events', '>');

export type EstateEventType = keyof typeof ESTATE_EVENT_SCHEMAS;
type GenerationEventType = keyof typeof GENERATION_EVENT_SCHEMAS;
export type KeyEventType = keyof typeof KEY_EVENT_SCHEMAS;
export type TlsEventType = keyof typeof TLS_EVENT_SCHEMAS;

export const ESTATE_EVENT_TYPES = Object.keys(ESTATE_EVENT_SCHEMAS) as readonly EstateEventType[];
export const GENERATION_EVENT_TYPES = Object.keys(GENERATION_EVENT_SCHEMAS) as readonly GenerationEventType[];
export const KEY_EVENT_TYPES = Object.keys(KEY_EVENT_SCHEMAS) as readonly KeyEventType[];
export const TLS_EVENT_TYPES = Object.keys(TLS_EVENT_SCHEMAS) as readonly TlsEventType[];

/** The CloudEvents `source` of key events. */
export const KEY_EVENT_SOURCE = 'urn:colonnade:keys';

/** `colonnade.events.v1.pillar.created` */
export function eventSubject(type: AnyEventType): string {
  return buildSubject('events', type);
}

/**
 * A CloudEvents 1.0 event. The extension attributes `clock` and `incarnation` order the estate's changes. The clock is
 * a decimal string because CloudEvents integers have only 32 bits.
 */
export const zCloudEvent = z.strictObject({
  specversion: z.literal('1.0'),
  /** `<incarnation>.<clock>.<index>`: the same for every delivery of one event. */
  id: z.string(),
  source: z.string(),
  /** `colonnade.pillar.created.v1` */
  type: z.string(),
  subject: z.string(),
  time: z.string(),
  datacontenttype: z.string(),
  clock: z.string().regex(/^[0-9]+$/u),
  incarnation: z.string(),
  data: zValue,
});
export type CloudEvent = z.infer<typeof zCloudEvent>;

/** CloudEvents `source` of everything the estate publishes. */
export const ESTATE_EVENT_SOURCE = 'urn:colonnade:estate';

/**
 * Returns the subject that an event of this type belongs on. NATS permissions only restrict subjects, so readers must
 * check that an event's type matches its subject.
 */
export function getExpectedEventSubject({ type }: Pick<CloudEvent, 'type'>): string {
  return buildSubject('events', type.replace(/^colonnade\.(.+)\.v\d+$/u, '$1'));
}

/** CloudEvents `type`: `colonnade.pillar.created.v1` */
export function cloudEventType(type: AnyEventType): string {
  return `colonnade.${type}.v1`;
}

/** An event that a service publishes about itself. */
export type SystemEvent<Type extends AnyEventType> = Pick<
  CloudEvent,
  'id' | 'source' | 'subject' | 'incarnation'
> & {
  type: Type;
  data: EventData<Type>;
  /** When the event happened, in RFC 3339 format. Defaults to now. */
  time?: string;
};

/**
 * Builds an event that does not come from the estate. Its clock is 0, because it is not ordered with the estate's
 * changes.
 */
export function buildSystemEvent<Type extends AnyEventType>({
  time = new Date().toISOString(),
  type,
  ...event
}: SystemEvent<Type>): CloudEvent {
  return {
    specversion: '1.0',
    datacontenttype: 'application/json',
    clock: '0',
    time,
    ...event,
    type: cloudEventType(type),
  };
}

/** Returns an event's `Nats-Msg-Id`, which is the same for every attempt and every publisher. */
export function eventMsgId(event: Pick<CloudEvent, 'source' | 'id'>): string {
  return hash('sha256', `${event.source}\n${event.id}`);
}

export function isEstateEventType(text: string): text is EstateEventType {
  return Object.hasOwn(ESTATE_EVENT_SCHEMAS, text);
}
