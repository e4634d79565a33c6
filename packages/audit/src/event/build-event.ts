import {
  ALWAYS_RECORDED_ANNOTATION,
  AUDIT_API_GROUP,
  AUDIT_API_VERSION,
  type AuditEvent,
  type AuditStage,
  clipText,
  encode,
  LIMITS,
  maskTokens,
  type ObjectRef,
  SENT_AHEAD_ANNOTATION,
  TRUNCATED_ANNOTATION,
  zAuditEvent,
} from '@colonnade/contracts';
import { stringifyCanonical } from '@colonnade/value';
import { type AuditLevel, isLevelAtLeast } from '../policy/types.ts';
import { toEpochMs } from './epoch-time.ts';
import type { AuditOutcome, AuditRequest } from './request.ts';

/** Caches the last formatted second, because each merge formats the time three times. */
let cachedSecond = { second: Number.NaN, text: '' };

/** Formats a time (by default, now) as RFC 3339 with microseconds, like Kubernetes' MicroTime. */
export function formatMicroTime(epochMs: number = toEpochMs(performance.now())): string {
  const micros = Math.floor(epochMs * 1000);
  const second = Math.floor(micros / 1_000_000);
  if (second !== cachedSecond.second)
    cachedSecond = { second, text: new Date(second * 1000).toISOString().slice(0, 20) };
  return `${cachedSecond.text}${String(micros - second * 1_000_000).padStart(6, '0')}Z`;
}

type EventFacts = {
  level: AuditLevel;
  auditID: string;
  stage: AuditStage;
  /** Formatted by formatMicroTime. */
  receivedAt: string;
  outcome: AuditOutcome | undefined;
};

/** Limits on client input, so that a record without its bodies always fits in one message. */
const MAX_TEXT_CHARS = 2048;
const MAX_USER_AGENT_CHARS = 1024;
const MAX_LIST_ITEMS = 64;

/** The NATS payload limit, minus room for the enclosing EventList. */
export const MAX_EVENT_BYTES = LIMITS.natsPayloadBytes - 1024;

/**
 * Builds the audit.k8s.io/v1 Event for one stage of a request. Lone surrogates cannot be encoded, so they become
 * U+FFFD.
 */
export function buildEvent(request: AuditRequest, facts: EventFacts): AuditEvent {
  const { level, outcome } = facts;
  const user = outcome?.user ?? request.user;
  const isResource = request.objectRef?.resource !== undefined;
  return {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level,
    auditID: facts.auditID,
    stage: facts.stage,
    requestURI: clip(request.requestURI),
    verb: clip(request.verb),
    user: { username: clip(user.username), groups: clipList(user.groups) },
    sourceIPs: request.sourceIPs === undefined ? undefined : clipList(request.sourceIPs),
    userAgent: request.userAgent === undefined ? undefined : clipUserAgent(request.userAgent),
    objectRef: request.objectRef === undefined ? undefined : completeRef(request.objectRef),
    responseStatus: outcome === undefined ? undefined : buildResponseStatus(outcome),
    requestObject: isResource && isLevelAtLeast(level, 'Request') ? outcome?.requestObject : undefined,
    responseObject: isResource && level === 'RequestResponse' ? outcome?.responseObject : undefined,
    requestReceivedTimestamp: facts.receivedAt,
    stageTimestamp: formatMicroTime(),
    annotations: buildAnnotations(request, outcome),
  };
}

/**
 * Encodes an event. As in Kubernetes, an event over `maxBytes` loses its bodies, but the event itself is never dropped.
 */
export function encodeEvent(event: AuditEvent, maxBytes = MAX_EVENT_BYTES): Uint8Array {
  const hasBody = event.requestObject !== undefined || event.responseObject !== undefined;
  const encoded = hasBody ? encode(zAuditEvent, event) : Buffer.from(stringifyBodilessEvent(event));
  if (encoded.length <= maxBytes) return encoded;
  const { requestObject: _request, responseObject: _response, ...rest } = event;
  return encode(zAuditEvent, {
    ...rest,
    annotations: { ...event.annotations, [TRUNCATED_ANNOTATION]: 'true' },
  });
}

/**
 * Encodes an event without bodies exactly as the schema does, but much faster, because each merge creates two events.
 * JSON.stringify is canonical here, because all strings are well formed (see clipText) and the only number is an
 * integer.
 */
function stringifyBodilessEvent({
  annotations,
  objectRef,
  responseStatus,
  user,
  ...event
}: AuditEvent): string {
  const rest = JSON.stringify({
    apiVersion: event.apiVersion,
    auditID: event.auditID,
    kind: event.kind,
    level: event.level,
    objectRef: objectRef && pickInOrder(objectRef, REF_FIELDS),
    requestReceivedTimestamp: event.requestReceivedTimestamp,
    requestURI: event.requestURI,
    responseStatus: responseStatus && pickInOrder(responseStatus, STATUS_FIELDS),
    sourceIPs: event.sourceIPs,
    stage: event.stage,
    stageTimestamp: event.stageTimestamp,
    user: { groups: user.groups, username: user.username },
    userAgent: event.userAgent,
    verb: event.verb,
  });
  return annotations === undefined
    ? rest
    : `{"annotations":${stringifyCanonical(annotations)},${rest.slice(1)}`;
}

const REF_FIELDS = ['apiGroup', 'apiVersion', 'name', 'namespace', 'resource', 'subresource', 'uid'] as const;
const STATUS_FIELDS = ['code', 'message', 'reason', 'status'] as const;

function pickInOrder<K extends string>(
  source: { readonly [key in K]?: unknown },
  keys: readonly K[],
): object {
  const picked: { [key in K]?: unknown } = {};
  for (const key of keys) picked[key] = source[key];
  return picked;
}

function buildResponseStatus({
  code,
  reason,
  message,
}: AuditOutcome): NonNullable<AuditEvent['responseStatus']> {
  return {
    code,
    status: code < 400 ? undefined : 'Failure',
    reason: reason === undefined ? undefined : clip(reason),
    message: message === undefined ? undefined : clip(message),
  };
}

function completeRef(ref: ObjectRef): ObjectRef {
  const complete: ObjectRef =
    ref.resource === undefined ? {} : { apiGroup: AUDIT_API_GROUP, apiVersion: AUDIT_API_VERSION };
  for (const field of REF_FIELDS) if (ref[field] !== undefined) complete[field] = clip(ref[field]);
  return complete;
}

/**
 * Truncates a string and masks any tokens in it. A client may put a token in a URL or a name, and the token stays valid
 * even if the request is refused.
 */
function clip(text: string, max = MAX_TEXT_CHARS): string {
  return clipText(maskTokens(text), max);
}

/** Truncates the user agent the way kube-apiserver does. */
function clipUserAgent(userAgent: string): string {
  const text = maskTokens(userAgent);
  return (
    text.length > MAX_USER_AGENT_CHARS ? `${text.slice(0, MAX_USER_AGENT_CHARS)}...TRUNCATED` : text
  ).toWellFormed();
}

function clipList(texts: readonly string[]): string[] {
  return texts.slice(0, MAX_LIST_ITEMS).map((text) => clip(text));
}

function buildAnnotations(
  { floor = true, annotations }: AuditRequest,
  outcome: AuditOutcome | undefined,
): Record<string, string> | undefined {
  const entries = Object.entries({ ...annotations, ...outcome?.annotations }).slice(0, MAX_LIST_ITEMS);
  // The bridge limits the list of secrets, and a shortened one would hide some that were sent.
  const clipped = entries.map(([key, text]) => [
    clip(key, 256),
    clip(text, key === SENT_AHEAD_ANNOTATION ? text.length : undefined),
  ]);
  const allEntries = floor ? [[ALWAYS_RECORDED_ANNOTATION, 'true'], ...clipped] : clipped;
  return allEntries.length === 0 ? undefined : Object.fromEntries(allEntries);
}
