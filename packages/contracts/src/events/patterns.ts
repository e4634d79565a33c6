import { z } from 'zod';
import { AUDIT_ALERT_EVENT_TYPE } from '../audit/audit.ts';
import { matchesEvent } from './event-names.ts';
import { ESTATE_EVENT_TYPES, GENERATION_EVENT_TYPES, KEY_EVENT_TYPES, TLS_EVENT_TYPES } from './events.ts';

const BUILT_IN_TYPES = [
  ...ESTATE_EVENT_TYPES,
  ...GENERATION_EVENT_TYPES,
  ...KEY_EVENT_TYPES,
  ...TLS_EVENT_TYPES,
  AUDIT_ALERT_EVENT_TYPE,
];
const BUILT_IN_PATTERNS = [...new Set(BUILT_IN_TYPES.map((type) => `${type.split('.')[0]}.*`))].join(', ');

export const zEventPattern = z
  .string()
  .max(180)
  .regex(/^(?:(?:\*|[a-z][a-z0-9-]*):)?(?:[A-Za-z0-9_-]+\.)*(?:\*|[A-Za-z0-9_-]+)$/u, {
    error: 'write TYPE or SERVICE:TYPE, such as pillar.* or shop:order.placed; * can only end a type',
    abort: true,
  })
  .refine(
    (pattern) =>
      pattern.includes(':') ||
      BUILT_IN_TYPES.some((type) => matchesEvent(pattern, { service: undefined, type })),
    `Colonnade has no such event; its own events are ${BUILT_IN_PATTERNS}. For a service's events, write SERVICE:TYPE`,
  );
