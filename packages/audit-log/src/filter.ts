import {
  type AuditAttributes,
  type AuditLevel,
  isLevelAtLeast,
  type PolicyEvaluator,
} from '@colonnade/audit/policy';
import { ALWAYS_RECORDED_ANNOTATION } from '@colonnade/contracts';
import { parseValue, toCanonicalBytes, type ValueObject } from '@colonnade/value';
import { type EventParseResult, type ParsedEvent, parseAuditEvent } from './parse-message.ts';

/**
 * Chooses the level at which a backend receives an event. `None` drops the event, and a lower level than the event's
 * strips bodies.
 */
export type EventLevelFilter = (event: ParsedEvent) => AuditLevel;

type ValidEvent = Extract<EventParseResult, { ok: true }>;

/** The nesting limit, which must allow for Kubernetes objects in bodies. */
const MAX_DEPTH = 512;

/**
 * Applies a policy to an event that is already recorded. The policy can drop the event or reduce its level. An event
 * with a floor (see docs/security/audit.md) is never dropped.
 */
export function createPolicyFilter(policy: PolicyEvaluator): EventLevelFilter {
  return (event) => {
    const { level, omitStages } = policy.evaluate(toAuditAttributes(event));
    const omitted = level === 'None' || (omitStages as readonly string[]).includes(event.stage);
    if (!omitted) return level;
    return hasFloor(event) ? 'Metadata' : 'None';
  };
}

/**
 * Returns the event as the backend should receive it, or undefined to drop it. The bytes change only if the level is
 * lowered.
 */
export function applyLevelFilter(
  parsed: ValidEvent,
  filter: EventLevelFilter | undefined,
): ValidEvent | undefined {
  if (filter === undefined) return parsed;
  const level = filter(parsed.event);
  if (level === 'None') return undefined;
  return isLevelAtLeast(level, parsed.event.level as AuditLevel) ? parsed : lowerLevel(parsed, level);
}

function lowerLevel(parsed: ValidEvent, level: AuditLevel): ValidEvent {
  const event = parseValue(parsed.bytes, { maxDepth: MAX_DEPTH }) as ValueObject;
  const { responseObject: _response, ...withRequest } = event;
  const { requestObject: _request, ...withoutBodies } = withRequest;
  const lowered = parseAuditEvent(
    toCanonicalBytes({ ...(level === 'Request' ? withRequest : withoutBodies), level }),
  );
  // This cannot happen, because removing the bodies from a valid event leaves a valid event.
  if (!lowered.ok)
    throw new Error(`an event is not valid after its audit level was lowered: ${lowered.detail}`);
  return lowered;
}

function hasFloor({ annotations }: ParsedEvent): boolean {
  return getStringField(annotations, ALWAYS_RECORDED_ANNOTATION) === 'true';
}

/** Extracts the attributes that a Kubernetes audit policy matches on. */
export function toAuditAttributes(event: ParsedEvent): AuditAttributes {
  const { objectRef, user } = event;
  const resource = getStringField(objectRef, 'resource');
  const groups = (user as { groups?: unknown } | undefined)?.groups;
  return {
    user: {
      name: getStringField(user, 'username'),
      groups: Array.isArray(groups) ? groups.filter((group) => typeof group === 'string') : [],
    },
    verb: getStringField(event, 'verb'),
    isResource: resource !== '',
    apiGroup: getStringField(objectRef, 'apiGroup'),
    resource,
    subresource: getStringField(objectRef, 'subresource'),
    namespace: getStringField(objectRef, 'namespace'),
    name: getStringField(objectRef, 'name'),
    path: getStringField(event, 'requestURI').split(/[?#]/u, 1)[0] ?? '',
  };
}

function getStringField(object: unknown, key: string): string {
  const text = typeof object === 'object' && object !== null ? (object as Record<string, unknown>)[key] : '';
  return typeof text === 'string' ? text : '';
}
