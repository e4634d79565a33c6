import { z } from 'zod';
import { AUDIT_ALERT } from '../audit/audit.ts';
import { EVENT_TYPES, GENERATION_EVENT_TYPES, KEY_EVENT_TYPES, TLS_EVENT_TYPES } from './events.ts';

const OWN_TYPES = [
  ...EVENT_TYPES,
  ...GENERATION_EVENT_TYPES,
  ...KEY_EVENT_TYPES,
  ...TLS_EVENT_TYPES,
  AUDIT_ALERT,
];
const OWN_KINDS = [...new Set(OWN_TYPES.map((type) => `${type.split('.')[0]}.*`))].join(', ');

/** The name that patterns are matched against. `service` is undefined for Colonnade's own events. */
export type EventName = { service: string | undefined; type: string };

/** The name of the event that is stored under this subject of EVENTS or EVENTS_EXTERNAL. */
export function eventNameOf(subject: string): EventName {
  const [, area, , ...words] = subject.split('.');
  const service = area === 'events' ? undefined : words.shift();
  return { service, type: words.join('.') };
}

/**
 * Matches `TYPE` against Colonnade's events and `SERVICE:TYPE` against a service's. `*` matches any service, or the
 * rest of a type.
 */
export function matchesEvent(pattern: string, { service, type }: EventName): boolean {
  const [wanted = '', of] = pattern.split(':').reverse();
  if (of === '*' ? service === undefined : of !== service) return false;
  return wanted.endsWith('*') ? type.startsWith(wanted.slice(0, -1)) : type === wanted;
}

export const zEventPattern = z
  .string()
  .max(180)
  .regex(/^(?:(?:\*|[a-z][a-z0-9-]*):)?(?:[A-Za-z0-9_-]+\.)*(?:\*|[A-Za-z0-9_-]+)$/u, {
    error: 'write TYPE or SERVICE:TYPE, such as pillar.* or shop:order.placed; * can only end a type',
    abort: true,
  })
  .refine(
    (pattern) =>
      pattern.includes(':') || OWN_TYPES.some((type) => matchesEvent(pattern, { service: undefined, type })),
    `Colonnade has no such event; its own events are ${OWN_KINDS}. For a service's events, write SERVICE:TYPE`,
  );
