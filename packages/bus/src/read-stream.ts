import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager, type StreamInfo } from '@nats-io/jetstream';
import { type MsgHdrs, millis, type NatsConnection } from '@nats-io/transport-node';
import { requireColonnadeStream } from './ownership.ts';
import { fromNatsError } from './wire-error.ts';

export type StoredMessage = {
  subject: string;
  seq: number;
  storedAtMs: number;
  payload: Uint8Array;
  headers?: Pick<MsgHdrs, 'get'>;
};

/** Where to begin: after a sequence number, or at a time (RFC 3339). */
export type StreamRange = { from: { afterSeq: number } | { time: string }; limit: number; subject?: string };

/** `firstSeq` is above `lastSeq` when all messages have expired. */
export type StreamBounds = {
  firstSeq: number;
  lastSeq: number;
  messages: number;
  createdMs: number;
  /** How long the stream keeps a message; 0 means forever. */
  maxAgeMs: number;
};

export type StreamBoundsAndSize = StreamBounds & {
  bytes: number;
  maxBytes: number;
  /** When the stream was restored from a backup, if it was. */
  restoredMs?: number;
};

/**
 * The metadata key that holds the original creation time of a restored stream, so that positions in the original stay
 * valid.
 */
export const ORIGINAL_CREATION_TIME_KEY = 'colonnade.created';

/**
 * The metadata key that holds the creation time of the stream that this one continues. Unlike a restored stream, it lacks
 * no message of the original and reuses no sequence number, so the audit log has no gap to record.
 */
export const CONTINUED_STREAM_KEY = 'colonnade.continues';

const PAGE_BYTES = 1024 * 1024;
const WAIT_MS = 3000;
const END_OF_PAGE = 204;
const NO_MESSAGE = 404;

/** Reads up to `limit` messages and about 1 MiB, without a consumer. @throws ColonnadeError `unavailable`, `bus_unavailable` */
export async function readStream(
  connection: NatsConnection,
  stream: string,
  { from, limit, subject = '>' }: StreamRange,
): Promise<StoredMessage[]> {
  const start = 'time' in from ? { start_time: from.time } : { seq: from.afterSeq + 1 };
  const request = JSON.stringify({ ...start, batch: limit, max_bytes: PAGE_BYTES, next_by_subj: subject });
  const page: StoredMessage[] = [];
  try {
    const replies = await connection.requestMany(`$JS.API.DIRECT.GET.${stream}`, request, {
      strategy: 'sentinel',
      maxWait: WAIT_MS,
    });
    for await (const { headers, data: payload } of replies) {
      if (headers?.code === END_OF_PAGE || headers?.code === NO_MESSAGE) return page;
      if (headers === undefined || headers.code !== 0) break;
      page.push({
        subject: headers.last('Nats-Subject'),
        seq: Number(headers.last('Nats-Sequence')),
        storedAtMs: Date.parse(headers.last('Nats-Time-Stamp')),
        payload,
        headers,
      });
    }
  } catch (error) {
    throw fromNatsError(error, stream);
  }
  if (page.length > 0) return page;
  throw new ColonnadeError(
    'bus_unavailable',
    `${stream} cannot be read: NATS is unreachable, or its configuration and streams are out of date`,
  );
}

/** @throws ColonnadeError `unavailable`, `bus_unavailable`, `misconfigured` */
export async function readStreamBounds(
  connection: NatsConnection,
  stream: string,
): Promise<StreamBoundsAndSize> {
  try {
    const manager = await jetstreamManager(connection, { checkAPI: false, timeout: WAIT_MS });
    const info = requireColonnadeStream(await manager.streams.info(stream));
    const { state, config, created } = info;
    const restored = config.metadata?.[ORIGINAL_CREATION_TIME_KEY] && { restoredMs: Date.parse(created) };
    return { ...toStreamBounds(info), bytes: state.bytes, maxBytes: config.max_bytes, ...restored };
  } catch (error) {
    throw fromNatsError(error, stream);
  }
}

export function toStreamBounds({ state, config, created }: StreamInfo): StreamBounds {
  return {
    firstSeq: state.first_seq,
    lastSeq: state.last_seq,
    messages: state.messages,
    createdMs: Date.parse(config.metadata?.[ORIGINAL_CREATION_TIME_KEY] ?? created),
    maxAgeMs: millis(config.max_age),
  };
}
