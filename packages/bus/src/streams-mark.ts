import { decode, READ_STREAMS_MARK_SUBJECT, type StreamsMark, zStreamsMark } from '@colonnade/contracts';
import type { NatsConnection } from '@nats-io/transport-node';
import { fromNatsError } from './wire-error.ts';

const TIMEOUT_MS = 1000;
const NO_MESSAGE = 404;

/**
 * Reads which installation the streams belong to. Returns undefined until pillar-api has marked them.
 * @throws ColonnadeError `unavailable`, `bus_unavailable`
 */
export async function readStreamsMark(connection: NatsConnection): Promise<StreamsMark | undefined> {
  try {
    const reply = await connection.request(READ_STREAMS_MARK_SUBJECT, undefined, { timeout: TIMEOUT_MS });
    return reply.headers?.code === NO_MESSAGE ? undefined : decode(zStreamsMark, reply.data);
  } catch (error) {
    throw fromNatsError(error, "the installation's ID");
  }
}
