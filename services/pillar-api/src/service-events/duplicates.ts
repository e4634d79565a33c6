import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { Bus } from '@colonnade/bus';
import { type CallContext, ColonnadeError, remainingMs, SERVICE_EVENTS_STREAM } from '@colonnade/contracts';

export type OriginalReader = Pick<Bus, 'readStream' | 'readStreamBounds'>;

/** The fields that make an event what it is. A retry may well have another time or trace. */
const CONTENT_FIELDS = ['type', 'subject', 'data', 'data_base64'] as const;
const REPLICA_PAUSE_MS = 50;
/** If one service's events were removed from the end of the stream, its bounds don't show which. */
const READS_IF_GAPS = 10;

/**
 * Compares an event with the one that the stream already has under its ID.
 * @param seq the original's number, from the stream's confirmation
 * @returns the fields that differ, or undefined if the original has been removed
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function compareWithOriginal(
  bus: OriginalReader,
  seq: number,
  payload: Uint8Array,
  call: CallContext,
): Promise<string[] | undefined> {
  const original = await readOriginal(bus, seq, call);
  if (original === undefined) return undefined;
  const expected = parseWithExactNumbers(original);
  const actual = parseWithExactNumbers(payload);
  return CONTENT_FIELDS.filter((field) => !isDeepStrictEqual(actual[field], expected[field]));
}

/** Any replica may answer a read, so an empty page doesn't prove that the original is gone. */
async function readOriginal(
  bus: OriginalReader,
  seq: number,
  call: CallContext,
): Promise<Uint8Array | undefined> {
  // A cluster may report no number while it is still storing the original.
  for (let attempt = 1; seq > 0 && remainingMs(call) > REPLICA_PAUSE_MS; attempt += 1) {
    const [message] = await bus.readStream(SERVICE_EVENTS_STREAM, { from: { afterSeq: seq - 1 }, limit: 1 });
    if (message !== undefined) return message.seq === seq ? message.payload : undefined;
    const { firstSeq, lastSeq, messages } = await bus.readStreamBounds(SERVICE_EVENTS_STREAM);
    const hasGaps = messages <= lastSeq - firstSeq;
    if (firstSeq > seq || (hasGaps && attempt >= READS_IF_GAPS)) return undefined;
    await sleep(REPLICA_PAUSE_MS);
  }
  throw new ColonnadeError('bus_unavailable', 'the earlier event with this ID cannot be read yet: try again');
}

/**
 * Keeps each number's digits, because two different numbers can round to the same double. They are wrapped in a set,
 * which no other JSON value can equal.
 */
function parseWithExactNumbers(payload: Uint8Array): Record<string, unknown> {
  return JSON.parse(new TextDecoder().decode(payload), (_key, value, context?: { source?: string }) =>
    typeof value === 'number' ? new Set([context?.source]) : value,
  );
}
