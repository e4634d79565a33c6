import { isUtf8 } from 'node:buffer';
import { parseAuditEvent, sliceEventListItems } from '@colonnade/audit-log';
import { truncateEvent } from '@colonnade/audit-webhook';
import { CLUSTER_ANNOTATION, ColonnadeError, type DeadLetterReason, LIMITS } from '@colonnade/contracts';
import { parseValue, toCanonicalBytes, type Value, ValueError, type ValueObject } from '@colonnade/value';
import { isObject, maskCredentials } from './mask-credentials.ts';
import type { SlimmedEventList } from './slim-list.ts';

const INTEGER = /^-?(?:0|[1-9]\d*)$/u;
const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

type Reviver = (key: string, value: unknown, context: { source?: string }) => unknown;

/**
 * Parses JSON that may not fit our Value type. Integers stay exact, and a duplicate key keeps its last value.
 * @throws ColonnadeError `bad_request` if the text is not JSON
 */
export function parseJsonLoosely(text: string): unknown {
  const keepIntegers: Reviver = (_key, value, { source }) =>
    typeof value === 'number' && source !== undefined && INTEGER.test(source) ? BigInt(source) : value;
  try {
    return JSON.parse(text, keepIntegers as never);
  } catch (cause) {
    throw new ColonnadeError('bad_request', 'not valid JSON', { cause });
  }
}

/**
 * Converts the result of `parseJsonLoosely` to a Value. Lone surrogates become U+FFFD, out-of-range numbers become strings,
 * and excessive nesting becomes a placeholder. The loss is acceptable because these request bodies are only recorded
 * for people to read.
 */
export function normalizeValue(parsed: unknown, maxDepth: number): Value {
  if (typeof parsed === 'string') return parsed.toWellFormed();
  if (typeof parsed === 'bigint') {
    return parsed >= INT64_MIN && parsed <= INT64_MAX ? parsed : parsed.toString();
  }
  if (typeof parsed === 'number') return Number.isFinite(parsed) ? parsed : String(parsed);
  if (typeof parsed !== 'object' || parsed === null) return parsed as Value;
  if (maxDepth === 0) return '(nested too deep)';
  if (Array.isArray(parsed)) return parsed.map((item) => normalizeValue(item, maxDepth - 1));
  const result: ValueObject = Object.create(null);
  for (const [key, value] of Object.entries(parsed))
    result[key.toWellFormed()] = normalizeValue(value, maxDepth - 1);
  return result;
}

/** One item of a list: an event ready to store, or the reason why it cannot be stored. */
export type IngestedItem =
  | { ok: true; payload: Uint8Array }
  | { ok: false; payload: Uint8Array; reason: DeadLetterReason; detail: string };

/** Kubernetes objects are nested more deeply than Colonnade's, and an event is already two levels deep in its list. */
const MAX_DEPTH = 500;
const MAX_EVENT_BYTES = LIMITS.auditIngestEventBytes;
/**
 * Errors that our strict parser raises for JSON that Kubernetes accepts. One such request body must not cost us the
 * whole list.
 */
const NORMALIZABLE_CODES: ReadonlySet<string> = new Set([
  'duplicate_key',
  'lone_surrogate',
  'number_range',
  'too_deep',
]);

/**
 * Parses an audit.k8s.io/v1 EventList from kube-apiserver's webhook. The items arrive without `kind` and `apiVersion`,
 * so both are added to match the API server's own log.
 * @throws ColonnadeError `bad_request` if the body is not an EventList of this version
 */
export function parseEventList({ text: body, slimmed }: SlimmedEventList, cluster: string): IngestedItem[] {
  const text = body.toString('utf8');
  const list = parseOrNormalize(text, isUtf8(body));
  const items = requireListItems(list.value);
  const extraAnnotations = { [CLUSTER_ANNOTATION]: cluster };
  if (!list.normalized)
    return items.map((item, index) => ingestItem(item as Value, extraAnnotations, slimmed.has(index)));
  // Normalize only the offending events, and keep the others exactly as they are.
  return sliceEventListItems(text).map((item, index) => {
    const { value, normalized } = parseOrNormalize(item, true);
    return ingestItem(
      value,
      normalized ? { ...extraAnnotations, 'colonnade/normalised': 'true' } : extraAnnotations,
      slimmed.has(index),
    );
  });
}

/** @throws ColonnadeError `bad_request` if the text is not JSON */
function parseOrNormalize(text: string, utf8: boolean): { value: Value; normalized: boolean } {
  if (!utf8) throw new ColonnadeError('bad_request', 'not valid JSON: invalid_utf8');
  try {
    return { value: parseValue(text, { maxDepth: MAX_DEPTH }), normalized: false };
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    if (NORMALIZABLE_CODES.has(error.code))
      return { value: normalizeValue(parseJsonLoosely(text), MAX_DEPTH), normalized: true };
    throw new ColonnadeError('bad_request', `not valid JSON: ${error.code}`, { cause: error });
  }
}

/** @throws ColonnadeError `bad_request` if the value is not an EventList of this version */
function requireListItems(list: unknown): readonly unknown[] {
  if (typeof list !== 'object' || list === null) throw new ColonnadeError('bad_request', 'not an object');
  const { kind, apiVersion, items } = list as Record<string, unknown>;
  if (kind !== 'EventList') throw new ColonnadeError('bad_request', 'kind is not EventList');
  if (apiVersion !== 'audit.k8s.io/v1') {
    throw new ColonnadeError('bad_request', 'apiVersion is not audit.k8s.io/v1');
  }
  if (!Array.isArray(items ?? [])) throw new ColonnadeError('bad_request', 'items is not a list');
  return (items ?? []) as readonly unknown[];
}

function ingestItem(item: Value, extraAnnotations: ValueObject, isSlimmed: boolean): IngestedItem {
  if (!isObject(item)) {
    return { ok: false, payload: toCanonicalBytes(item), reason: 'not_an_event', detail: 'not an object' };
  }
  const annotations = { ...(isObject(item.annotations) ? item.annotations : {}), ...extraAnnotations };
  const event: ValueObject = { kind: 'Event', apiVersion: 'audit.k8s.io/v1', ...item, annotations };
  let payload = toCanonicalBytes(maskCredentials(event));
  if (isSlimmed || payload.length > MAX_EVENT_BYTES) payload = truncateEvent(payload);
  if (payload.length > MAX_EVENT_BYTES) {
    const detail = `over ${MAX_EVENT_BYTES} bytes without its bodies`;
    return { ok: false, payload, reason: 'too_large', detail };
  }
  const parsed = parseAuditEvent(payload);
  return parsed.ok
    ? { ok: true, payload }
    : { ok: false, payload, reason: parsed.reason, detail: parsed.detail };
}
