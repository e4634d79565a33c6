// A write's trace context is stored in the data of its outbox rows. The table cannot get a new column, because earlier
// releases insert by position.
import { readTraceContext, type TraceContext } from '@colonnade/contracts';
import type { OutboxDraft, OutboxRow } from '@colonnade/estate-store';
import { currentTrace } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';

/** The data of every event is a mapping. */
type EventData = { readonly [key: string]: Value };

/** Attaches the current trace context to the events. Does nothing if tracing is off. */
export function withTrace(events: readonly OutboxDraft[]): readonly OutboxDraft[] {
  const trace = currentTrace();
  if (trace === undefined) return events;
  // The state shares this field, because an earlier release's relay would publish any other as part of the data.
  const traceparent = `${trace.traceparent} ${trace.tracestate ?? ''}`.trim();
  return events.map((event) => ({ ...event, data: { ...(event.data as EventData), traceparent } }));
}

/** Splits a stored row into the row to publish and the trace context of its write. */
export function splitTrace(row: OutboxRow): { row: OutboxRow; trace: TraceContext | undefined } {
  const { traceparent, ...data } = (row.data ?? {}) as EventData;
  if (typeof traceparent !== 'string') return { row, trace: undefined };
  const [parent, ...state] = traceparent.split(' ');
  return {
    row: { ...row, data },
    trace: readTraceContext({ traceparent: parent, tracestate: state.join(' ') }),
  };
}
