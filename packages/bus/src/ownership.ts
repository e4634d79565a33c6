// Stream names are shared by everything in a NATS account, so a name alone doesn't show whose stream it is.
import { addAbortListener } from 'node:events';
import { ColonnadeError } from '@colonnade/contracts';
import { jetstreamManager, type StreamConfig, type StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { isNotFound } from './not-found.ts';
import { getStreamSubjects } from './streams.ts';

export const DEDICATED_ACCOUNT_ADVICE = 'give Colonnade a NATS account of its own';

/**
 * Whether Colonnade created a stream on the bus. It always uses the same subjects and sets `deny_delete`, which
 * cannot be turned off. So a stream is still recognized after someone has added a subject to it.
 */
export function isColonnadeStream({ name, subjects = [], deny_delete }: StreamConfig): boolean {
  const ownSubjects = subjects.filter((subject) => getStreamSubjects(name).includes(subject));
  return ownSubjects.length > 0 && (ownSubjects.length === subjects.length || deny_delete);
}

export function describeForeignStream({ name, subjects = [] }: StreamConfig): string {
  const stores = subjects.length > 0 ? `it stores ${subjects.join(', ')}` : 'it copies other streams';
  return `the stream ${name} belongs to another application (${stores}): ${DEDICATED_ACCOUNT_ADVICE}`;
}

/** @throws ColonnadeError `misconfigured` */
export function requireColonnadeStream(info: StreamInfo): StreamInfo {
  if (isColonnadeStream(info.config)) return info;
  throw new ColonnadeError('misconfigured', describeForeignStream(info.config));
}

/**
 * Returns the check that a reader runs before each pull. It stops asking once it has recognized the stream. It
 * throws ColonnadeError `misconfigured` or `bus_unavailable`.
 */
export function createStreamOwnerCheck(
  connection: NatsConnection,
  stream: string,
): (signal: AbortSignal) => Promise<void> {
  let isSettled = false;
  const checkOwner = async () => {
    try {
      const { streams } = await jetstreamManager(connection, { checkAPI: false });
      requireColonnadeStream(await streams.info(stream));
    } catch (cause) {
      if (cause instanceof ColonnadeError) throw cause;
      // The pull reports a missing stream.
      if (isNotFound(cause)) return;
      throw new ColonnadeError('bus_unavailable', `the stream ${stream} does not answer`, { cause });
    }
    isSettled = true;
  };
  return async (signal) => {
    if (isSettled || signal.aborted) return;
    // A stream without a leader doesn't answer, which must not hold up a shutdown.
    const stopped = Promise.withResolvers<void>();
    using _ = addAbortListener(signal, () => stopped.resolve());
    await Promise.race([checkOwner(), stopped.promise]);
  };
}
