import type { Bus, DurableMessage, StoredMessage, StreamSpace } from '@colonnade/bus';
import { LIMITS, parseEventSubject, readTraceFromHeaders, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import { countEventsByService } from './trim.ts';

/** An allowance for an event's headers and the server's own record. */
const OVERHEAD_BYTES = 128;
/** Reading a large stream takes minutes, so one measurement reads for only this long and estimates the rest. */
const READ_BUDGET_MS = 250;

export type StreamUsage = { byService: Map<string, number>; isComplete: boolean };

/** Estimates the space that an event takes up in the stream. */
export function estimateEventBytes(message: StoredMessage | DurableMessage): number {
  const trace = 'msgId' in message ? message.headers : readTraceFromHeaders(message.headers);
  const headers = Object.entries(trace ?? {}).map(([name, value]) => `${name}: ${value}\r\n`);
  return message.subject.length + headers.join('').length + message.payload.length + OVERHEAD_BYTES;
}

/**
 * Measures each service's bytes in the stream. The server only counts events, so each event is read once for its size.
 * A service's events are removed oldest first, so its count shows which ones remain.
 */
export function createStreamUsageMeter(bus: Pick<Bus, 'readStream'>) {
  const sizes = new Map<string, number[]>();
  let cursor = { seq: 0, createdMs: 0 };
  /** @throws ColonnadeError `unavailable`, `bus_unavailable` */
  return async (space: StreamSpace): Promise<StreamUsage> => {
    if (space.createdMs !== cursor.createdMs || space.lastSeq < cursor.seq) {
      sizes.clear();
      cursor = { seq: 0, createdMs: space.createdMs };
    }
    const deadlineMs = performance.now() + READ_BUDGET_MS;
    while (cursor.seq < space.lastSeq && performance.now() < deadlineMs) {
      const range = { from: { afterSeq: cursor.seq }, limit: LIMITS.pageRows };
      const page = await bus.readStream(SERVICE_EVENTS_STREAM, range);
      for (const message of page.filter(({ seq }) => seq <= space.lastSeq)) {
        const { service = '' } = parseEventSubject(message.subject);
        if (!sizes.has(service)) sizes.set(service, []);
        sizes.get(service)?.push(estimateEventBytes(message));
      }
      cursor.seq = Math.min(page.at(-1)?.seq ?? space.lastSeq, space.lastSeq);
    }
    const counts = countEventsByService(space);
    for (const [service, eventSizes] of sizes)
      eventSizes.splice(0, eventSizes.length - (counts.get(service) ?? 0));
    const streamMean = space.bytes / sum([...counts.values()]);
    const byService = new Map<string, number>();
    for (const [service, count] of counts) {
      const eventSizes = sizes.get(service) ?? [];
      byService.set(
        service,
        count * (eventSizes.length > 0 ? sum(eventSizes) / eventSizes.length : streamMean),
      );
    }
    return { byService, isComplete: cursor.seq >= space.lastSeq };
  };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, value) => total + value, 0);
