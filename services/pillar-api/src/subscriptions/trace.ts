import type { InboxEvent, StoredMessage } from '@colonnade/bus';
import { readTraceContext, readTraceFromHeaders, toColonnadeError } from '@colonnade/contracts';
import { type EntrySpanOptions, isTracing, startEntrySpan, withSpan } from '@colonnade/service-kit/spans';
import { joinJsonMembers, splitJsonMembers, stringifyOrdered, type ValueObject } from '@colonnade/value';
import { toEventSpanAttributes } from '../service-events/trace.ts';

type OutgoingEvent = { payload: string | Uint8Array; attempt?: number };

/**
 * Writes an event as its subscribers get it. Most events are stored with their trace only in a header, because
 * the schema of a stored event has no such attributes.
 */
export function serializeWithTrace(event: ValueObject, { headers }: Pick<StoredMessage, 'headers'>): string {
  const trace = 'traceparent' in event ? undefined : readTraceFromHeaders(headers);
  const text = stringifyOrdered(event);
  if (trace === undefined) return text;
  return joinJsonMembers(new Map([...splitJsonMembers(JSON.stringify(trace)), ...splitJsonMembers(text)]));
}

/** Records one write to an inbox in the trace of each of its events. */
export async function traceEnqueue(
  subscriber: string,
  events: readonly OutgoingEvent[],
  put: () => Promise<void>,
): Promise<void> {
  if (!isTracing()) return await put();
  const spans = events.map((event) =>
    startEntrySpan(...buildSpanArgs('enqueue', 'producer', subscriber, event)),
  );
  try {
    await put();
    for (const span of spans) span?.end();
  } catch (error) {
    for (const span of spans) span?.end(toColonnadeError(error).code);
    throw error;
  }
}

/** Records the attempts that a poll uses up, each in its event's trace. */
export function tracePolledEvents(subscriber: string, events: readonly InboxEvent[]): void {
  if (!isTracing()) return;
  for (const event of events)
    startEntrySpan(...buildSpanArgs('deliver', 'producer', subscriber, event))?.end();
}

/** Runs one attempt to post an event to a webhook, in the event's trace. */
export function inWebhookAttemptSpan<T>(
  subscriber: string,
  event: InboxEvent,
  post: () => Promise<T>,
): Promise<T> {
  return isTracing() ? withSpan(...buildSpanArgs('deliver', 'client', subscriber, event), post) : post();
}

function buildSpanArgs(
  verb: string,
  kind: 'producer' | 'client',
  subscriber: string,
  { payload, attempt }: OutgoingEvent,
): [name: string, options: EntrySpanOptions] {
  const event = JSON.parse(Buffer.from(payload).toString());
  const attributes = {
    ...toEventSpanAttributes(event),
    'colonnade.subscriber': subscriber,
    'colonnade.attempt': attempt,
  };
  return [`${verb} ${event.type}`, { kind, traceparent: undefined, ...readTraceContext(event), attributes }];
}
