import { readTraceContext, type SubmittedServiceEvent, type TraceContext } from '@colonnade/contracts';
import { getCurrentTrace, getCurrentTraceId, withSpan } from '@colonnade/service-kit/spans';
import type { IncomingEvent } from './publish.ts';

/** The span attributes that OpenTelemetry defines for a CloudEvent. */
export function toEventSpanAttributes({
  id,
  type,
}: Pick<SubmittedServiceEvent, 'id' | 'type'>): Record<string, string> {
  return { 'cloudevents.event_id': id, 'cloudevents.event_type': type };
}

/** Stores an event within its sender's trace, which is passed on even if tracing is off in this service. */
export function inPublishSpan<T>(
  service: string,
  incoming: IncomingEvent,
  headers: Readonly<Record<string, unknown>>,
  store: (traced: IncomingEvent) => Promise<T>,
): Promise<T> {
  const { event } = incoming;
  const parent = findParentTrace(event) ?? readTraceContext(headers);
  const attributes = { ...toEventSpanAttributes(event), 'colonnade.service': service };
  return withSpan(
    `publish ${event.type}`,
    { kind: 'producer', traceparent: undefined, ...parent, attributes },
    () => {
      const trace = getCurrentTrace() ?? parent;
      // The short form has no place for attributes, so it gets them only on delivery.
      const shouldAddTrace = 'specversion' in event && !('traceparent' in event);
      return store({ ...incoming, trace, event: shouldAddTrace ? { ...trace, ...event } : event });
    },
  );
}

/** An event's own trace wins over its request's, because a batch or a relay carries events from many traces. */
function findParentTrace(event: SubmittedServiceEvent): TraceContext | undefined {
  const eventTrace = readTraceContext(event);
  return eventTrace === undefined || eventTrace.traceparent.split('-')[1] === getCurrentTraceId()
    ? getCurrentTrace()
    : eventTrace;
}
