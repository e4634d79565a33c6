import type { Bus } from '@colonnade/bus';
import { ColonnadeError, SERVICE_EVENTS_STREAM, type Subscription, toIsoTime } from '@colonnade/contracts';
import { clampToNatsRange } from '../service-events/event-views.ts';
import { SOURCE_STREAMS, type SourceStream, type StreamPositions } from './subscriber.ts';

type StartBus = Pick<Bus, 'readStream' | 'readStreamBounds'>;

/** The caller's clock may be this far ahead. */
const CLOCK_TOLERANCE_MS = 60_000;

export function isSourceWanted({ events }: Subscription, source: SourceStream): boolean {
  return events.some((pattern) => pattern.includes(':') === (source === SERVICE_EVENTS_STREAM));
}

/**
 * Finds where a new subscription starts in each stream: at the end, or at the first event stored at `since` or later.
 * @throws ColonnadeError `unprocessable`, `bus_unavailable`
 */
export async function findStart(
  bus: StartBus,
  wants: Subscription,
  since: string | undefined,
): Promise<{ start: StreamPositions; warnings: string[] }> {
  if (since !== undefined && Date.parse(since) > Date.now() + CLOCK_TOLERANCE_MS)
    throw new ColonnadeError('unprocessable', 'since: is in the future; leave it out to start now', {
      field: 'since',
    });
  const warnings: string[] = [];
  const entries = SOURCE_STREAMS.map(async (source) => {
    const { firstSeq, lastSeq, createdMs: atMs } = await bus.readStreamBounds(source);
    if (since === undefined || !isSourceWanted(wants, source)) return [source, { seq: lastSeq, atMs }];
    const [first] = await bus.readStream(source, { from: { time: clampToNatsRange(since) }, limit: 1 });
    const seq = first === undefined ? lastSeq : first.seq - 1;
    if (seq > 0 && seq < firstSeq) warnings.push(describeRemovedEvents(source, first?.storedAtMs));
    return [source, { seq, atMs }];
  });
  return { start: Object.fromEntries(await Promise.all(entries)), warnings };
}

function describeRemovedEvents(source: SourceStream, oldestAtMs = Date.now()): string {
  const owner = source === SERVICE_EVENTS_STREAM ? "services'" : "Colonnade's";
  return `${owner} events from before ${toIsoTime(oldestAtMs)} are no longer stored, so they will not be delivered`;
}
