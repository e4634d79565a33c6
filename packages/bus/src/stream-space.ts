import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { requireColonnadeStream } from './ownership.ts';
import { type StreamBoundsAndSize, toStreamBounds } from './read-stream.ts';
import { fromNatsError, isNotPermitted } from './wire-error.ts';

/** A stream's space, and the number of messages under each subject. */
export type StreamSpace = StreamBoundsAndSize & { subjects: Record<string, number> };

const WAIT_MS = 3000;

/** @throws ColonnadeError `unavailable`, `bus_unavailable`, `misconfigured` */
export async function readStreamSpace(connection: NatsConnection, stream: string): Promise<StreamSpace> {
  try {
    const manager = await jetstreamManager(connection, { checkAPI: false, timeout: WAIT_MS });
    const info = requireColonnadeStream(await manager.streams.info(stream, { subjects_filter: '>' }));
    const { bytes, subjects = {} } = info.state;
    return { ...toStreamBounds(info), bytes, maxBytes: info.config.max_bytes, subjects };
  } catch (error) {
    throw fromNatsError(error, stream);
  }
}

/**
 * Removes the messages up to and including `untilSeq`, optionally for one subject only.
 * @throws ColonnadeError `forbidden` if the server's configuration does not allow it; `unavailable`, `bus_unavailable`
 */
export async function trimStream(
  connection: NatsConnection,
  stream: string,
  untilSeq: number,
  subject?: string,
): Promise<void> {
  try {
    const manager = await jetstreamManager(connection, { checkAPI: false, timeout: WAIT_MS });
    requireColonnadeStream(await manager.streams.info(stream));
    await manager.streams.purge(stream, { seq: untilSeq + 1, ...(subject && { filter: subject }) });
  } catch (error) {
    if (!isNotPermitted(error)) throw fromNatsError(error, stream);
    throw new ColonnadeError(
      'forbidden',
      `NATS does not allow making room in ${stream}: load the configuration of this release into nats-server`,
    );
  }
}

/** Whether `publishDurable` failed because the stream is full. */
export function isStreamFull(error: unknown): boolean {
  const { cause } = error as Error;
  return cause instanceof Error && /maximum bytes exceeded/u.test(cause.message);
}
