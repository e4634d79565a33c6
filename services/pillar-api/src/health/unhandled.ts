import type { Bus, StreamFill } from '@colonnade/bus';
import type { Unhandled } from '@colonnade/bus/judge-streams';
import { slowestReader } from '../service-events/trim.ts';
import { bytesOf } from '../service-events/usage.ts';

/** A reader's position in the service event stream. */
export type Reached = { reader: string; handledUntil(): number };

const SAMPLES = 16;

/**
 * Estimates the slowest reader's backlog in bytes by sampling the waiting events. NATS has no byte count for part of a
 * stream, and the overall average would hide large events behind many small ones.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function estimateUnhandled(
  bus: Pick<Bus, 'readStream'>,
  stream: StreamFill | undefined,
  readers: readonly Reached[],
): Promise<Unhandled> {
  const slowest = slowestReader(readers, '*');
  if (stream === undefined || slowest === undefined) return { reader: '', bytes: 0 };
  const [reader, seq] = [slowest.reader, slowest.handledUntil()];
  const waiting = Math.max(0, stream.lastSeq - seq);
  if (waiting >= stream.messages) return { reader, bytes: stream.bytes };
  const length = Math.min(SAMPLES, waiting);
  const pages = await Promise.all(
    Array.from({ length }, (_, index) => {
      const afterSeq = seq + Math.floor(((index + 0.5) * waiting) / length);
      return bus.readStream(stream.name, { from: { afterSeq }, limit: 1 });
    }),
  );
  const sampled = pages.flat().reduce((sum, message) => sum + bytesOf(message), 0);
  return { reader, bytes: Math.min(stream.bytes, (waiting * sampled) / Math.max(1, length)) };
}
