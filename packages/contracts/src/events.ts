import { hash } from 'node:crypto';
import { z } from 'zod';
import { zValue } from './codec.ts';
import { subjectOf } from './endpoints.ts';

export const EVENTS_STREAM = 'EVENTS';
export const EVENTS_SUBJECTS = subjectOf('events', '>');

/** Types of events: aggregate and what happened to it. The NATS subject ends in the same words. */
export const EVENT_TYPES = [
  'pillar.created',
  'pillar.updated',
  'pillar.deleted',
  /** Another name; its data also says which it was. */
  'pillar.renamed',
  /** Another target; its data also says which it was. */
  'pillar.moved',
  'collection.created',
  'collection.updated',
  'collection.deleted',
  'minion.registered',
  'minion.updated',
  'minion.deleted',
  /** To another master; its pillars have events of their own. */
  'minion.moved',
  'minion.inventory-received',
  'minion.inventory-failed',
  'minion.inventory-deleted',
  'master.registered',
  'master.updated',
  'master.deleted',
  'template.created',
  'template.updated',
  'template.deleted',
  'task.created',
  'task.state_changed',
  'task.deleted',
  /** Many pillars at once: their scopes, in parts, and no event for each. */
  'estate.imported',
] as const;
export type EventType = (typeof EVENT_TYPES)[number];

/** What hook-runner publishes when a generation ends. */
export const GENERATION_EVENT_TYPES = ['generation.finished', 'generation.failed'] as const;
type GenerationEventType = (typeof GENERATION_EVENT_TYPES)[number];

/** What crypto-kms tells of its keyring on the stream EVENTS. The subject ends in the same words. */
export const KEY_EVENT_TYPES = [
  /** A next version was made, by hand or by age; it seals later. */
  'key.rotated',
  'key.activated',
  'key.retired',
  /** The least version was raised: older ones open nothing. */
  'key.barred',
  /** It was lowered: some of them open again. */
  'key.unbarred',
  'key.destroyed',
  'key.undestroyed',
  /** Destroyed for so long that it cannot be taken back. */
  'key.erased',
] as const;
export type KeyEventType = (typeof KEY_EVENT_TYPES)[number];

/** CloudEvents `source` of them. */
export const KEYS_SOURCE = 'urn:colonnade:keys';

/** What the rotation of TLS material tells on the stream EVENTS. The subject ends in the same words. */
export const TLS_EVENT_TYPES = [
  'tls.secrets_synced',
  'tls.node_rotated',
  'tls.rollout_stopped',
  'tls.source_refused',
  'tls.expires_soon',
  'tls.recovered',
] as const;
export type TlsEventType = (typeof TLS_EVENT_TYPES)[number];

/** `colonnade.events.v1.pillar.created`; of what a service tells of itself, `colonnade.events.v1.tls.node_rotated` */
export function eventSubject(type: EventType | GenerationEventType | KeyEventType | TlsEventType): string {
  return subjectOf('events', type);
}

/**
 * CloudEvents 1.0. `clock` and `incarnation` are extension attributes: the order of the estate's changes.
 * CloudEvents integers have 32 bits, so the clock is decimal text.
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
export const ESTATE_SOURCE = 'urn:colonnade:estate';

/** The subject an event is told on: that of its type. Whoever may publish on some subjects of EVENTS may tell no other types. */
export function subjectOfEvent({ type }: Pick<CloudEvent, 'type'>): string {
  return subjectOf('events', type.replace(/^colonnade\.(.+)\.v\d+$/u, '$1'));
}

/** CloudEvents `type`: `colonnade.pillar.created.v1` */
export function cloudEventType(type: EventType): string {
  return `colonnade.${type}.v1`;
}

/** What a service tells on EVENTS of itself. */
export type OwnEvent = Pick<CloudEvent, 'id' | 'source' | 'type' | 'subject' | 'incarnation' | 'data'> & {
  /** When it happened, RFC 3339; now unless given. */
  time?: string;
};

/** An event that is not of the estate: its clock is 0, for it has no place in the order of the estate's changes. */
export function buildOwnEvent({ time = new Date().toISOString(), type, ...event }: OwnEvent): CloudEvent {
  return {
    specversion: '1.0',
    datacontenttype: 'application/json',
    clock: '0',
    time,
    ...event,
    type: `colonnade.${type}.v1`,
  };
}

/** `Nats-Msg-Id` of an event: the same for every try of one event, whoever publishes it. */
export function eventMsgId(event: Pick<CloudEvent, 'source' | 'id'>): string {
  return hash('sha256', `${event.source}\n${event.id}`);
}

export function isEventType(text: string): text is EventType {
  return (EVENT_TYPES as readonly string[]).includes(text);
}
