import type { Bus, BusSnapshot } from '@colonnade/bus';
import { AUDIT_STREAM, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';
import {
  computeBacklogAges,
  type ReaderBacklogAge,
  type ReaderPosition,
  type ServiceEventBacklog,
} from '@colonnade/health';
import { findSlowestReader } from '../service-events/trim.ts';
import { estimateEventBytes } from '../service-events/usage.ts';

const SAMPLES = 16;

/**
 * Estimates the slowest reader's backlog in bytes by sampling the waiting events. NATS has no byte count for part of a
 * stream, and the overall average would hide large events behind many small ones.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function estimateUnhandledBytes(
  bus: Pick<Bus, 'readStream'>,
  { streams, consumers }: BusSnapshot,
  inboxes: readonly ReaderPosition[],
): Promise<ServiceEventBacklog> {
  const hooks = consumers
    .filter(({ stream }) => stream === SERVICE_EVENTS_STREAM)
    .map(({ name, handledSeq }) => ({ reader: name, handledUntil: () => handledSeq }));
  const stream = streams.find(({ name }) => name === SERVICE_EVENTS_STREAM);
  const slowest = findSlowestReader([...hooks, ...inboxes], '*');
  if (stream === undefined || slowest === undefined) return { reader: '', bytes: 0 };
  const reader = slowest.reader;
  const seq = slowest.handledUntil();
  const waiting = Math.max(0, stream.lastSeq - seq);
  if (waiting >= stream.messages) return { reader, bytes: stream.bytes };
  return { reader, bytes: await sampleBytesAfter(bus, stream, seq) };
}

/**
 * Estimates the bytes of the events after `seq` whose subjects count.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function sampleBytesAfter(
  bus: Pick<Bus, 'readStream'>,
  stream: BusSnapshot['streams'][number],
  seq: number,
  shouldCount: (subject: string) => boolean = () => true,
): Promise<number> {
  const waiting = Math.max(0, stream.lastSeq - seq);
  const length = Math.min(SAMPLES, waiting);
  const pages = await Promise.all(
    Array.from({ length }, (_, index) => {
      const afterSeq = seq + Math.floor(((index + 0.5) * waiting) / length);
      return bus.readStream(stream.name, { from: { afterSeq }, limit: 1 });
    }),
  );
  const sampled = pages
    .flat()
    .filter(({ subject }) => shouldCount(subject))
    .reduce((sum, message) => sum + estimateEventBytes(message), 0);
  return Math.min(stream.bytes, (Math.min(waiting, stream.messages) * sampled) / Math.max(1, length));
}

/**
 * Dates each reader's backlog by its oldest message. pillar-api may not read audit records, so it dates those by the
 * ends of their stream.
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
export function readBacklogs(
  bus: Pick<Bus, 'readStream'>,
  { streams, consumers }: BusSnapshot,
): Promise<ReaderBacklogAge[]> {
  const backlogs = computeBacklogAges(streams, consumers).map(async (backlog): Promise<ReaderBacklogAge> => {
    const stream = streams.find(({ name }) => name === backlog.stream);
    const reader = consumers.find(
      (consumer) => consumer.stream === backlog.stream && consumer.name === backlog.name,
    );
    if (stream === undefined || reader === undefined || stream.name === AUDIT_STREAM) return backlog;
    const [oldest] = await bus.readStream(stream.name, { from: { afterSeq: reader.handledSeq }, limit: 1 });
    return oldest === undefined ? backlog : { ...backlog, ageMs: stream.seenAtMs - oldest.storedAtMs };
  });
  return Promise.all(backlogs);
}
