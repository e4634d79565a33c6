import {
  type AuditAttributes,
  type AuditLevel,
  isAtLeast,
  type PolicyEvaluator,
} from '@colonnade/audit/policy';
import { AUDIT_FLOOR } from '@colonnade/contracts';
import { canonicalBytes, parseValue, type ValueObject } from '@colonnade/value';
import { type ParsedEvent, type ReadEvent, readEvent } from './read-message.ts';

/**
 * Chooses the level at which a backend receives an event. `None` drops the event, and a lower level than the event's
 * strips bodies.
 */
export type EventFilter = (event: ParsedEvent) => AuditLevel;

type Read = Extract<ReadEvent, { ok: true }>;

/** The nesting limit, which must allow for Kubernetes objects in bodies. */
const MAX_DEPTH = 512;

/**
 * Applies a policy to an event that is already recorded. The policy can drop the event or reduce its level. An event
 * with a floor (see docs/security/audit.md) is never dropped.
 */
export function filterBy(policy: PolicyEvaluator): EventFilter {
  return (event) => {
    const { level, omitStages } = policy.evaluate(attributesOf(event));
    const omitted = level === 'None' || (omitStages as readonly string[]).includes(event.stage);
    if (!omitted) return level;
    return hasFloor(event) ? 'Metadata' : 'None';
  };
}

/**
 * Returns the event as the backend should receive it, or undefined to drop it. The bytes change only if the level is
 * lowered.
 */
export function applyFilter(read: Read, filter: EventFilter | undefined): Read | undefined {
  if (filter === undefined) return read;
  const level = filter(read.event);
  if (level === 'None') return undefined;
  return isAtLeast(level, read.event.level as AuditLevel) ? read : lower(read, level);
}

function lower(read: Read, level: AuditLevel): Read {
  const event = parseValue(read.bytes, { maxDepth: MAX_DEPTH }) as ValueObject;
  const { responseObject: _response, ...withRequest } = event;
  const { requestObject: _request, ...bare } = withRequest;
  const lowered = readEvent(canonicalBytes({ ...(level === 'Request' ? withRequest : bare), level }));
  // This cannot happen, because removing the bodies from a valid event leaves a valid event.
  if (!lowered.ok)
    throw new Error(`an event is not valid after its audit level was lowered: ${lowered.detail}`);
  return lowered;
}

function hasFloor({ annotations }: ParsedEvent): boolean {
  return textOf(annotations, AUDIT_FLOOR) === 'true';
}

/** Extracts the attributes that a Kubernetes audit policy matches on. */
export function attributesOf(event: ParsedEvent): AuditAttributes {
  const { objectRef, user } = event;
  const resource = textOf(objectRef, 'resource');
  const groups = (user as { groups?: unknown } | undefined)?.groups;
  return {
    user: {
      name: textOf(user, 'username'),
      groups: Array.isArray(groups) ? groups.filter((group) => typeof group === 'string') : [],
    },
    verb: textOf(event, 'verb'),
    isResource: resource !== '',
    apiGroup: textOf(objectRef, 'apiGroup'),
    resource,
    subresource: textOf(objectRef, 'subresource'),
    namespace: textOf(objectRef, 'namespace'),
    name: textOf(objectRef, 'name'),
    path: textOf(event, 'requestURI').split(/[?#]/u, 1)[0] ?? '',
  };
}

function textOf(object: unknown, key: string): string {
  const text = typeof object === 'object' && object !== null ? (object as Record<string, unknown>)[key] : '';
  return typeof text === 'string' ? text : '';
}
