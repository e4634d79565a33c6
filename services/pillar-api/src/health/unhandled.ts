import type { Bus, StreamFill } from '@colonnade/bus';
import type { Unhandled } from './judge-streams.ts';

/** How far a reader has handled the events of services. */
export type Reached = { reader: string; seq: number };

const SAMPLES = 16;
/** What the server stores beside the payload, roughly: the subject, the headers and its own record. */
const OVERHEAD_BYTES = 150;

/**
 * Estimates the bytes that the slowest reader has not handled. NATS counts no bytes for a part of a stream, and the mean
 * of the whole would hide large events behind many small ones. So this reads some of the waiting events.
 * @throws ColonnadeError `bus_unavailable`
 */
export async function estimateUnhandled(
  bus: Pick<Bus, 'readStream'>,
  stream: StreamFill | undefined,
  readers: readonly Reached[],
): Promise<Unhandled> {
  const [slowest] = readers.toSorted((a, b) => a.seq - b.seq);
  if (stream === undefined || slowest === undefined) return { reader: '', bytes: 0 };
  const { reader, seq } = slowest;
  const waiting = Math.max(0, stream.lastSeq - seq);
  if (waiting >= stream.messages) return { reader, bytes: stream.bytes };
  const length = Math.min(SAMPLES, waiting);
  const pages = await Promise.all(
    Array.from({ length }, (_, index) => {
      const afterSeq = seq + Math.floor(((index + 0.5) * waiting) / length);
      return bus.readStream(stream.name, { from: { afterSeq }, limit: 1 });
    }),
  );
  const sampled = pages.flat().reduce((sum, { payload }) => sum + payload.length + OVERHEAD_BYTES, 0);
  return { reader, bytes: Math.min(stream.bytes, (waiting * sampled) / Math.max(1, length)) };
}
