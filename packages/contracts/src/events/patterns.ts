import { z } from 'zod';
import { AUDIT_ALERT } from '../audit/audit.ts';
import { matchesEvent } from './event-names.ts';
import { EVENT_TYPES, GENERATION_EVENT_TYPES, KEY_EVENT_TYPES, TLS_EVENT_TYPES } from './events.ts';

const OWN_TYPES = [
  ...EVENT_TYPES,
  ...GENERATION_EVENT_TYPES,
  ...KEY_EVENT_TYPES,
  ...TLS_EVENT_TYPES,
  AUDIT_ALERT,
];
const OWN_KINDS = [...new Set(OWN_TYPES.map((type) => `${type.split('.')[0]}.*`))].join(', ');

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
