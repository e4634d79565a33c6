// The trace of a write waits in the data of its outbox rows. The table cannot get a column: earlier releases insert by position.
import type { OutboxDraft, OutboxRow } from '@colonnade/estate-store';
import { currentTraceparent } from '@colonnade/service-kit/spans';
import type { Value } from '@colonnade/value';

/** The data of every event is a mapping. */
type EventData = { readonly [key: string]: Value };

/** The events with the current trace; unchanged while tracing is off. */
export function withTrace(events: readonly OutboxDraft[]): readonly OutboxDraft[] {
  const traceparent = currentTraceparent();
  if (traceparent === undefined) return events;
  return events.map((event) => ({ ...event, data: { ...(event.data as EventData), traceparent } }));
}

/** The row as it is published, and the trace of its write. */
export function splitTrace(row: OutboxRow): { row: OutboxRow; traceparent: string | undefined } {
  const { traceparent, ...data } = (row.data ?? {}) as EventData;
  return typeof traceparent === 'string'
    ? { row: { ...row, data }, traceparent }
    : { row, traceparent: undefined };
}
