// A write's trace context is stored in the data of its outbox rows. The table cannot get a new column, because earlier
// releases insert by position.
import type { OutboxDraft, OutboxRow } from '@colonnade/estate-store';
import { currentTraceparent } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';

/** The data of every event is a mapping. */
type EventData = { readonly [key: string]: Value };

/** Attaches the current trace context to the events. Does nothing if tracing is off. */
export function withTrace(events: readonly OutboxDraft[]): readonly OutboxDraft[] {
  const traceparent = currentTraceparent();
  if (traceparent === undefined) return events;
  return events.map((event) => ({ ...event, data: { ...(event.data as EventData), traceparent } }));
}

/** Splits a stored row into the row to publish and the trace context of its write. */
export function splitTrace(row: OutboxRow): { row: OutboxRow; traceparent: string | undefined } {
  const { traceparent, ...data } = (row.data ?? {}) as EventData;
  return typeof traceparent === 'string'
    ? { row: { ...row, data }, traceparent }
    : { row, traceparent: undefined };
}
