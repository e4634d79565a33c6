// A write's trace context is stored in the data of its outbox rows. The table cannot get a new column, because earlier
// releases insert by position.
import { readTraceContext, type TraceContext } from '@colonnade/contracts';
import type { OutboxDraft, OutboxRow } from '@colonnade/estate-store';
import { getCurrentTrace } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';

/** The data of every event is a mapping. */
type EventData = { readonly [key: string]: Value };

/** Attaches the current trace context to the events. Does nothing if tracing is off. */
export function withTrace(events: readonly OutboxDraft[], trace = getCurrentTrace()): readonly OutboxDraft[] {
  if (trace === undefined) return events;
  // The state shares this field, because an earlier release's relay would publish any other as part of the data.
  // That relay still finds the parent, since the W3C format allows extra fields in versions after 00.
  const traceparent = trace.tracestate
    ? `01${trace.traceparent.slice(2)}-${trace.tracestate}`
    : trace.traceparent;
  return events.map((event) => ({ ...event, data: { ...(event.data as EventData), traceparent } }));
}

/** Splits a stored row into the row to publish and the trace context of its write. */
export function splitTrace(row: OutboxRow): { row: OutboxRow; trace: TraceContext | undefined } {
  const { traceparent, ...data } = (row.data ?? {}) as EventData;
  if (typeof traceparent !== 'string') return { row, trace: undefined };
  const tracestate = traceparent.split('-').slice(4).join('-');
  return { row: { ...row, data }, trace: readTraceContext({ traceparent, tracestate }) };
}
