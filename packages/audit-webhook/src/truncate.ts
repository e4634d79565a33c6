import { parseValue, toCanonicalBytes, type ValueObject } from '@colonnade/value';

/** The nesting limit. It is higher than pillars need, because Kubernetes objects are nested more deeply. */
const MAX_DEPTH = 512;

/**
 * Removes an event's request and response objects and adds the truncation annotation, like k8s.io/apiserver
 * plugin/pkg/audit/truncate. Everything else is preserved exactly.
 * @throws ValueError if the event is not JSON that can be preserved exactly
 */
export function truncateEvent(payload: Uint8Array): Uint8Array {
  const event = parseValue(payload, { maxDepth: MAX_DEPTH }) as ValueObject;
  const { requestObject: _request, responseObject: _response, ...rest } = event;
  const annotations = { ...(rest.annotations as ValueObject | undefined), 'audit.k8s.io/truncated': 'true' };
  return toCanonicalBytes({ ...rest, annotations });
}
